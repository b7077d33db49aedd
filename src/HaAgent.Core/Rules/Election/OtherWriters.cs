using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using static HaAgent.Core.Rules.Election.WriterEvidence;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Answers whether the server of another member may accept writes. Every election, promotion, start as primary and
/// repair asks here.
/// </summary>
/// <remarks>See docs/develop/safety-argument.md#other-writers.</remarks>
internal static class OtherWriters
{
    /// <summary>
    /// If no WAL arrives for this long, the primary is presumed dead even though this replica is still connected to it.
    /// A quarter of <c>ttl</c> is used instead if that is shorter.
    /// </summary>
    private static readonly TimeSpan MaxWalIdleTime = TimeSpan.FromSeconds(5);

    private static readonly ServerAddress UnknownPrimary = new(NodeName.None, ConnUrl: null);

    /// <summary>The table of the evidence that each action may override. A pause overrides nothing.</summary>
    /// <param name="isLeader">Whether the member is the one that a takeover deposes, or a repair copies.</param>
    public static bool Overrides(WriterCheck check, WriterEvidence evidence, bool isLeader) =>
        check switch
        {
            // The operator can know more about a server that neither reports its role nor sends WAL.
            WriterCheck.ManualFailover => evidence >= RejectsQuery,

            // The leader has seen its server shut down. Its last WAL has only just arrived.
            WriterCheck.Switchover => evidence >= WalArrives,
            WriterCheck.Elected => evidence >= WalArrives,

            // The leader may still run, but the promotion ends the replication that its commits wait for.
            WriterCheck.EarlyTakeover => isLeader || evidence >= WalArrives,

            // With two primaries, it is not yet known whose history will survive.
            WriterCheck.Repair => isLeader || evidence >= WalArrives,

            // A standby leader accepts no writes, and its WAL comes from another cluster.
            WriterCheck.StandbyLeader => evidence >= WalArrives,
            // An election overrides nothing, which is also the safe default for any other check.
            _ => false,
        };

    /// <summary>Returns the strongest evidence that prevents an action, or null if there is none.</summary>
    /// <param name="leader">The member that a takeover deposes, or that a repair copies.</param>
    public static WriterAssessment? FindObstacle(NodeView view, WriterCheck check, NodeName? leader = null) =>
        Assess(view)
            .Where(found => !found.CannotWrite && !Overrides(check, found.Evidence, found.Member == leader))
            .MinBy(found => found.Evidence);

    /// <summary>Like <see cref="FindObstacle"/>, for a report that must not change with each repeated poll.</summary>
    public static WriterAssessment? FindLastingObstacle(NodeView view, WriterCheck check)
    {
        var found = FindObstacle(view, check);
        if (found is not { Evidence: NotPolled } || Overrides(check, MissedResume, isLeader: false))
        {
            return found;
        }

        var lastState = view.State.Peers.Servers.GetValueOrDefault(found.Member)?.State;
        var wasRoleUnknown = lastState is RemoteServerState.Unreachable or RemoteServerState.Rejected;
        return wasRoleUnknown && PausedPrimary.MayKeepWriting(view, found.Member)
            ? found with
            {
                Evidence = MissedResume,
            }
            : found;
    }

    /// <summary>Assesses every other member that this node knows of, in the order of their names.</summary>
    public static IEnumerable<WriterAssessment> Assess(NodeView view)
    {
        var previous = GetPreviousPrimaries(view);
        var names = (view.Cluster?.Members ?? [])
            .Select(member => member.Name)
            .Union(view.State.Peers.Readings.Keys)
            .Union(previous.Select(server => server.Name))
            .Where(name => name != view.Self);
        foreach (var name in names.OrderBy(name => name.Value, StringComparer.Ordinal))
        {
            yield return Assess(view, name, previous.FirstOrDefault(server => server.Name == name));
        }

        // The restored DCS does not show which member was the primary, unless it was this node and the others agree.
        if (view.IsLeaderless() && LockReclaim.GetDeadline(view) is { } until && !WasOnlyPrimary(view))
        {
            yield return new(NodeName.None, DcsRolledBack, until);
        }
    }

    /// <summary>Returns the servers that a poll queries directly, because their agents may have failed.</summary>
    public static IEnumerable<ServerAddress> GetServersToPoll(NodeView view) =>
        GetPreviousPrimaries(view).Where(server => server.ConnUrl is not null);

    /// <summary>
    /// Returns the last leader, the last recorded primary, and the last member that has begun a promotion. They differ
    /// if the lock has changed hands without a promotion, or if an agent has failed before it could record one.
    /// </summary>
    private static ImmutableArray<ServerAddress> GetPreviousPrimaries(NodeView view)
    {
        if (view.HasOtherLeader() || view.IsPrimary() || view.Settings.Standby is not null)
        {
            return [];
        }

        ServerAddress?[] servers = [GetLastLeader(view), view.Cluster?.Status.Primary ?? GuessPrimary(view)];
        var known = servers.OfType<ServerAddress>().DefaultIfEmpty(UnknownPrimary);
        return
        [
            .. known
                .Append(GetLastPromoted(view))
                .OfType<ServerAddress>()
                .Where(server => server.Name != view.Self)
                .OrderBy(server => server.ConnUrl is null)
                .DistinctBy(server => server.Name),
        ];
    }

    private static ServerAddress? GetLastLeader(NodeView view) =>
        view.State.Dcs.Loss?.Leader is { } name
            ? new(name, view.State.Dcs.LastWithLeader?.FindMember(name)?.ConnUrl)
            : null;

    /// <remarks>Patroni reserves no timeline, so a reservation is outdated once the cluster has a later one.</remarks>
    private static ServerAddress? GetLastPromoted(NodeView view)
    {
        var cluster = view.Cluster;
        if (cluster?.Timelines.Reservation is not { } reservation)
        {
            return null;
        }

        var isOutdated = cluster.Timelines.Highest < cluster.HistoryTimeline;
        return isOutdated ? null : new(reservation.Member, reservation.ConnUrl);
    }

    /// <summary>Returns the time before which a response of a member cannot show its present role.</summary>
    private static Instant GetLastPromotionStart(NodeView view, NodeName name) =>
        GetLastPromoted(view)?.Name == name ? view.State.Dcs.TimelineReservedAt ?? default : default;

    /// <summary>Patroni does not record the primary in <c>/status</c>, so only the upstream server is known.</summary>
    private static ServerAddress? GuessPrimary(NodeView view)
    {
        if (!view.IsReplica() || view.State.Server.AppliedConfiguration?.Follow is not { Remote: null } upstream)
        {
            return null;
        }

        var relaysWal = GetAgentResponse(view, upstream.Name) is PeerResponse.Answered { IsStreaming: true };
        return relaysWal ? UnknownPrimary : new(upstream.Name, upstream.ConnUrl);
    }

    private static WriterAssessment Assess(NodeView view, NodeName name, ServerAddress? previousPrimary)
    {
        if (GetAgentResponse(view, name) is PeerResponse.Answered answer)
        {
            return new(name, answer.InRecovery ? InRecovery : AgentReportsPrimary);
        }

        if (GetServerState(view, name) == RemoteServerState.Primary)
        {
            return new(name, ServerReportsPrimary);
        }

        if (view.Cluster?.FindMember(name) is { } member && AssessMemberKey(view, member) is { } published)
        {
            return published;
        }

        if (previousPrimary is not null)
        {
            return AssessPreviousPrimary(view, previousPrimary);
        }

        return new(name, HasOutdatedPrimaryResponse(view, name) ? NotPolled : NoLease);
    }

    /// <remarks>
    /// A <c>stopping</c> primary is harmless in a switchover, because it stops before the lock is released. But a
    /// primary that was running when it lost the lock might still accept writes while it is being fenced.
    /// </remarks>
    private static WriterAssessment? AssessMemberKey(NodeView view, Member member)
    {
        if (member.IsActivePrimary)
        {
            return new(member.Name, MemberKeyShowsPrimary);
        }

        var wasRunning = view.State.Dcs.LastWithLeader?.FindMember(member.Name) is { IsRunning: true };
        var fencedAt = view.State.Dcs.Loss?.At + view.Settings.RetryTimeout;
        var isStoppingPrimary = member.HasPrimaryRole && member.State == PostgresState.Stopping;
        return wasRunning && isStoppingPrimary && view.At < fencedAt ? new(member.Name, BeingFenced, fencedAt) : null;
    }

    /// <summary>Assesses a previous primary whose agent has not reported the role of its server.</summary>
    private static WriterAssessment AssessPreviousPrimary(NodeView view, ServerAddress address)
    {
        var name = address.Name;
        var server = GetServerState(view, name);
        var isStopped = HasAgentStoppedServer(view, name);
        var isAgentDown = GetAgentResponse(view, name) is PeerResponse.Unreachable { Failure: PeerFailure.Refused };

        // An open WAL connection does not show that a server runs, because it outlasts a lost host. But a firewall can
        // refuse new connections too, so a closed port proves nothing while that connection is open.
        var isConnected = IsStreamingFrom(view, name);
        var hasExited = server == RemoteServerState.Stopped && !isConnected;

        // A running agent that does not know of the revocation of its lease would start its server again.
        var leaseEnd = view.State.Dcs.Loss?.RevokedLeaseEnd;
        var staysStopped = isAgentDown && hasExited;
        var evidence = server switch
        {
            RemoteServerState.Standby => InRecovery,
            null when address.ConnUrl is not null && WasPrimaryAtLastQuery(view, name) => ServerWasPrimary,
            _ when !isStopped && IsReceivingWal(view) => WalArrives,
            null when address.ConnUrl is not null && MustAwaitQuery(view, name, isAgentDown) => NotPolled,
            _ when isStopped => Stopped,
            _ when view.At < leaseEnd && !staysStopped => LeaseEndedEarly,
            RemoteServerState.Rejected when isConnected => RejectsQuery,
            _ when hasExited => Stopped,
            _ when PausedPrimary.MayKeepWriting(view, name) => MissedResume,
            _ => view.IsPaused() && view.IsLeaderless() ? NotFencedInPause : NoLease,
        };
        return new(name, evidence, Until: evidence == LeaseEndedEarly ? leaseEnd : null);
    }

    private static PeerResponse? GetAgentResponse(NodeView view, NodeName name) =>
        Candidates.IsFresh(view, name, since: GetLastPromotionStart(view, name))
            ? Candidates.GetReading(view, name)?.Response
            : null;

    private static RemoteServerState? GetServerState(NodeView view, NodeName name)
    {
        if (view.State.Peers.Servers.GetValueOrDefault(name) is not { } reading)
        {
            return null;
        }

        if (reading.PolledAt < GetLastPromotionStart(view, name) && reading.State != RemoteServerState.Primary)
        {
            return null;
        }

        // A primary counts until the poll in progress has asked it again.
        var isBeingRepeated = view.IsLeaderless() && view.State.Peers.PollingSince is not null;
        var isFresh = view.At < reading.PolledAt + Candidates.PollTimeout + Candidates.MaxResponseAge;
        return isFresh || (isBeingRepeated && reading.State == RemoteServerState.Primary) ? reading.State : null;
    }

    private static bool HasOutdatedPrimaryResponse(NodeView view, NodeName name) =>
        Candidates.GetReading(view, name)?.Response is PeerResponse.Answered { InRecovery: false }
        && view.IsLeaderless()
        && Candidates.IsOtherCandidate(view, name);

    /// <summary>A lost host never responds, so only a host that is known to be up gets the whole timeout.</summary>
    private static bool MustAwaitQuery(NodeView view, NodeName name, bool isAgentDown) =>
        isAgentDown || HasOutdatedPrimaryResponse(view, name) || !Candidates.HasFormerLeaderTimedOut(view);

    /// <summary>Only a new poll, and not the age of a response, shows that a primary has stopped.</summary>
    private static bool WasPrimaryAtLastQuery(NodeView view, NodeName name) =>
        view.IsLeaderless() && view.State.Peers.Servers.GetValueOrDefault(name)?.State == RemoteServerState.Primary;

    /// <summary>Returns whether a member knows that it has no lock, and has stopped its server.</summary>
    /// <remarks>
    /// A release alone is not sufficient evidence, because a leader key that was deleted by hand also looks like a
    /// release. The member key of a frozen agent can show a stopped server that has since started.
    /// </remarks>
    private static bool HasAgentStoppedServer(NodeView view, NodeName name)
    {
        var loss = view.State.Dcs.Loss;
        var hasReleased = loss is { Cause: LockEndCause.Released } && loss.Leader == name;
        var isConfirmed =
            GetAgentResponse(view, name) is PeerResponse.Unreachable { Failure: PeerFailure.NoPosition }
            && GetServerState(view, name) == RemoteServerState.Stopped;
        var lastChange = view.State.LastWalChange;
        var hasWalArrivedSinceLoss = loss is not null && lastChange is not null && lastChange.Since > loss.At;
        var isStillSendingWal = IsStreamingFrom(view, name) && hasWalArrivedSinceLoss;
        return view.Cluster?.FindMember(name) is { IsRunning: false, IsUnreadable: false }
            && (hasReleased || isConfirmed)
            && !(isStillSendingWal && IsReceivingWal(view));
    }

    /// <summary>Returns whether this node led before a rollback of the DCS, and every other agent responds.</summary>
    private static bool WasOnlyPrimary(NodeView view) =>
        view.State.Dcs.Rollback is { WasLeader: true }
        && Candidates.GetOthers(view).All(peer => IsRoleKnown(view, peer.Name));

    /// <summary>An agent that cannot query its server still publishes the last role in its member key.</summary>
    private static bool IsRoleKnown(NodeView view, NodeName name) =>
        Candidates.GetReading(view, name)?.Response switch
        {
            PeerResponse.Unreachable { Failure: PeerFailure.NoPosition } => view.Cluster?.FindMember(name) is not null,
            var response => response is PeerResponse.Answered,
        };

    private static bool IsReceivingWal(NodeView view)
    {
        var idleTime = TimeSpan.FromTicks(Math.Min(MaxWalIdleTime.Ticks, view.Settings.Ttl.Ticks / 4));
        return view.Sql() is { IsStreaming: true } sql
            && view.State.LastWalChange is { } lastChange
            && sql.QueriedAt < lastChange.Since + idleTime;
    }

    private static bool IsStreamingFrom(NodeView view, NodeName upstream) =>
        view.State.Server.AppliedConfiguration?.Follow?.Name == upstream && view.IsStreaming();
}

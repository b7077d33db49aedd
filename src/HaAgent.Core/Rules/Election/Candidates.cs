using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Selects the members to poll in an election or a switchover, and decides whether their responses are recent enough to
/// use.
/// </summary>
internal static class Candidates
{
    /// <summary>How long the responses of a completed poll remain usable.</summary>
    public static readonly TimeSpan MaxResponseAge = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for a peer's response.</summary>
    public static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long replicas may need to connect to a new or restarted primary: twice the default
    /// <c>wal_retrieve_retry_interval</c>.
    /// </summary>
    public static readonly TimeSpan ReconnectTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How often a switchover checks again for a candidate that is not ready yet.</summary>
    public static readonly TimeSpan RecheckInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// How long an election waits for the previous leader's response. This is shorter than <see cref="PollTimeout"/>,
    /// because that leader has probably failed.
    /// </summary>
    private static readonly TimeSpan FormerLeaderTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Replaces <see cref="FormerLeaderTimeout"/> after a short lease has expired. A lost host never responds, so the
    /// whole wait is added to the outage. A host that is up responds or refuses the connection within a few round
    /// trips, and short timing presupposes a fast network.
    /// </summary>
    private static readonly TimeSpan ExpiredShortLeaseTimeout = TimeSpan.FromMilliseconds(150);

    /// <summary>
    /// Returns the other candidates of an election, sorted by name. They come from the current DCS snapshot and from
    /// the last snapshot that had a leader.
    /// </summary>
    public static ImmutableArray<PeerAddress> GetOthers(NodeView view)
    {
        var candidates = new SortedDictionary<string, PeerAddress>(StringComparer.Ordinal);
        AddMembers(candidates, view.State.Dcs.LastWithLeader, view);
        AddMembers(candidates, view.Cluster, view);
        return [.. candidates.Values];
    }

    /// <summary>Returns the other candidates except those that synchronous mode excludes.</summary>
    public static ImmutableArray<PeerAddress> GetElectable(NodeView view) =>
        GetOthers(view).RemoveAll(peer => SyncElection.MayLackCommits(view, peer.Name));

    /// <summary>Returns the members that could take over from this node.</summary>
    /// <param name="view">The current view.</param>
    /// <param name="requested">The only member to consider, or <see cref="NodeName.None"/> for all members.</param>
    public static ImmutableArray<PeerAddress> GetFailoverTargets(NodeView view, NodeName requested = default)
    {
        // With a key of a later version, no member would take a released lock unless a request names it.
        if (requested.IsNone && view.HasLeaderKey() && view.Cluster?.GetNewerRecords().Any() == true)
        {
            return [];
        }

        if (view.Cluster is not { } cluster)
        {
            return [];
        }

        return
        [
            .. from member in cluster.Members
            where member.Name != view.Self && member.ApiUrl is not null && !member.Tags.NoFailover
            where requested.IsNone || member.Name == requested
            select new PeerAddress(member.Name, member.ApiUrl!), // The filter excludes null.
        ];
    }

    /// <summary>
    /// Like <see cref="GetFailoverTargets"/>, but omits the members that synchronous mode excludes from an election.
    /// </summary>
    public static ImmutableArray<PeerAddress> GetSwitchoverTargets(NodeView view, NodeName requested = default) =>
        GetFailoverTargets(view, requested).RemoveAll(peer => SyncElection.MayLackCommits(view, peer.Name));

    /// <summary>
    /// Returns a decision to poll the members if their responses are stale, or to wait for a poll in progress.
    /// </summary>
    /// <param name="view">The current view.</param>
    /// <param name="peers">The members to poll.</param>
    /// <param name="since">Polls from before this instant are ignored.</param>
    /// <param name="reason">The reason for the returned decision.</param>
    /// <returns>The decision, or null if there is no poll to wait for and every member has a recent result.</returns>
    public static Decision? PollIfStale(NodeView view, ImmutableArray<PeerAddress> peers, Instant since, Reason reason)
    {
        if (view.State.Peers.PollingSince is { } pollStart && view.At < pollStart + PollTimeout)
        {
            return new Decision.Wait(reason, pollStart + PollTimeout);
        }

        return AreFresh(view, peers, since) ? null : new Decision.PollPeers(peers, PollTimeout, reason);
    }

    /// <summary>
    /// Returns whether all <paramref name="peers"/> were polled recently, and not before <paramref name="since"/>.
    /// </summary>
    /// <remarks>
    /// The age limit includes the poll timeout. Otherwise the responses of the reachable members would always be too
    /// old by the time an unreachable member has timed out.
    /// </remarks>
    public static bool AreFresh(NodeView view, ImmutableArray<PeerAddress> peers, Instant since) =>
        peers.All(peer => IsFresh(view, peer.Name, since));

    public static bool IsFresh(NodeView view, NodeName name, Instant since) =>
        view.State.Peers.Readings.TryGetValue(name, out var reading)
        && reading.PolledAt >= since
        && view.At < reading.PolledAt + PollTimeout + MaxResponseAge;

    /// <summary>
    /// Returns whether the election can be decided: the local server, all electable peers and the candidate of a manual
    /// failover have been polled at or after <paramref name="since"/>. A poll that failed also counts. The previous
    /// leader is skipped after <see cref="GetFormerLeaderTimeout"/>.
    /// </summary>
    public static bool HaveAllBeenPolled(NodeView view, Instant since)
    {
        var members = GetElectable(view);
        if (view.GetFailoverRequest() is { IsSwitchover: false } request)
        {
            members = members.AddRange(GetOthers(view).Where(peer => peer.Name == request.Candidate));
        }

        return HaveBeenPolled(view, members, since);
    }

    /// <summary>Like <see cref="HaveAllBeenPolled"/>, for the local server and the given members.</summary>
    public static bool HaveBeenPolled(NodeView view, ImmutableArray<PeerAddress> members, Instant since)
    {
        var formerLeader = view.State.Dcs.Loss?.Leader ?? NodeName.None;
        return view.Postgres.Sql is SqlReading.Answered sql
            && sql.QueriedAt >= since
            && AreFresh(
                view,
                HasFormerLeaderTimedOut(view) ? members.RemoveAll(peer => peer.Name == formerLeader) : members,
                since
            );
    }

    /// <summary>Returns whether the poll in progress has waited long enough for the previous leader.</summary>
    /// <remarks>A poll from before the loss of the leader has not queried that leader's server.</remarks>
    public static bool HasFormerLeaderTimedOut(NodeView view) =>
        view.State.Peers.PollingSince is { } pollStart
        && pollStart >= (view.State.Dcs.Loss?.At ?? default)
        && view.At >= pollStart + GetFormerLeaderTimeout(view);

    /// <summary>Returns the decision to poll the other candidates, or to wait for the poll in progress.</summary>
    public static Decision PollOthers(NodeView view) =>
        view.State.Peers.PollingSince is null
            ? new Decision.PollPeers(GetOthers(view), PollTimeout, ReasonId.PollingPeers)
            : new Decision.Wait(ReasonId.WaitingForPeers, GetNextCheckTime(view));

    /// <summary>
    /// Returns whether the leader is so new that the other members may still be restarting, connecting to it, or
    /// waiting to be added to <c>/sync</c>.
    /// </summary>
    public static bool MayBeReconnecting(NodeView view) =>
        !view.IsLeaderless()
        && (
            view.IsWithin(ReconnectTimeout, view.State.Dcs.LeaderChangedAt)
            || view.IsWithin(ReconnectTimeout, view.State.Server.PromotedAt)
        );

    /// <summary>Returns whether no poll is in progress, and a member's result is older than the interval.</summary>
    public static bool IsRecheckDue(NodeView view, ImmutableArray<PeerAddress> peers) =>
        view.State.Peers.PollingSince is null && !AreFresh(view, peers, since: view.At - RecheckInterval);

    /// <summary>Returns the next time at which to check on the poll in progress.</summary>
    public static Instant GetNextCheckTime(NodeView view)
    {
        var pollStart = view.State.Peers.PollingSince ?? view.At;
        var formerLeaderDeadline = pollStart + GetFormerLeaderTimeout(view);
        if (view.At < formerLeaderDeadline)
        {
            return formerLeaderDeadline;
        }

        // A poll that another rule started may outlast PollTimeout. In that case, keep checking at short intervals.
        return view.At < pollStart + PollTimeout ? pollStart + PollTimeout : view.At + MaxResponseAge;
    }

    /// <summary>Returns the result of the last poll of a member, or null if there is none.</summary>
    public static PeerReading? GetReading(NodeView view, NodeName name) =>
        view.State.Peers.Readings.GetValueOrDefault(name);

    /// <summary>Returns the last response of each member that has answered a poll, sorted by name.</summary>
    public static IEnumerable<(NodeName Name, PeerResponse.Answered Answer)> GetResponses(NodeView view) =>
        from reading in view.State.Peers.Readings.Values
        where reading.Response is PeerResponse.Answered
        orderby reading.Name.Value
        select (reading.Name, (PeerResponse.Answered)reading.Response);

    /// <summary>Returns the responses of the last poll that are still recent.</summary>
    public static IEnumerable<(NodeName Name, PeerResponse.Answered Answer)> GetFreshResponses(NodeView view) =>
        GetResponses(view).Where(peer => IsFresh(view, peer.Name, since: default));

    public static bool IsDiverged(PeerResponse.Answered response) => response.State == PostgresState.Diverged;

    /// <summary>
    /// Returns the <paramref name="peers"/> that can take over. Such a peer is a healthy replica that passes
    /// <c>check_timeline</c> and has reached <paramref name="target"/>. If the target is unknown,
    /// <c>maximum_lag_on_failover</c> applies instead.
    /// </summary>
    public static ImmutableArray<NodeName> GetPeersAbleToTakeOver(
        NodeView view,
        ImmutableArray<PeerAddress> peers,
        Lsn target
    ) => [.. peers.Select(peer => peer.Name).Where(name => !FindTakeoverObstacles(view, name, target).Any())];

    /// <summary>Returns every reason why <see cref="GetPeersAbleToTakeOver"/> omits a member.</summary>
    public static IEnumerable<TakeoverObstacle> FindTakeoverObstacles(NodeView view, NodeName name, Lsn target)
    {
        if (GetReading(view, name)?.Response is not PeerResponse.Answered peer)
        {
            return [TakeoverObstacle.NoPosition];
        }

        var lag = GetLagReference(view, name).AheadOf(peer.Position);
        var isCaughtUp = target.IsKnown ? peer.Position >= target : lag <= view.Settings.MaximumLagOnFailover;
        var requiredTimeline = GetRequiredTimeline(view);
        (bool Applies, TakeoverObstacle Obstacle)[] checks =
        [
            (!peer.InRecovery, TakeoverObstacle.NotInRecovery),
            (peer.HasWriteFault, TakeoverObstacle.WriteFault),
            (peer.Tags.NoFailover, TakeoverObstacle.NoFailoverTag),
            (peer.WatchdogFailed, TakeoverObstacle.WatchdogFailed),
            (requiredTimeline.IsKnown && peer.Timeline < requiredTimeline, TakeoverObstacle.OldTimeline),
            (!isCaughtUp, TakeoverObstacle.Behind),
        ];
        return checks.Where(check => check.Applies).Select(check => check.Obstacle);
    }

    /// <summary>
    /// Returns the timeline that <c>check_timeline</c> requires of a candidate, or unknown if any timeline is accepted.
    /// </summary>
    public static Timeline GetRequiredTimeline(NodeView view) =>
        view.Settings.CheckTimeline && view.Cluster is { } cluster ? cluster.HistoryTimeline : Timeline.Unknown;

    /// <summary>Returns whether a peer's response must be considered in the election.</summary>
    public static bool IsRelevant(NodeView view, PeerReading reading)
    {
        // An asynchronous standby cannot be elected. The previous leader of a synchronous cluster may have more WAL
        // than its standbys, but that WAL contains no acknowledged commit.
        if (SyncElection.MayLackCommits(view, reading.Name) || SyncElection.IsFormerSyncLeader(view, reading))
        {
            return false;
        }

        // A peer that responds but has no member key cannot reach the DCS, and so cannot acquire the lock. Ignore such
        // a peer once the cluster has had no leader for one ttl, which is enough time to reconnect.
        return view.Cluster?.FindMember(reading.Name) is not null || !view.IsLeaderlessForTtl();
    }

    /// <summary>Returns whether the member is in the site. A null site matches every member.</summary>
    public static bool IsInSite(NodeView view, NodeName name, string? site) =>
        site is null || view.Cluster?.FindMember(name)?.Site == site;

    /// <summary>Returns the site that wins an election at equal WAL positions, or null.</summary>
    public static string? GetPreferredSite(NodeView view) =>
        view.GetFailoverRequest()?.Site ?? view.Cluster?.Status.CurrentSite;

    /// <remarks>This node's site also comes from the DCS, so that all candidates compute the same order.</remarks>
    public static bool IsInPreferredSite(NodeView view, NodeName name) => IsInSite(view, name, GetPreferredSite(view));

    public static bool IsOtherCandidate(NodeView view, NodeName name) => GetOthers(view).Any(peer => peer.Name == name);

    /// <summary>Returns how long an election waits for the previous leader's response.</summary>
    private static TimeSpan GetFormerLeaderTimeout(NodeView view) =>
        view.Settings.Timing.IsTtlShort && view.State.Dcs.Loss is { Cause: LockEndCause.Expired, RevokedLeaseEnd: null }
            ? ExpiredShortLeaseTimeout
            : FormerLeaderTimeout;

    /// <summary>
    /// Returns the LSN from which a candidate's lag is measured, or unknown if its lag is not limited. The limit
    /// applies while the local primary is healthy, because a switchover would wait for the candidate to catch up.
    /// </summary>
    private static Lsn GetLagReference(NodeView view, NodeName candidate)
    {
        // An operator who replaces a primary that cannot take writes has accepted the loss.
        var cannotTakeWrites = view.State.WriteHealth.HasFault || view.State.WriteHealth.SteppingDownSince is not null;
        if (
            cannotTakeWrites
            && view.GetFailoverRequest() is { IsSwitchover: false } request
            && request.Candidate == candidate
        )
        {
            return Lsn.Unknown;
        }

        var isExempt = !view.RespondsAsPrimary() && SyncElection.IsExemptFromLagLimit(view, candidate);
        return isExempt ? Lsn.Unknown : view.Cluster?.Status.Optime ?? Lsn.Unknown;
    }

    /// <summary>
    /// Adds the snapshot's other members to <paramref name="candidates"/>. Members with <c>nofailover</c> are skipped,
    /// except for the previous leader, which may still be a primary.
    /// </summary>
    private static void AddMembers(
        SortedDictionary<string, PeerAddress> candidates,
        ClusterState? cluster,
        NodeView view
    )
    {
        foreach (var member in cluster?.Members ?? [])
        {
            var mustBePolled = !member.Tags.NoFailover || member.Name == view.State.Dcs.Loss?.Leader;
            if (mustBePolled && member.Name != view.Self && member.ApiUrl is { } url)
            {
                candidates[member.Name.Value] = new PeerAddress(member.Name, url);
            }
        }
    }
}

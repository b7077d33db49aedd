using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.EarlyTakeover;

/// <summary>The conditions under which a synchronous standby may replace a leader whose lease has not ended.</summary>
/// <remarks>
/// The leader checks its server and publishes its consent in its member key. Each standby checks itself. See
/// docs/develop/safety-argument.md for the proof, and docs/develop/adr/0084-early-takeover.md for the design.
/// </remarks>
internal static class EarlyTakeoverPolicy
{
    /// <summary>The status of a leader that came by an early takeover, until it may consent to the next one.</summary>
    public const string SpentStatus = "the last one was less than haagent.min_failover_interval ago";

    /// <summary>Returns the value of <see cref="Member.EarlyTakeover"/> for this node.</summary>
    public static string? GetStatus(NodeView view)
    {
        if (view.Settings.EarlyTakeover == EarlyTakeoverMode.Off || view.Cluster is not { } cluster)
        {
            return null;
        }

        if (view.HasLeaderKey())
        {
            return EarlyTakeoverObstacles.FindClusterObstacle(view)
                ?? EarlyTakeoverObstacles.FindPrimaryObstacle(view, cluster)
                ?? Member.EarlyTakeoverReady;
        }

        return SyncElection.IsRequiredStandby(view, view.Self) && cluster.Sync.Leader == cluster.LeaderName
            ? EarlyTakeoverObstacles.FindClusterObstacle(view)
                ?? EarlyTakeoverObstacles.FindStandbyObstacle(view)
                ?? Member.EarlyTakeoverReady
            : null;
    }

    /// <summary>Returns the value of <see cref="Member.StandbySlot"/> for this node.</summary>
    public static string? FindStandbySlot(NodeView view)
    {
        if (view.Settings.EarlyTakeover == EarlyTakeoverMode.Off)
        {
            return null;
        }

        if (view.Sql() is not { } sql)
        {
            // A server that rejects the agent's query may still send changes to a consumer.
            return view.State.Dcs.Last?.FindMember(view.Self)?.StandbySlot;
        }

        return sql.InRecovery ? EarlyTakeoverObstacles.FindLogicalSlot(sql) : null;
    }

    /// <summary>Returns whether this standby would take over if the leader's host were lost now.</summary>
    public static bool IsCandidate(NodeView view) =>
        view.HasOtherLeader() && HasConsent(view.Cluster) && GetStatus(view) == Member.EarlyTakeoverReady;

    /// <summary>Returns whether this node has deposed a leader that can acknowledge no commit without it.</summary>
    /// <remarks>A successor without another member replaces <c>/sync</c> even before its promotion.</remarks>
    public static bool HasTakenOver(NodeView view) =>
        view.State.Leadership.Origin == LockOrigin.EarlyTakeover
        && (SyncElection.IsRequiredStandby(view, view.Self) || view.Cluster?.Sync.Leader == view.Self);

    /// <summary>Returns the member to probe: the leader, or on the leader, its synchronous standby.</summary>
    public static Member? FindProbedMember(NodeView view)
    {
        var cluster = view.State.Dcs.Last;
        if (cluster?.LeaderMember is not { } leader || !HasConsent(cluster))
        {
            return null;
        }

        return leader.Name == view.Self
            ? cluster.Members.FirstOrDefault(member => member.Name != view.Self && cluster.Sync.Lists(member.Name))
            : leader;
    }

    /// <summary>Returns whether a probed member's agent or server still exists; null if that is unknown.</summary>
    /// <remarks>
    /// A firewall can refuse new connections to a server that runs, but a server that has exited sends no WAL. The
    /// leader makes no such exception, because its standby may have seen the end of the replication before it does.
    /// </remarks>
    public static bool? IsAlive(NodeView view, NodeName member, HostResponse response)
    {
        var upstream = view.State.Server.AppliedConfiguration?.Follow?.Name ?? member;
        return response switch
        {
            HostResponse.Accepted => true,
            HostResponse.Refused => upstream == member && view.IsStreaming(),
            HostResponse.Unreachable => false,
            _ => null,
        };
    }

    /// <summary>Returns whether this leader may have been replaced, and must turn its clients away.</summary>
    /// <remarks>It is not fenced, because no standby takes over if the whole network is down.</remarks>
    public static bool IsIsolated(NodeView view) =>
        view.Settings.EarlyTakeover == EarlyTakeoverMode.On
        && view.State.Suspicion is { IsIsolated: true } suspicion
        && suspicion.First.Leader == view.Self
        && view.Authority is not (WriteAuthority.FailsafePromises or WriteAuthority.Pause);

    /// <summary>Returns whether this leader has consented to a takeover, and would not learn of one now.</summary>
    public static bool MayBeDeposed(NodeView view)
    {
        // A restarted agent that has lost its node record does not know whether it has consented.
        var record = view.State.Data.Record;
        var mayHaveConsented =
            record.SystemIdentifier.Length > 0
                ? record.AllowsTakeover
                : view.Settings.EarlyTakeover == EarlyTakeoverMode.On;
        var hasProbeMissedDcs = view.State.Suspicion is { } suspicion && suspicion.RoundsWithoutDcs > 0;
        var isCutOff = view.IsDcsUnavailable() || hasProbeMissedDcs || view.State.Leadership.IsRenewalUnconfirmed;
        return mayHaveConsented && isCutOff && view.State.Leadership.Authority is not WriteAuthority.FailsafePromises;
    }

    /// <summary>Describes why the primary could acknowledge a commit that a standby in <c>/sync</c> lacks.</summary>
    public static string? FindCommitObstacle(NodeView view, SqlReading.Answered sql, SyncState sync)
    {
        if (view.State.Server.CommitsLocallyByDefault || sql.HasLocalCommitOverride)
        {
            return "synchronous_commit is local or off for the server, a role, a database or a subscription";
        }

        var awaitsEveryVoter =
            SyncStandbyNamesSyntax.Parse(sql.SynchronousStandbyNames) is { RequiredCount: > 0 } awaited
            && awaited.RequiredCount >= awaited.Names.Length
            && !sync.Voters.Except(awaited.Names, StringComparer.OrdinalIgnoreCase).Any();
        return awaitsEveryVoter ? null : "there is no synchronous standby that every commit waits for";
    }

    /// <summary>Checks that no takeover has deposed this member as the primary of its current timeline.</summary>
    public static Reason? CheckDeposed(NodeView view)
    {
        // After a promotion, the control file shows the previous timeline until the first checkpoint.
        var record = view.State.Data.Record;
        var timeline = view.Sql()?.Timeline
            ?? Timeline.Max(view.GetDirectoryTimeline(), record.HighestPosition.Timeline);
        var systemId = view.Directory()?.SystemIdentifier ?? record.SystemIdentifier;
        return view.State.Dcs.Last?.FindDeposed(systemId, timeline) is { } deposed && deposed.Member == view.Self
            ? new Reason(ReasonId.ReplacedByEarlyTakeover, new Facts { Node = deposed.Successor })
            : null;
    }

    /// <summary>
    /// Returns whether <c>synchronous_mode</c> was turned off, but a standby may still rely on this primary's commits
    /// waiting for it. The new configuration must then wait until <c>/sync</c> has been cleared.
    /// </summary>
    /// <remarks>
    /// The leader clears <c>/sync</c> in its next cycle with the DCS. A server that does not respond may need the new
    /// configuration to recover, so it waits only until the leader has withdrawn its consent.
    /// </remarks>
    public static bool MustKeepStandbys(NodeView view)
    {
        if (view.Settings.Sync.IsOn || view.State.Dcs.Last is not { Sync.IsActive: true } cluster)
        {
            return false;
        }

        var mayHaveConsented = view.Settings.EarlyTakeover == EarlyTakeoverMode.On && view.RespondsAsPrimary();
        return cluster.LeaderName == view.Self && (HasConsent(cluster) || mayHaveConsented);
    }

    private static bool HasConsent(ClusterState? cluster) => cluster?.LeaderMember is { IsReadyForTakeover: true };
}

using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Jobs;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Repair;

/// <summary>
/// Detects whether the local timeline has diverged from the leader's. A diverged server is repaired with pg_rewind or
/// by removing its data directory.
/// </summary>
/// <remarks>
/// Data is changed only while another member is the running primary (invariant S5 of docs/develop/invariants.md).
/// </remarks>
internal static class RepairRules
{
    /// <summary>The retry interval for a failed timeline comparison that is not urgent.</summary>
    private static readonly TimeSpan SlowRetryInterval = TimeSpan.FromMinutes(1);

    public static readonly ImmutableArray<Rule> ForStoppedServer =
    [
        Rule.Automatic(
            "W02",
            "Wait until the end of the local WAL has been read, to check for divergence or damage.",
            WaitForWalEnd
        ),
        Rule.Automatic(
            "W05",
            "Wait for the new leader's first checkpoint before running pg_rewind.",
            WaitForLeaderCheckpoint
        ),
        Rule.Automatic(
            "W08",
            "Keep the local data while a member other than the leader is a primary.",
            WaitForSinglePrimary
        ),
        Rule.Automatic(
            "W10",
            "Run pg_rewind if the timeline has diverged, or if the server crashed on an older timeline.",
            Rewind
        ),
        Rule.Automatic(
            "W20",
            "Remove the data directory after divergence or a failed pg_rewind if the settings allow it.",
            RemoveDataDirectory
        ),
        Rule.Automatic("W40", "Keep a diverged server stopped until it can be repaired.", WaitForRepair),
        Rule.Automatic("W50", "Compare timelines with the leader before starting PostgreSQL.", CompareStoppedServer),
        Rule.Automatic(
            "W60",
            "Wait for the new leader to finish its promotion before comparing timelines.",
            WaitForLeaderPromotion
        ),
    ];

    public static readonly Rule CompareTimelines = Rule.Automatic(
        "W70",
        "Compare timelines with the leader if the running replica may have diverged.",
        CompareRunningServer
    );

    /// <summary>
    /// The rules for a running replica. They also apply while a standby is starting up, because the standby may be
    /// waiting for WAL that no member has.
    /// </summary>
    public static readonly ImmutableArray<Rule> ForRunningReplica =
    [
        CompareTimelines,
        Rule.Automatic("W80", "Stop a diverged replica so that it can be rewound or reinitialized.", StopForRepair),
    ];

    /// <summary>
    /// Returns whether the replica must not connect to the leader until their timelines have been compared.
    /// </summary>
    /// <remarks>
    /// The comparison must come first if both timelines have the same ID. PostgreSQL requests WAL from the start of a
    /// segment, so streaming would overwrite the records that show a divergence. If the comparison cannot be completed,
    /// the replica is allowed to connect anyway.
    /// </remarks>
    public static bool MustCompareFirst(NodeView view)
    {
        if (view.State.Divergence.State != RewindState.CheckDue || !HasLeadersTimelineId(view))
        {
            return false;
        }

        var canCompare = !view.IsLeaderless() && view.GetRunningPrimary() is not null && !view.IsPaused();
        return canCompare && !HasComparisonFailedRecently(view);
    }

    /// <summary>Returns whether the settings allow the agent to repair the diverged server.</summary>
    public static bool IsRepairAllowed(NodeView view) =>
        view.State.Divergence.State == RewindState.Failed
            ? RepairPolicy.MayRemoveAfterFailedRewind(view)
            : RepairPolicy.MayRewindOrRemove(view);

    /// <summary>Returns whether the data directory left by a failed pg_rewind can be removed now.</summary>
    public static bool CanRemoveAfterFailedRewind(NodeView view)
    {
        if (view.State.Divergence.State != RewindState.Failed || !RepairPolicy.MayRemoveAfterFailedRewind(view))
        {
            return false;
        }

        return view.GetRunningPrimary() is not null && !view.IsBackingOff(view.State.Server.RepairFailedAt);
    }

    private static Decision? WaitForWalEnd(NodeView view)
    {
        // Only the WAL files show the timeline of a crashed server, and how much WAL a standby may have confirmed.
        var isNeeded = view.State.Divergence.State == RewindState.CheckDue || view.Settings.Sync.IsOn;
        return isNeeded && view.Directory() is { WalEnd: null } ? new Wait(ReasonId.ReadingWalEnd) : null;
    }

    private static Decision? WaitForLeaderCheckpoint(NodeView view)
    {
        if (!RepairPolicy.ShouldRewind(view) || view.GetRunningPrimary() is not { Remote: null } leader)
        {
            return null;
        }

        // Until the leader's first checkpoint after its promotion, its control file shows the old timeline, and
        // pg_rewind would find nothing to do.
        return view.Cluster?.LeaderMember is { CheckpointAfterPromote: false }
            ? new Wait(new Reason(ReasonId.RewindAwaitsCheckpoint, new Facts { Node = leader.Name }))
            : null;
    }

    private static Decision? WaitForSinglePrimary(NodeView view)
    {
        var wouldChangeData = RepairPolicy.ShouldRewind(view) || (view.HasDiverged() && IsRepairAllowed(view));
        return wouldChangeData && view.GetRunningPrimary() is { } leader ? WaitForOtherPrimary(view, leader) : null;
    }

    internal static Decision? WaitForOtherPrimary(NodeView view, Upstream leader) =>
        OtherWriters.FindObstacle(view, WriterCheck.Repair, leader.Name) is { } other
            ? new Wait(other.ToReason(view.At), view.At + Candidates.MaxResponseAge)
            : null;

    private static Decision? Rewind(NodeView view)
    {
        if (!RepairPolicy.ShouldRewind(view) || view.GetRunningPrimary() is not { } leader)
        {
            return null;
        }

        var cause = view.HasDiverged()
            ? "the local timeline has diverged"
            : "PostgreSQL was not shut down cleanly and may have diverged";
        var reason = new Reason(ReasonId.RewindNeeded, new Facts { Node = leader.Name, Text = cause });
        var job = new JobSpec.Rewind(leader) { LeaderHasAllCommits = RepairPolicy.WasLeaderElectedFromSyncKey(view) };
        return JobDecisions.StartRepair(view, job, reason);
    }

    private static Decision? RemoveDataDirectory(NodeView view)
    {
        if (view.GetRunningPrimary() is not { } leader)
        {
            return null;
        }

        if (view.State.Divergence.State == RewindState.Failed && RepairPolicy.MayRemoveAfterFailedRewind(view))
        {
            return Remove(DiscardReason.RewindFailed, ReasonId.RemoveAfterFailedRewind);
        }

        if (view.State.Divergence.State == RewindState.Needed && RepairPolicy.MayRemoveDivergedData(view))
        {
            return Remove(DiscardReason.DivergedTimelines, ReasonId.RemoveAfterDivergence);
        }

        return null;

        Decision? Remove(DiscardReason cause, ReasonId reason)
        {
            var job = new JobSpec.Discard(cause, leader)
            {
                LeaderHasAllCommits = RepairPolicy.WasLeaderElectedFromSyncKey(view),
            };
            return JobDecisions.StartRepair(view, job, reason);
        }
    }

    private static Decision? WaitForRepair(NodeView view)
    {
        var hasRepairSource = view.HasOtherLeader() || view.GetRemotePrimary() is { HasAddress: true };

        // After a postponed rewind, compare the timelines first: a started server may have to stop again.
        var awaitsComparison =
            view.IsBackingOff(view.State.Server.RewindPostponedAt) && RepairPolicy.HasConsistentControlFile(view);
        var mayHaveDiverged = view.HasDiverged() || awaitsComparison;
        if (!hasRepairSource || !mayHaveDiverged || !IsRepairAllowed(view))
        {
            return null;
        }

        // Either the leader is not up yet, or the last repair attempt failed for a reason that may be temporary.
        var source = view.GetRemotePrimary()?.Name ?? view.LeaderName();
        return JobDecisions.WaitForRepairBackoff(view, new Reason(ReasonId.RewindNeeded, new Facts { Node = source }));
    }

    private static Decision? CompareStoppedServer(NodeView view)
    {
        if (!NeedsComparison(view) || view.GetRunningPrimary() is not { } leader)
        {
            return null;
        }

        return RepairPolicy.HasConsistentControlFile(view) || WasPrimaryWithLeadersTimelineId(view)
            ? StartComparison(view, leader)
            : null;
    }

    private static Decision? WaitForLeaderPromotion(NodeView view)
    {
        var isRepairPossible =
            RepairPolicy.MayRewindOrRemove(view) && !view.IsBackingOff(view.State.Server.RepairFailedAt);
        if (view.State.Divergence.State != RewindState.CheckDue || !isRepairPossible || !IsLeaderAboutToBePrimary(view))
        {
            return null;
        }

        // Wait for the promotion, which is usually quick. A server that is started now might have to be stopped again
        // for pg_rewind.
        var reason = new Reason(ReasonId.CheckingDivergence, new Facts { Node = view.LeaderName() });
        if (!RepairPolicy.HasConsistentControlFile(view))
        {
            return new Wait(reason);
        }

        // A pre_promote script can take minutes, so limit the wait: read-only clients need a replica. Starting early is
        // safe, because a former primary is kept out of load balancing until its timeline has been compared.
        var stoppedAt = (view.Postgres.Process as ServerProcess.None)?.Since ?? view.At;
        var deadline = stoppedAt + view.Settings.LoopWait + view.Settings.RetryTimeout;
        return view.At < deadline ? new Wait(reason, deadline) : null;
    }

    private static Decision? CompareRunningServer(NodeView view)
    {
        if (!NeedsComparison(view) || view.GetRunningPrimary() is not { } leader || HasComparisonFailedRecently(view))
        {
            return null;
        }

        return StartComparison(view, leader);
    }

    private static Decision? StopForRepair(NodeView view)
    {
        if (view.GetRunningPrimary() is not { } leader || view.IsBackingOff(view.State.Server.RepairFailedAt))
        {
            return null;
        }

        if (view.State.Divergence.State == RewindState.Needed && RepairPolicy.MayRewindOrRemove(view))
        {
            var reason = new Reason(ReasonId.RewindNeeded, new Facts { Node = leader.Name });
            return new StartJob(new JobSpec.Stop($"stopping PostgreSQL for pg_rewind from {leader.Name}"), reason);
        }

        if (view.State.Divergence.State == RewindState.Failed && RepairPolicy.MayRemoveAfterFailedRewind(view))
        {
            return new StartJob(
                new JobSpec.Stop("reinitializing due to diverged timelines"),
                ReasonId.RemoveAfterFailedRewind
            );
        }

        return null;
    }

    /// <summary>Returns the decision to compare timelines, or null during the backoff after a failed repair.</summary>
    internal static Decision? StartComparison(NodeView view, Upstream leader, bool isForIncompleteRecord = false)
    {
        var reason = new Reason(ReasonId.CheckingDivergence, new Facts { Node = leader.Name });
        var job = new JobSpec.CheckDivergence(leader)
        {
            IsForIncompleteRecord = isForIncompleteRecord,
            LeaderHasAllCommits = RepairPolicy.WasLeaderElectedFromSyncKey(view),
        };
        return JobDecisions.StartRepair(view, job, reason);
    }

    private static bool NeedsComparison(NodeView view)
    {
        // Skip the check during an election: it would delay the candidates.
        if (view.IsLeaderless() || view.State.Divergence.State != RewindState.CheckDue)
        {
            return false;
        }

        // Even if the settings allow no repair, the comparison decides whether the replica may serve reads. A streaming
        // replica may serve reads without a comparison, unless it has the leader's timeline ID, which could hide a
        // divergence. The comparison is also the quickest way for a former primary to become a synchronous standby.
        if (RepairPolicy.MayRewindOrRemove(view) || HasLeadersTimelineId(view))
        {
            return true;
        }

        var isNotStreaming =
            view.State.Server.LastStartFailure is not null || (view.IsReplica() && !view.IsStreaming());
        return isNotStreaming || view.GetUpstream() is { MayHaveDiverged: true };
    }

    /// <summary>Returns whether the server was a primary with the same timeline ID as the leader.</summary>
    /// <remarks>Two servers that were promoted independently might have chosen the same ID.</remarks>
    private static bool WasPrimaryWithLeadersTimelineId(NodeView view) =>
        view.Directory() is { HasStandbySignal: false } directory
        && directory.Checkpoint.Timeline == view.Cluster?.LeaderMember?.Timeline;

    /// <summary>Returns whether the local timeline has the same ID as the leader's, and that ID is not 1.</summary>
    /// <remarks>
    /// With equal IDs, PostgreSQL streams even if the histories differ. Timeline 1 cannot differ, because no promotion
    /// creates it.
    /// </remarks>
    private static bool HasLeadersTimelineId(NodeView view) =>
        (view.Sql()?.Timeline ?? view.Directory()?.Checkpoint.Timeline) is { Value: > 1 } localTimeline
        && localTimeline == view.Cluster?.LeaderMember?.Timeline;

    private static bool HasComparisonFailedRecently(NodeView view)
    {
        var failedAt = view.State.Server.RepairFailedAt;
        if (view.IsBackingOff(failedAt))
        {
            return true;
        }

        // A streaming replica is probably healthy, and each rejected comparison (a failed login, a missing privilege)
        // is logged on both servers. So retry less often if the replica is streaming or if the cluster follows a remote
        // primary.
        var retriesSlowly = view.GetRemotePrimary() is not null || view.IsStreaming();
        return retriesSlowly && view.IsWithin(SlowRetryInterval, failedAt);
    }

    private static bool IsLeaderAboutToBePrimary(NodeView view)
    {
        if (!view.HasOtherLeader() || view.GetRunningPrimary() is not null)
        {
            return false;
        }

        var leader = view.Cluster?.LeaderMember;
        return leader?.ConnUrl is not null
            && leader.Role is PostgresRole.Replica or PostgresRole.Promoted or PostgresRole.Primary;
    }
}

using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.Rules.WriteFaults;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Runtime.Slots;
using HaAgent.Runtime.Threading;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Determines which housekeeping tasks (routine work such as updating DCS keys and slots) are due. Does no I/O.
/// </summary>
internal static class HousekeepingPlanner
{
    private static readonly ImmutableArray<(
        string Activity,
        Func<NodeView, NodeIdentity, HousekeepingTask?> GetIfDue
    )> Checks =
    [
        ("the check of the status record", (view, _) => StatusRecordTask.GetIfDue(view)),
        ("the check of the failsafe record", FailsafeRecordTask.GetIfDue),
        ("the check of the history record", (view, _) => HistoryTask.GetIfDue(view)),
        ("the check for unreadable records", (view, _) => GetRecordRepairIfDue(view)),
        ("the check of the last voluntary failover", (view, _) => GetVoluntaryFailoverDeletionIfDue(view)),
        ("the check of the PostgreSQL configuration", (view, _) => ConfigurationTask.GetIfDue(view)),
        ("the check for a restarted leader", (view, _) => GetWakeRecoveryIfDue(view)),
        ("the check for a newer timeline", (view, _) => GetHistoryRestoreIfDue(view)),
        ("the check of the source cluster", (view, _) => GetNameRefreshIfDue(view)),
        ("the check of the replication slots", (view, _) => GetSlotChangesIfDue(view)),
        ("the check for a checkpoint", (view, _) => GetCheckpointIfDue(view)),
        ("the check for paused replay", (view, _) => GetResumeReplayIfDue(view)),
        ("the check of the member record", MemberRecordTask.GetIfDue),
        ("the check of the session", (view, _) => GetSessionRenewalIfDue(view)),
        ("the check for a switchover", (view, _) => GetWarmUpIfDue(view)),
    ];

    /// <summary>Returns the due tasks in the order of execution.</summary>
    /// <param name="faults">
    /// If not null, receives the exception of any check that throws, so that the other checks still run.
    /// </param>
    public static ImmutableArray<HousekeepingTask> GetDueTasks(
        NodeView view,
        NodeIdentity identity,
        FaultBarrier? faults = null
    )
    {
        var tasks = ImmutableArray.CreateBuilder<HousekeepingTask>();
        foreach (var (activity, getIfDue) in Checks)
        {
            try
            {
                if (getIfDue(view, identity) is { } task && !WouldHang(view, task) && !WouldDelayCommits(view, task))
                {
                    tasks.Add(task);
                }
            }
            catch (Exception e) when (faults is not null)
            {
                faults.Report(activity, e);
            }
        }

        return tasks.ToImmutable();
    }

    /// <summary>
    /// Returns whether the task needs a server or a disk that hangs. Waiting for its timeout would delay the member
    /// record, which reports the problem.
    /// </summary>
    private static bool WouldHang(NodeView view, HousekeepingTask task) =>
        task is HousekeepingTask.ApplyConfiguration or HousekeepingTask.ChangeSlots or HousekeepingTask.ResumeReplay
        && view.State.WriteHealth.Fault.IsHang();

    /// <summary>
    /// Returns whether the task would compete with the choice of the first standby, for the configuration file or for
    /// the disk. A standby that has not connected yet may need the primary's <c>pg_hba.conf</c>.
    /// </summary>
    private static bool WouldDelayCommits(NodeView view, HousekeepingTask task) =>
        task switch
        {
            HousekeepingTask.Checkpoint => SyncPolicy.IsAwaitingFirstStandby(view)
                || SyncPolicy.IsBecomingAsynchronous(view),
            HousekeepingTask.ApplyConfiguration => view.Sql() is { WalSenders.IsEmpty: false }
                && SyncPolicy.IsAwaitingFirstStandby(view),
            _ => false,
        };

    private static HousekeepingTask.DeleteVoluntaryFailover? GetVoluntaryFailoverDeletionIfDue(NodeView view) =>
        view.HoldsLock() && view.State.LastVoluntaryFailover is { } last && !StepDownPolicy.IsTooSoon(view)
            ? new HousekeepingTask.DeleteVoluntaryFailover(last.Version)
            : null;

    private static HousekeepingTask.ChangeSlots? GetSlotChangesIfDue(NodeView view) =>
        SlotPlanner.GetDueChanges(view) is { IsEmpty: false } changes ? new(changes) : null;

    private static HousekeepingTask.RepairRecord? GetRecordRepairIfDue(NodeView view)
    {
        if (!view.HoldsLock() || view.Cluster is not { } cluster)
        {
            return null;
        }

        if (cluster.IsUnreadable(DcsRecord.RecreatedSlots))
        {
            var slots = cluster.RecreatedSlots;
            return new(DcsRecord.RecreatedSlots, RecreatedSlotsRecord.Write(slots.Slots), slots.Version);
        }

        return cluster.IsUnreadable(DcsRecord.Deposed) && cluster.FindNewer(DcsRecord.Deposed) is null
            ? new(DcsRecord.Deposed, DeposedRecord.Write(cluster.Deposed), cluster.DeposedVersion)
            : null;
    }

    private static HousekeepingTask.Checkpoint? GetCheckpointIfDue(NodeView view) =>
        view.State.Housekeeping.Checkpoint == CheckpointState.Due && view.Sql() is { InRecovery: false }
            ? new HousekeepingTask.Checkpoint()
            : null;

    /// <summary>
    /// Makes a replica reconnect as soon as the leader's server is running again. PostgreSQL retries only every
    /// <c>wal_retrieve_retry_interval</c> (5 s by default), and synchronous commits wait until then.
    /// </summary>
    private static HousekeepingTask.WakeRecovery? GetWakeRecoveryIfDue(NodeView view) =>
        view.State.Housekeeping.WasLeaderDown && view.IsLeaderRunningPrimary() && !view.IsPaused()
            ? new HousekeepingTask.WakeRecovery()
            : null;

    /// <summary>A replica that streams receives the history files from its upstream server.</summary>
    private static HousekeepingTask.RestoreHistory? GetHistoryRestoreIfDue(NodeView view)
    {
        var own = view.State.GetOwnTimelines();
        if (view.Sql() is not { } sql)
        {
            return null;
        }

        var readsArchive = sql.InRecovery && !sql.IsStreaming && sql.RestoreCommand is not null;
        return readsArchive && view.Job is null && view.Timeline() < own.Newest ? new(own) : null;
    }

    private static HousekeepingTask.RefreshNameAtSource? GetNameRefreshIfDue(NodeView view) =>
        view.State.Server.AppliedConfiguration?.Follow is { Remote: not null, HasAddress: true } source
            ? new(source)
            : null;

    private static HousekeepingTask.ResumeReplay? GetResumeReplayIfDue(NodeView view)
    {
        if (view.Sql() is not { } sql || view.IsPaused() || view.Job is not null)
        {
            return null;
        }

        var isReplayPaused = sql.InRecovery && sql.ReplayPaused;
        return isReplayPaused || DoesQueryBlockCommits(view, sql)
            ? new HousekeepingTask.ResumeReplay(IsPaused: sql.ReplayPaused)
            : null;
    }

    /// <summary>
    /// Returns whether a primary in strict mode has no standby, and a query keeps this one from connecting. PostgreSQL
    /// starts a WAL receiver only after it has replayed the WAL that it has.
    /// </summary>
    private static bool DoesQueryBlockCommits(NodeView view, SqlReading.Answered sql)
    {
        var sync = view.Settings.Sync;
        var commitsNeedStandby = sync.IsOn && sync.IsStrict;
        var isBlockedByQuery = sql.ReplayBlocker is not null && !sql.IsStreaming;
        if (!commitsNeedStandby || !isBlockedByQuery || view.Cluster is not { } cluster)
        {
            return false;
        }

        var leader = cluster.LeaderMember;
        var mayBeSynchronous = !view.Settings.Tags.NoSync && sync.AllowsSite(leader?.Site, view.Site);
        if (!mayBeSynchronous || !view.IsLeaderRunningPrimary())
        {
            return false;
        }

        return !cluster
            .Members.Where(member => member.Name != view.Self && !member.Tags.NoSync)
            .Where(member => sync.AllowsSite(leader?.Site, member.Site))
            .Any(member => member.IsStreaming && member.Timeline == leader?.Timeline);
    }

    private static HousekeepingTask.RenewSession? GetSessionRenewalIfDue(NodeView view) =>
        !view.HasLease() && !view.IsDcsUnavailable() && IsSessionRenewalDue(view)
            ? new HousekeepingTask.RenewSession()
            : null;

    private static HousekeepingTask.WarmUp? GetWarmUpIfDue(NodeView view)
    {
        if (!view.IsRequestedCandidate() || !view.HasOtherLeader())
        {
            return null;
        }

        var requestVersion = view.Cluster!.Failover.Version; // If this node is the candidate, the DCS was read.
        return view.State.Housekeeping.ConnectionsOpenedFor == requestVersion
            ? null
            : new HousekeepingTask.WarmUp(Candidates.GetOthers(view), requestVersion);
    }

    /// <summary>
    /// Returns whether the DCS session (the lease of the member key) must be renewed. A tick occurs once per
    /// <c>loop_wait</c>, and the session is renewed at every tick, even one that comes slightly early. Skipping a tick
    /// would leave a gap of twice <c>loop_wait</c>, which can be almost the whole <c>ttl</c>.
    /// </summary>
    private static bool IsSessionRenewalDue(NodeView view) =>
        view.State.Housekeeping.SessionRenewedAt is not { } renewedAt
        || view.At >= renewedAt + view.SessionRenewalInterval
        || (view.IsTick && view.At >= renewedAt + (view.Settings.LoopWait / 2));
}

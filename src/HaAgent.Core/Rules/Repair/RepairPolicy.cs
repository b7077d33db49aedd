using HaAgent.Core.Node;
using HaAgent.Core.State.Repair;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Repair;

/// <summary>Decides whether the local data may be rewound or removed, and whether a rewind is needed.</summary>
internal static class RepairPolicy
{
    public static bool ShouldRewind(NodeView view) =>
        MayRewind(view) && (view.State.Divergence.State == RewindState.Needed || MustRewindWithoutComparison(view));

    /// <summary>Returns whether only an operator may have the data rewound or removed, whatever the settings.</summary>
    public static bool MustKeepData(NodeView view) => view.HasNewerHistory() || NewerRecords.Check(view) is not null;

    public static bool MayRewindOrRemove(NodeView view) => MayRewind(view) || MayRemoveDivergedData(view);

    /// <summary>Returns whether the agent is allowed to remove a diverged data directory.</summary>
    /// <remarks>
    /// Always false in a standby cluster: when the remote primary changes, all members might diverge at once, and every
    /// copy of the data would be removed.
    /// </remarks>
    public static bool MayRemoveDivergedData(NodeView view) =>
        view.Settings.RemoveDataDirectoryOnDivergedTimelines && view.Settings.Standby is null && !MustKeepData(view);

    public static bool MayRemoveAfterFailedRewind(NodeView view) =>
        (view.Settings.RemoveDataDirectoryOnRewindFailure && !MustKeepData(view)) || MayRemoveDivergedData(view);

    /// <summary>
    /// Returns whether no crash recovery is pending: the control file shows a clean shutdown or a standby, or the
    /// directory is a restored backup, whose control file was copied from a running server.
    /// </summary>
    public static bool HasConsistentControlFile(NodeView view) =>
        view.Directory() is { HasBackupLabel: true }
        || view.Directory()?.State
            is ControlState.ShutDown
                or ControlState.ShutDownInRecovery
                or ControlState.InArchiveRecovery;

    /// <summary>
    /// Returns whether the local timeline has ended with an unforced election from <c>/sync</c>. The diverged WAL then
    /// has no acknowledged commit, and a strict pair must not refuse writes until that WAL is saved.
    /// </summary>
    /// <remarks>
    /// The setting alone is no proof, because synchronous mode may have been turned on after the failover. Only a node
    /// that had this data in synchronous mode has an acknowledged position. If the leader lacks that position,
    /// <see cref="MustKeepData"/> prevents the repair altogether.
    /// </remarks>
    public static bool WasLeaderElectedFromSyncKey(NodeView view)
    {
        var record = view.State.Data.Record;
        var since = record.Acknowledged.Timeline;
        if (!AcknowledgedWal.IsTracked(view) || !since.IsKnown || record.MayAllWalBeAcknowledged)
        {
            return false;
        }

        var last = Timeline.Max(since, view.GetDirectoryTimeline());
        return view.Cluster is { } cluster && !cluster.Timelines.LeftByForce.Any(left => left >= since && left <= last);
    }

    private static bool MayRewind(NodeView view) => view.Settings.UsePgRewind && !MustKeepData(view);

    /// <summary>Returns whether a crashed server on an older timeline must go straight to pg_rewind.</summary>
    /// <remarks>
    /// After a crash, the end of the local timeline is unknown until recovery has run, and recovering as a replica
    /// could serve rows that the cluster has lost. pg_rewind runs crash recovery itself and then determines whether a
    /// rewind is needed.
    /// </remarks>
    private static bool MustRewindWithoutComparison(NodeView view)
    {
        if (view.State.Divergence.State != RewindState.CheckDue || HasConsistentControlFile(view))
        {
            return false;
        }

        // After a rollback of the DCS, a higher timeline ID does not prove that the leader's history is newer.
        var isLeaderOnNewerTimeline =
            !view.State.Dcs.HasRolledBack
            && view.Cluster?.LeaderMember is { } leader
            && leader.Timeline > view.GetDirectoryTimeline();
        return isLeaderOnNewerTimeline && !EndsBeforeSwitchPoint(view) && !MayLeaderLackCommits(view);
    }

    /// <summary>Returns whether <c>/history</c> fails to show that the leader has all acknowledged WAL.</summary>
    private static bool MayLeaderLackCommits(NodeView view)
    {
        // A new leader has yet to write /history, and no rewind begins before its first checkpoint.
        if (view.Cluster?.LeaderMember is { CheckpointAfterPromote: false })
        {
            return false;
        }

        var acknowledged = view.State.Data.Record.Acknowledged;
        return view.Cluster?.Timelines.WasLeftByForce(view.GetDirectoryTimeline()) == true
            || view.State.Data.Record.MayAllWalBeAcknowledged
            || (acknowledged.Lsn.IsKnown && !AcknowledgedWal.IsIn(view.Cluster?.History ?? [], acknowledged));
    }

    /// <summary>
    /// Returns whether the local WAL ends before the point at which the cluster switched from the local timeline to a
    /// newer one. Also returns true if the server has less WAL than this node once had.
    /// </summary>
    /// <remarks>
    /// Such a server must recover as a standby. Crash recovery would append a checkpoint record that the leader does
    /// not have and that pg_rewind does not remove.
    /// </remarks>
    private static bool EndsBeforeSwitchPoint(NodeView view)
    {
        if (view.State.Data.WalEndIfBehind is not null)
        {
            return true;
        }

        var directory = view.Directory();
        if (directory?.WalEnd is not { } end || view.Cluster?.History is not { } history)
        {
            return false;
        }

        // Unlike the end of the WAL, the final LSN of a crashed primary is exact, so it may equal the switch point.
        var crashed = directory.CrashedWal;
        return history
            .Where(entry => entry.ParentTimeline == end.Timeline)
            .Any(entry =>
                end.Lsn < entry.SwitchPoint || (crashed is not null && crashed.Final.Lsn <= entry.SwitchPoint)
            );
    }
}

using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>
/// Updates the node record, with which the agent detects that its data or the DCS was restored to an older state.
/// </summary>
public sealed partial record NodeState
{
    /// <summary>Joins a new generation, and forgets the positions and timelines of the previous one.</summary>
    private NodeState TrackGeneration(NodeView view)
    {
        if (view.IsRunningUnrelatedServer() || Generations.GetNewRecord(view) is not { } record)
        {
            return this;
        }

        var state = this with { Data = DataEvidence.From(record) };
        return view.IsStoppedAndIdle()
            ? state with
            {
                Server = new ServerState().WithStoppedServerFound(),
                Divergence = new DivergenceState().WithCheckDue(),
                Dcs = Dcs.WithoutFormerLeader(),
                Peers = Peers.WithoutReadings(),
            }
            : state;
    }

    private NodeState DiscardObsoleteEvidence(NodeView view)
    {
        // A cluster that is bootstrapped from a backup has the system identifier of the old one, but not its history.
        var isBootstrapRunning =
            Procedure is { CreatesCluster: true } || view.Cluster is { Initialize: "", Leader: null };
        if (isBootstrapRunning && view.Postgres.Directory is DataDirectory.Empty)
        {
            return this with { Data = new() };
        }

        return view.IsStoppedAndIdle() ? this : this with { Data = Data.WithoutCleanShutdown() };
    }

    private NodeState TrackLostWal(NodeView view) =>
        LostWal.FindProvenEnd(view) is { } end ? this with { Data = Data.WithReportedPosition(end, view.At) } : this;

    /// <summary>
    /// Compares the local WAL with the node record, and updates the record. The record is left alone while the data is
    /// incomplete, may belong to another cluster, or is being replaced in a cutover.
    /// </summary>
    private NodeState UpdateNodeRecord(NodeView view)
    {
        // Until a bootstrap has registered its cluster, the DCS may still have the keys of an earlier one.
        var isUnregistered = Procedure is Bootstrap && view.Cluster is not { HasValidInitialize: true };
        var mayBeOtherCluster = isUnregistered || view.HasSystemIdMismatch();
        var isHeld = view.GetHold() is { StopsServers: true };
        if (view.Directory() is not { IsUnfinished: false } directory || mayBeOtherCluster || isHeld)
        {
            return this;
        }

        if (directory.SystemIdentifier != Data.Record.SystemIdentifier)
        {
            return view.Cluster is { } currentCluster ? CreateNodeRecord(view, directory, currentCluster) : this;
        }

        var data = Data.WithCopyId(directory.CopyId);
        if (view.Cluster is { } cluster && view.Settings.Standby is null)
        {
            data = data.WithReportedPosition(GetFlushedFromStatus(view, directory, cluster.Status), view.At);
        }

        data = ApplyMeasuredWalEnd(data, view, directory);
        return this with { Data = view.Cluster is { } current ? UpdateRecordFromSnapshot(data, view, current) : data };
    }

    private NodeState TrackAbandonedDcs(NodeView view)
    {
        if (view.Cluster is not { Recovery: { } recovery } cluster || view.IsRunningUnrelatedServer())
        {
            return this;
        }

        var abandoned = cluster.HasRegainedAbandonedId ? 0 : recovery.AbandonedDcs;
        if (abandoned == Data.Record.AbandonedDcs)
        {
            return this;
        }

        var record = Data.Record with { AbandonedDcs = abandoned, PredatesRecovery = true };
        return this with { Data = Data.WithRecord(record) };
    }

    /// <summary>
    /// Creates the node record (the saved evidence for detecting rollbacks) if this node has none for the cluster. As
    /// in Patroni, the data is trusted if the server is running or <c>/sync</c> names this node as the leader.
    /// Otherwise the data is marked as unverified, because it may be a backup that was restored on a new host.
    /// </summary>
    private NodeState CreateNodeRecord(NodeView view, DataDirectory.Initialized directory, ClusterState cluster)
    {
        // An unreadable record may have marked a running server as unverified. Only a primary can verify it again.
        var mustVerifyAgain = Data.Record.WasUnreadable && view.HasOtherLeader() && view.IsLeaderRunningPrimary();
        var record = new NodeRecord
        {
            SystemIdentifier = directory.SystemIdentifier,
            CopyId = directory.CopyId,
            Generation = Data.Record.Generation,
            PreviousSystemIdentifier =
                Data.Record.SystemIdentifier.Length == 0 ? Data.Record.PreviousSystemIdentifier : "",
            IsUnverified = (!view.IsRunning() || mustVerifyAgain) && cluster.Sync.Leader != view.Self,
            WasUnreadable = Data.Record.WasUnreadable,
        };

        // If the old record belongs to another cluster, the apparent DCS rollback was the removal of that cluster, so
        // forget the rollback.
        var isAnotherCluster = Data.Record.SystemIdentifier.Length > 0;
        var state = this with
        {
            Data = DataEvidence.From(record),
            Dcs = isAnotherCluster ? Dcs.WithSnapshot(cluster, rollback: null) : Dcs,
        };
        return state.UpdateNodeRecord(view with { State = state });
    }

    /// <summary>
    /// Returns the position that this node has flushed according to <c>/status</c>, or an unknown position. For a
    /// stopped leader, this can be the optime.
    /// </summary>
    private WalPosition GetFlushedFromStatus(NodeView view, DataDirectory.Initialized directory, ClusterStatus status)
    {
        // The optime (the leader's published LSN) may lie inside a WAL record. The optime is therefore comparable only
        // with the end of a stopped server's WAL files, because that end includes any incomplete record.
        var isStoppedLeader = view.HasLeaderKey() && !view.IsRunning() && !directory.HasStandbySignal;
        if (isStoppedLeader && directory.WalEnd is { Lsn.IsKnown: true } end && end.Lsn < status.Optime)
        {
            var isFromPatroni = !status.Timeline.IsKnown && Leadership.Origin == LockOrigin.Inherited;
            if (isFromPatroni || status.Timeline == end.Timeline)
            {
                return end with { Lsn = status.Optime };
            }
        }

        return status.Flushed.TryGetValue(view.Self.Value, out var lsn)
            ? new WalPosition(status.Timeline, lsn)
            : default;
    }

    /// <summary>
    /// Compares the record with the position of the running server, or else with the end of its WAL files.
    /// </summary>
    private static DataEvidence ApplyMeasuredWalEnd(
        DataEvidence data,
        NodeView view,
        DataDirectory.Initialized directory
    )
    {
        if (view.Sql() is { } sql)
        {
            return data.WithProbe(sql, view.At);
        }

        // The end of the WAL files does not show damage before it.
        var isIdle = !view.IsRunning() && view.Job is null;
        if (!isIdle || data.Damage is not null || directory.WalEnd is not { } end)
        {
            return data;
        }

        var isFlushed = directory.State is ControlState.ShutDown or ControlState.ShutDownInRecovery;
        data = data.WithEndOfFiles(end).WithWalEnd(end, view.At, isFlushed ? end.Lsn : Lsn.Unknown, view.At);
        return isFlushed ? data.WithCleanShutdown(end) : data;
    }

    /// <summary>
    /// Copies into the record what must outlast a rollback of the DCS, and clears the doubts about the local data once
    /// this node leads or has caught up with a leader.
    /// </summary>
    private DataEvidence UpdateRecordFromSnapshot(DataEvidence data, NodeView view, ClusterState cluster)
    {
        var record = TrackStandbyConfig(data.Record, view, cluster);
        if (Dcs.Rollback is null && cluster.HasValidInitialize && !cluster.Sync.IsUnreadable)
        {
            var sync = record.Sync.HasSameContentAs(cluster.Sync)
                ? record.Sync
                : cluster.Sync with
                {
                    Version = default,
                };
            var previous = record.Dcs.ClusterId == cluster.Mark.ClusterId ? record.PreviousDcs : record.Dcs.ClusterId;
            record = record with { Dcs = cluster.Mark, PreviousDcs = previous, Sync = sync };
        }

        var isLeading = view.HasLease() && view.RespondsAsPrimary() && data.WalEndIfBehind is null;
        var hasAllCommits = isLeading || (data.WalEndIfBehind is null && HasReachedFinalLsn(view, cluster));
        var isCaughtUp = HasCaughtUp(view, cluster);
        var isOnClusterHistory = isLeading || isCaughtUp;
        data = data.WithRecord(
            record with
            {
                RememberedTimeline = isOnClusterHistory
                    ? view.Timeline()
                    : GetTimelineToRemember(view, record, cluster),
                IsUnverified = record.IsUnverified && !hasAllCommits && MustStayUnverified(view, data, record.Sync),
                HasNewerHistory = record.HasNewerHistory && !isLeading,
                WasUnreadable = record.WasUnreadable && AcknowledgedWal.IsTracked(view) && !isOnClusterHistory,
                PredatesRecovery = record.PredatesRecovery && view.Settings.Standby is null && !isOnClusterHistory,
                AllowsTakeover = view.HasLeaderKey() && cluster.AllowsTakeover && Dcs.Rollback is null,
                Upstream = GetLastUpstream(view, record),
                KnownMembers = KnownMember.Update(record.KnownMembers, cluster),
                OwnSlots = OwnSlots.Update(record.OwnSlots, view, cluster),
                LastingState = record.LastingState.OrNewer(cluster.Operations.State),
                Acknowledged = AcknowledgedWal.Update(record.Acknowledged, view, cluster),
            }
        );
        var followsRemotePrimary = view.Settings.Standby is not null && IsStreamingWithoutDivergence(view);
        return (isCaughtUp || followsRemotePrimary) && IsRecordAheadOfUpstream(view, data)
            ? data.WithoutPosition()
            : data;
    }

    /// <summary>Remembers that the cluster is a standby cluster, until an operator promotes it.</summary>
    private NodeRecord TrackStandbyConfig(NodeRecord record, NodeView view, ClusterState cluster)
    {
        if (view.Settings.Standby is not null)
        {
            var isInDcs = cluster.Config is not null && cluster.ConfigVersion != Dcs.Rollback?.StaleConfigVersion;
            return record with
            {
                StandbyConfigVersion = isInDcs ? cluster.ConfigVersion : record.StandbyConfigVersion,
                HasLostStandbyConfig = !isInDcs,
            };
        }

        if (record.StandbyConfigVersion == DcsVersion.Absent && !record.HasLostStandbyConfig)
        {
            return record;
        }

        // An edit of a rolled-back configuration is not a decision to promote.
        var isConfigNewer = Dcs.Rollback is null && record.StandbyConfigVersion.IsOlderThan(cluster.ConfigVersion);
        var isRemovedByOperator = isConfigNewer && !record.HasLostStandbyConfig;
        var hasPrimary = view.RespondsAsPrimary() || (Dcs.Rollback is null && view.IsLeaderRunningPrimary());
        return isRemovedByOperator || hasPrimary
            ? record with
            {
                StandbyConfigVersion = DcsVersion.Absent,
                HasLostStandbyConfig = false,
            }
            : record with
            {
                HasLostStandbyConfig = true,
            };
    }

    /// <summary>
    /// Returns whether the server that this replica streams from lacks the recorded position too. That position is then
    /// not part of the cluster's history, for example because the cluster was bootstrapped again from a backup.
    /// </summary>
    private static bool IsRecordAheadOfUpstream(NodeView view, DataEvidence data)
    {
        if (view.Sql() is not { Timeline.IsKnown: true } sql)
        {
            return false;
        }

        // The upstream server of a cascading replica may itself be behind.
        var hasAllUpstreamWal =
            view.Settings.Tags.ReplicateFrom.IsNone && sql.LatestEnd.IsKnown && sql.Position >= sql.LatestEnd;
        return data.Record.HighestPosition.Timeline > sql.Timeline
            || (data.WalEndIfBehind is not null && hasAllUpstreamWal);
    }

    private static Upstream? GetLastUpstream(NodeView view, NodeRecord record)
    {
        if (view.HasLeaderKey())
        {
            return null;
        }

        // The leader's member key may be missing for a moment.
        var upstream = view.GetUpstream();
        var isTransitional = view.IsLeaderStillReplaying() || upstream is { IsTemporary: true };
        return view.GetLeaderUpstream() is null || isTransitional ? record.Upstream : upstream;
    }

    /// <summary>
    /// Returns the new <see cref="NodeRecord.RememberedTimeline"/> of a node that neither leads nor has caught up.
    /// </summary>
    private Timeline GetTimelineToRemember(NodeView view, NodeRecord record, ClusterState cluster)
    {
        if (view.Settings.Standby is null)
        {
            return Timeline.Max(record.RememberedTimeline, cluster.LastPrimaryTimeline);
        }

        // In a standby cluster, forget the recorded timeline once this server streams without divergence. From then on,
        // the cluster has no timeline of its own.
        return IsStreamingWithoutDivergence(view) ? Timeline.Unknown : record.RememberedTimeline;
    }

    /// <summary>
    /// Returns whether the data directory remains unverified, which means that it may lack commits that were
    /// acknowledged under this node's name.
    /// </summary>
    /// <remarks>
    /// A leader adds a standby to <c>/sync</c> only after the standby has caught up. So once this node's name has been
    /// absent from <c>/sync</c>, any later entry refers to the current directory. If <c>/sync</c> lists no standbys,
    /// this node does not count as listed, even as the leader. Only its WAL position is checked then.
    /// </remarks>
    private static bool MustStayUnverified(NodeView view, DataEvidence data, SyncState sync)
    {
        var isListed = !sync.Voters.IsEmpty && sync.Lists(view.Self);
        var mayBeListed = isListed || view.Cluster is { Sync.IsUnreadable: true };
        return view.MustRespectSyncKey() && (mayBeListed || data.WalEndIfBehind is not null);
    }

    /// <summary>
    /// Returns whether the server has all WAL of the last primary, and therefore every acknowledged commit, wherever
    /// its data directory came from.
    /// </summary>
    private bool HasReachedFinalLsn(NodeView view, ClusterState cluster)
    {
        var mayBeRolledBack = Dcs.Rollback is not null || cluster.Members.Any(member => member.ReportsDcsRollback);

        // A Patroni member reserves no timeline ID, so the name of the last leader must be checked too.
        var hadLaterLeader = Dcs.LastWithLeader is { } last && last.LeaderName != cluster.Sync.Leader;
        var isStatusCurrent = cluster.IsUnlocked && !mayBeRolledBack && !hadLaterLeader;
        return isStatusCurrent && view.Sql() is { } sql && cluster.IsFinalLsnReachedAt(sql.WalPosition);
    }

    /// <summary>
    /// Returns whether the server streams on the primary's timeline and has reached the position in <c>/status</c>.
    /// </summary>
    private bool HasCaughtUp(NodeView view, ClusterState cluster)
    {
        if (Dcs.Rollback is not null || !view.IsLeaderRunningPrimary() || !IsStreamingWithoutDivergence(view))
        {
            return false;
        }

        return view.Sql() is { Timeline.IsKnown: true } sql
            && sql.Timeline == cluster.LeaderMember?.Timeline
            && sql.Replayed >= cluster.Status.Optime;
    }

    private bool IsStreamingWithoutDivergence(NodeView view) =>
        view.IsStreaming() && Divergence.State == RewindState.Idle;

    /// <summary>
    /// Returns <see cref="Data"/>, updated with whether a divergence check found local history that may be newer than
    /// the leader's, or that has acknowledged commits which the leader lacks.
    /// </summary>
    /// <param name="facts">The result of the check.</param>
    /// <param name="hasTimelineCollision">
    /// Whether the leader's history has a different timeline with the same ID as the local one.
    /// </param>
    private DataEvidence RecordNewerHistory(DivergenceFacts facts, bool hasTimelineCollision)
    {
        var record = Data.Record;
        if (!hasTimelineCollision && DivergenceDetector.HasDiverged(facts) == false)
        {
            return Data.WithRecord(record with { HasNewerHistory = false });
        }

        // An operator who turns a cluster into a standby cluster has decided to discard the cluster's own timeline.
        // That does not apply if a DCS rollback may have brought back the standby_cluster setting.
        var isDiscardedByOperator =
            RemotePrimary is not null && !Dcs.HasRolledBack && facts.Local.Timeline == record.RememberedTimeline;
        var isNewer = (hasTimelineCollision || facts.Local.Timeline > facts.LeaderTimeline) && !isDiscardedByOperator;
        var hasLostCommits =
            record.Acknowledged.Timeline == facts.Local.Timeline
            && !AcknowledgedWal.IsIn(facts.LeaderHistory, record.Acknowledged);
        var mayHaveLostCommits =
            hasLostCommits
            || record.MayAllWalBeAcknowledged
            || Dcs.Last?.Timelines.WasLeftByForce(facts.Local.Timeline) == true;
        return Data.WithRecord(
            record with
            {
                HasNewerHistory = record.HasNewerHistory || isNewer || mayHaveLostCommits,
            }
        );
    }
}

using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <content>How each reading shows whether the DCS or the data directory has gone back in time.</content>
public sealed partial record NodeState
{
    /// <summary>Whether a rollback has brought back this <c>/config</c> in place of the newer one in force.</summary>
    /// <remarks>The loop asks before it applies the reading to this state.</remarks>
    internal bool RejectsConfigOf(ClusterState cluster, NodeName self, Instant at) =>
        (NewRollback(cluster, self, at) ?? Store.Rollback)?.StaleConfig == cluster.ConfigVersion;

    private DcsRollback? NewRollback(ClusterState cluster, NodeName self, Instant at)
    {
        var rollback = Store.Last is { } last
            ? DcsRollback.Between(last, cluster, at)
            : DcsRollback.Since(Data.Record.Dcs, Data.Record.ClusterTimeline, cluster, at);
        if (rollback is null)
        {
            return null;
        }

        // One restore can show in two successive readings.
        var earlier = Store.Rollback;
        return rollback with
        {
            WasLeader = earlier?.WasLeader ?? Store.LastLed?.LeaderName == self,
            WasMissed = rollback.WasMissed || earlier?.WasMissed == true,
            StaleConfig = rollback.StaleConfig ?? earlier?.StaleConfig,
            StaleRequest = rollback.StaleRequest ?? earlier?.StaleRequest,
        };
    }

    private NodeState AfterDcsRollback(NodeView v)
    {
        if (v.Cluster is not { } cluster)
        {
            return this;
        }

        if (NewRollback(cluster, v.Self, v.At) is not { } rollback)
        {
            return this with { Store = Store.Read(cluster, IsRollbackOver(v, cluster) ? null : Store.Rollback) };
        }

        var leadership = Leadership.ObtainedBy(LockOrigin.Inherited);
        if (v.MayBeWritable() && !Server.IsBeingFenced)
        {
            leadership = leadership.PrimaryRolledBack(v.At);
        }
        else if (v.Settings.Standby is not null && rollback.WasLeader)
        {
            leadership = leadership.Reclaims(v.At + v.Settings.Ttl);
        }

        // The member key may hold an older record on the same lease.
        return this with
        {
            Store = Store.Read(cluster, rollback),
            Leadership = leadership,
            Replication = Replication.DcsRolledBack(),
            UpkeepDone = UpkeepDone.LeaseChanges(),
        };
    }

    private bool IsRollbackOver(NodeView v, ClusterState cluster)
    {
        if (Store.Rollback is not { } rollback || cluster is not { Leader: { } key, LeaderMember: { } leader })
        {
            return false;
        }

        if (key.Name == v.Self)
        {
            return Leadership is { Origin: LockOrigin.Incumbent, ReclaimUntil: null } && rollback.IsRepairedIn(cluster);
        }

        // Restored keys look like live ones until they are written again or their lease has had time to expire.
        var isLive =
            (key.Version, leader.KeyVersion) != rollback.Leader || v.At >= rollback.NoticedAt + (2 * v.Settings.Ttl);
        return isLive
            && leader.LeaseId == key.LeaseId
            && leader is { IsRunning: true, Role: "primary" or "standby_leader", ReportsDcsRollback: false };
    }

    private NodeState AfterLockOrigin(NodeView v)
    {
        if (v.LeaderIsAnother())
        {
            return this with { Leadership = Leadership.ObtainedBy(LockOrigin.Inherited) };
        }

        var isInOffice = v.Sql() is { } sql && (!sql.InRecovery || v.Settings.Standby is not null);
        return v.HasKey() && v.HasLease() && isInOffice
            ? this with
            {
                Leadership = Leadership.ObtainedBy(LockOrigin.Incumbent),
            }
            : this;
    }

    private NodeState AfterData(NodeView v)
    {
        if (v.Directory() is not { Unfinished: false } directory || v.IsNamedOtherwise())
        {
            return this;
        }

        if (directory.SystemIdentifier != Data.Record.SystemIdentifier)
        {
            return v.Cluster is { } first ? WithFirstRecord(v, directory, first) : this;
        }

        var data = Data.WithCopy(directory.CopyId);
        if (v.Cluster is { } cluster && v.Settings.Standby is null)
        {
            data = data.WithReportedPosition(FlushedByStatus(v, directory, cluster.Status), v.At);
        }

        data = Measure(data, v, directory);
        return this with { Data = v.Cluster is { } current ? WithClusterFacts(data, v, current) : data };
    }

    /// <summary>
    /// No agent has kept a record of this cluster here. A running server and the last leader are trusted, as Patroni
    /// trusted them. A stopped standby may be a restored backup on a new host.
    /// </summary>
    private NodeState WithFirstRecord(NodeView v, DataDirectory.Initialized directory, ClusterState cluster)
    {
        var record = new NodeRecord
        {
            SystemIdentifier = directory.SystemIdentifier,
            CopyId = directory.CopyId,
            IsUnverified = !v.Running() && cluster.Sync.Leader != v.Self,
        };

        // A rollback that the record of another cluster showed was the removal of that cluster.
        var isAnotherCluster = Data.Record.SystemIdentifier.Length > 0;
        var state = this with
        {
            Data = DataEvidence.From(record),
            Store = isAnotherCluster ? Store.Read(cluster, rollback: null) : Store,
        };
        return state.AfterData(v with { State = state });
    }

    /// <summary>The position that <c>/status</c> shows this node to have flushed; unknown if it shows none.</summary>
    private WalPosition FlushedByStatus(NodeView v, DataDirectory.Initialized directory, ClusterStatus status)
    {
        // The optime may be inside a record, so only the WAL files of a stopped server can be compared with it.
        var isStoppedLeader = v.HasKey() && !v.Running() && !directory.HasStandbySignal;
        if (isStoppedLeader && directory.WalEnd is { Lsn.IsKnown: true } end && end.Lsn < status.Optime)
        {
            var isFromPatroni = !status.Timeline.IsKnown && Leadership.Origin == LockOrigin.Inherited;
            if (isFromPatroni || status.Timeline == end.Timeline)
            {
                return end with { Lsn = status.Optime };
            }
        }

        return status.Flushed.TryGetValue(v.Self.Value, out var lsn) ? new(status.Timeline, lsn) : default;
    }

    private static DataEvidence Measure(DataEvidence data, NodeView v, DataDirectory.Initialized directory)
    {
        if (v.Sql() is { } sql)
        {
            var durable = sql.InRecovery ? sql.Replayed : sql.Flushed;
            return data.WithWalEnd(sql.WalPosition, sql.ReplaysOwnWal ? null : sql.AskedAt, durable);
        }

        if (v.Running() || v.Job is not null || directory.WalEnd is not { } end)
        {
            return data;
        }

        var isFlushed = directory.State is ControlState.ShutDown or ControlState.ShutDownInRecovery;
        return data.WithWalEnd(end, v.At, isFlushed ? end.Lsn : Lsn.Unknown);
    }

    private DataEvidence WithClusterFacts(DataEvidence data, NodeView v, ClusterState cluster)
    {
        var record = data.Record;
        if (Store.Rollback is null && cluster.HasValidInitialize && !cluster.Sync.IsUnreadable)
        {
            var sync = record.Sync.HasContentOf(cluster.Sync) ? record.Sync : cluster.Sync with { Version = default };
            record = record with { Dcs = cluster.Mark, Sync = sync };
        }

        var leads = v.HasLease() && v.Sql() is { InRecovery: false } && data.BehindAt is null;
        var follows = HasCaughtUp(v, cluster);
        data = data.With(
            record with
            {
                ClusterTimeline = leads || follows ? v.Timeline() : LastLeadersTimeline(v, record, cluster),
                IsUnverified = record.IsUnverified && !leads && MustStayUnverified(v, data, record.Sync),
                HasNewerHistory = record.HasNewerHistory && !leads,
            }
        );
        return follows && record.Reached.Timeline > v.Timeline() ? data.WithoutPosition() : data;
    }

    private Timeline LastLeadersTimeline(NodeView v, NodeRecord record, ClusterState cluster)
    {
        if (v.Settings.Standby is null)
        {
            return Timeline.Max(record.ClusterTimeline, cluster.ClusterTimeline, cluster.Status.Timeline);
        }

        // A standby cluster has no timeline of its own once it follows its source.
        return StreamsWithoutDoubt(v) ? Timeline.Unknown : record.ClusterTimeline;
    }

    /// <summary>
    /// A leader adds a name to <c>/sync</c> only after that standby has caught up. Once the name has been absent, a
    /// later entry therefore describes this directory. A leader without standbys has no such way to be verified, and
    /// is judged by its WAL position alone.
    /// </summary>
    private static bool MustStayUnverified(NodeView v, DataEvidence data, SyncState sync)
    {
        var isNamed = !sync.Voters.IsEmpty && SyncElection.IsNamed(sync, v.Self);
        var mayBeNamed = isNamed || v.Cluster is { Sync.IsUnreadable: true };
        return SyncElection.IsInForce(v) && (mayBeNamed || data.BehindAt is not null);
    }

    /// <summary>The server streams on the primary's timeline and has reached the position in <c>/status</c>.</summary>
    private bool HasCaughtUp(NodeView v, ClusterState cluster)
    {
        if (Store.Rollback is not null || !v.LeaderIsRunningPrimary() || !StreamsWithoutDoubt(v))
        {
            return false;
        }

        return v.Sql() is { Timeline.IsKnown: true } sql
            && sql.Timeline == cluster.LeaderMember?.Timeline
            && sql.Replayed >= cluster.Status.Optime;
    }

    private bool StreamsWithoutDoubt(NodeView v) =>
        v.Sql() is { ReplicationState: "streaming" } && Lineage.State is (RewindState.Idle or RewindState.Done);

    /// <summary>Remembers whether a comparison found history that the leader's cannot have replaced.</summary>
    /// <param name="isTwin">The leader's history has another timeline with the number of the local one.</param>
    private DataEvidence DataAfterComparison(DivergenceFacts facts, bool isTwin)
    {
        var record = Data.Record;
        if (!isTwin && Divergence.Judge(facts) == false)
        {
            return Data.With(record with { HasNewerHistory = false });
        }

        // An operator who turns a cluster into a standby cluster has decided to discard the cluster's own timeline.
        // A restored configuration is no such decision.
        var isGivenUp = Remote is not null && !Store.HasRolledBack && facts.Local.Timeline == record.ClusterTimeline;
        var isNewer = (isTwin || facts.Local.Timeline > facts.LeaderTimeline) && !isGivenUp;
        return Data.With(record with { HasNewerHistory = record.HasNewerHistory || isNewer });
    }
}

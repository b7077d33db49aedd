using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Faults;

/// <summary>
/// Faults that return the DCS or a disk to an earlier state. They occur only in the histories that
/// <see cref="FaultPlan.HasRollbacks"/> selects.
/// </summary>
internal static class RollbackFaults
{
    private const string Restored = "etcd restored";
    private const string RestoredWhileDown = "etcd restored while the old leader is down";
    private const string KeysDeleted = "all keys deleted";
    private const string LeaderReverted = "leader's disk reverted";
    private const string StandbyReverted = "standby's disk reverted";
    private const string RebuiltByReinit = "standby rebuilt from a backup by reinit";
    private const string RebuiltByHand = "standby rebuilt from a backup manually";

    private const long RevisionBump = 1_000_000_000;

    public static readonly ImmutableArray<FaultKind> All =
    [
        new(Restored, 5, Restore) { Wanted = 50, RollsBackDcs = true },
        new(RestoredWhileDown, 3, RestoreWhileLeaderIsDown) { Wanted = 15 },
        new(KeysDeleted, 3, DeleteAllKeys) { Wanted = 30, RollsBackDcs = true },
        new(LeaderReverted, 5, RevertLeader) { Wanted = 40 },
        new(StandbyReverted, 4, RevertStandby) { Wanted = 30 },
        new(RebuiltByReinit, 3, RebuildByReinit) { Wanted = 10 },
        new(RebuiltByHand, 3, RebuildByHand) { Wanted = 20 },
    ];

    private static FaultInAction? Restore(FaultScene s)
    {
        // The checkers assume the operator's latest settings, and only a running primary can write those back.
        var config = s.Etcd.Find(SimCluster.Prefix + "config")?.Value;
        var isHealthy = s.Cluster.IsHealthy;
        var snapshots = s
            .Backups.OfEtcd.Where(taken => isHealthy || taken.Snapshot.ValueOf(SimCluster.Prefix + "config") == config)
            .ToArray();
        if (snapshots.Length == 0)
        {
            return null;
        }

        var (takenAt, snapshot) = s.Chance.OneOf(snapshots);
        var bump = s.Chance.Happens(0.3) ? RevisionBump : 0;
        s.Etcd.Faults.Restore(snapshot, keepsClusterId: s.Chance.Happens(0.5), bump);
        s.Matters(Restored);
        return new($"to {takenAt.TotalSeconds:0.0} s", TimeSpan.Zero);
    }

    /// <summary>
    /// Restores etcd so that the old leader, which never saw its successor, finds its own name in the leader key.
    /// </summary>
    private static FaultInAction? RestoreWhileLeaderIsDown(FaultScene s)
    {
        if (
            s.Cluster.LeaderNode is not { IsDown: false } leader
            || s.Cluster.ShowsPause
            || s.Etcd.LeaderLease(SimCluster.Prefix) == 0
        )
        {
            return null;
        }

        var snapshot = s.Etcd.Store.Snapshot();
        var rollbacks = s.Etcd.Rollbacks;
        s.Cluster.PowerOff(leader);
        return new($"{leader}", TimeSpan.FromSeconds(s.Cluster.Times.Ttl) + s.Chance.Seconds(5, 25), () =>
        {
            var config = SimCluster.Prefix + "config";
            if (s.Etcd.Rollbacks == rollbacks && snapshot.ValueOf(config) == s.Etcd.Find(config)?.Value)
            {
                s.Etcd.Faults.Restore(snapshot, keepsClusterId: s.Chance.Happens(0.5));
                s.Matters(RestoredWhileDown);
            }

            s.Cluster.PowerOn(leader);
        });
    }

    private static FaultInAction? DeleteAllKeys(FaultScene s)
    {
        if (!s.Etcd.Faults.DeleteAllKeys())
        {
            return null;
        }

        s.Matters(KeysDeleted);
        return new("", TimeSpan.Zero);
    }

    private static FaultInAction? RevertLeader(FaultScene s) =>
        s.Cluster.LeaderNode is { } leader ? Revert(s, leader, LeaderReverted) : null;

    private static FaultInAction? RevertStandby(FaultScene s)
    {
        if (SomeStandby(s) is not { } standby || Revert(s, standby, StandbyReverted) is not { } fault)
        {
            return null;
        }

        s.World.Time.After(fault.Lasts * s.Chance.Fraction(), () => MaybeLoseLeader(s));
        return fault;
    }

    private static FaultInAction? Revert(FaultScene s, SimNode node, string kind)
    {
        var snapshots = s.Backups.Of(node);
        if (snapshots.Length == 0 || node.IsDown || node.Server.IsUnmounted)
        {
            return null;
        }

        // Prefer the latest snapshot, because that revert is the hardest to detect.
        var snapshot = s.Chance.Happens(0.4) ? snapshots[^1] : s.Chance.OneOf(snapshots);
        var scope = s.Chance.OneOf([RevertScope.DataDirectory, RevertScope.WholeDisk]);
        s.Cluster.RevertDisk(node, snapshot, scope);
        s.Matters(kind);
        var downFor = s.Chance.Happens(0.7) ? s.Chance.Seconds(1, s.Cluster.Times.Ttl / 2.0) : s.BeyondLease();
        var what = $"{node}, {scope}, to {snapshot.TakenAt.TotalSeconds:0.0} s";
        return new(what, downFor, () => s.Cluster.PowerOn(node));
    }

    private static FaultInAction? RebuildByReinit(FaultScene s)
    {
        if (SomeStandby(s) is not { Agent: not null } standby || SomeBackup(s, standby) is not { } backup)
        {
            return null;
        }

        standby.Server.Faults.NextCloneRestores = backup.Directory;
        s.Cluster.Servers.BackupRestored += OnRestored;
        s.Cluster.Ask(standby, new OperatorRequest.Reinitialize(Force: true, FromLeader: false));
        return new($"{standby}, to {backup.TakenAt.TotalSeconds:0.0} s", TimeSpan.FromSeconds(30), () =>
        {
            s.Cluster.Servers.BackupRestored -= OnRestored;
            standby.Server.Faults.NextCloneRestores = null;
        });

        void OnRestored(SimServer server)
        {
            if (server == standby.Server)
            {
                s.Matters(RebuiltByReinit);
                s.World.Time.After(TimeSpan.Zero, () => MaybeLoseLeader(s));
            }
        }
    }

    private static FaultInAction? RebuildByHand(FaultScene s)
    {
        if (
            SomeStandby(s) is not { IsDown: false, Server: { IsUnmounted: false, Faults.DiskHangs: false } } standby
            || SomeBackup(s, standby) is not { } backup
        )
        {
            return null;
        }

        standby.RestoreBackupByHand(backup.Directory);
        s.Matters(RebuiltByHand);
        var downFor = s.Chance.Seconds(1, 10);
        s.World.Time.After(downFor * s.Chance.Fraction(), () => MaybeLoseLeader(s));
        return new($"{standby}, to {backup.TakenAt.TotalSeconds:0.0} s", downFor, standby.StartAgent);
    }

    private static SimNode? SomeStandby(FaultScene s) =>
        s.Cluster.LeaderNode is { } leader ? s.OtherThan(leader) : null;

    private static DiskSnapshot? SomeBackup(FaultScene s, SimNode standby)
    {
        var system = standby.Server.Directory.SystemIdentifier;
        var backups = s.Backups.OfPrimaries().Where(backup => backup.Directory.SystemIdentifier == system).ToArray();
        return backups.Length == 0 ? null : s.Chance.OneOf(backups);
    }

    /// <summary>Old data on a standby does harm only if the primary fails before the standby has caught up.</summary>
    private static void MaybeLoseLeader(FaultScene s)
    {
        if (s.Chance.Happens(0.6) && s.Cluster.LeaderNode is { IsDown: false } leader)
        {
            s.FollowUp(new("host lost before a standby has caught up", 0, _ => LoseHost(s, leader)));
        }
    }

    private static FaultInAction LoseHost(FaultScene s, SimNode node)
    {
        s.Cluster.PowerOff(node);
        return new($"{node}", s.BeyondLease(), () => s.Cluster.PowerOn(node));
    }
}

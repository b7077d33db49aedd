using System.Text.RegularExpressions;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Scenarios;

/// <summary>The <c>when</c> steps that take and restore snapshots of etcd and of disks.</summary>
internal sealed partial class ScenarioRunner
{
    private const long RevisionBump = 1_000_000_000;

    private static readonly (string Pattern, Action<ScenarioRunner, GroupCollection> Act)[] RollbackSteps =
    [
        ("a snapshot of etcd is taken", (runner, _) =>
            runner._etcdSnapshot = runner.Cluster.Etcd.Keyspace.TakeSnapshot()
        ),
        ("etcd is restored", (runner, _) => runner.RestoreEtcd(keepsClusterId: false, bump: 0)),
        ("etcd is restored under its old cluster id", (runner, _) => runner.RestoreEtcd(keepsClusterId: true, bump: 0)),
        ("etcd is restored with a bumped revision", (runner, _) =>
            runner.RestoreEtcd(keepsClusterId: true, RevisionBump)
        ),
        ("all keys are deleted", (runner, _) => runner.DeleteAllKeys()),
        (@"a snapshot of (\w+)'s disk is taken", (runner, groups) =>
            runner.TakeDiskSnapshot(runner.GetNode(groups[1].Value))
        ),
        (@"(\w+)'s host goes down and its whole disk is reverted", (runner, groups) =>
            runner.Revert(groups, RevertScope.WholeDisk)
        ),
        (@"(\w+)'s host goes down and its directory is restored", (runner, groups) =>
            runner.Revert(groups, RevertScope.DataDirectory)
        ),
        (@"(\w+)'s next replica creation restores the snapshot of (\w+)", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.BackupForNextClone = runner
                .GetDiskSnapshot(groups[2].Value)
                .Directory
        ),
        (@"(\w+)'s agent is stopped and the snapshot of (\w+) is restored there", (runner, groups) =>
            runner.GetNode(groups[1].Value).RestoreBackupManually(runner.GetDiskSnapshot(groups[2].Value).Directory)
        ),
        (@"(\w+)'s service is stopped", (runner, groups) => runner.GetNode(groups[1].Value).StopService()),
        (@"(\w+)'s directory is replaced by a copy", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Directory.CopyId = runner.Cluster.Postgres.NewCopyId()
        ),
        ("the leader key is emptied", (runner, _) => runner.Cluster.Etcd.Faults.Put(SimCluster.Prefix + "leader", "")),
        (@"(\w+)'s node record is lost", (runner, groups) => runner.GetNode(groups[1].Value).RecordFile.Saved = null),
        (@"(.+), as soon as a backup is restored", (runner, groups) => runner.RunWhenBackupRestored(groups[1].Value)),
        (@"(.+), as soon as a rewind begins to copy", (runner, groups) => runner.RunWhenRewindCopies(groups[1].Value)),
        ("no primary may be stopped from now on", (runner, _) => runner.Monitor.Availability.ForbidStops()),
    ];

    private readonly Dictionary<SimNode, DiskSnapshot> _diskSnapshots = [];
    private SimEtcdSnapshot? _etcdSnapshot;

    private void RestoreEtcd(bool keepsClusterId, long bump) =>
        Cluster.Etcd.Faults.Restore(
            _etcdSnapshot ?? throw new ScenarioException("no snapshot of etcd was taken"),
            keepsClusterId,
            bump
        );

    private void DeleteAllKeys()
    {
        if (!Cluster.Etcd.Faults.DeleteAllKeys())
        {
            throw new ScenarioException("etcd has no quorum");
        }
    }

    private void TakeDiskSnapshot(SimNode node) =>
        _diskSnapshots[node] = DiskSnapshot.TryTake(node)
            ?? throw new ScenarioException($"{node} has no complete data directory");

    private DiskSnapshot GetDiskSnapshot(string name) =>
        _diskSnapshots.GetValueOrDefault(GetNode(name))
        ?? throw new ScenarioException($"no snapshot of {name}'s disk was taken");

    private void Revert(GroupCollection groups, RevertScope scope) =>
        Cluster.RevertDisk(GetNode(groups[1].Value), GetDiskSnapshot(groups[1].Value), scope);

    private void RunWhenBackupRestored(string step)
    {
        void OnRestored(SimPostgresServer server)
        {
            Cluster.Postgres.BackupRestored -= OnRestored;
            World.Time.After(TimeSpan.Zero, () => RunWhen(step));
        }

        Cluster.Postgres.BackupRestored += OnRestored;
    }

    private void RunWhenRewindCopies(string step)
    {
        void OnStarted(SimPostgresServer target, SimPostgresServer source)
        {
            Cluster.Postgres.RewindStarted -= OnStarted;
            World.Time.After(TimeSpan.Zero, () => RunWhen(step));
        }

        Cluster.Postgres.RewindStarted += OnStarted;
    }
}

using System.Text.RegularExpressions;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;

namespace HaAgent.Simulation.Transcripts;

/// <summary>The <c>when</c> steps that take and restore snapshots of etcd and of disks.</summary>
internal sealed partial class Player
{
    private const long RevisionBump = 1_000_000_000;

    private static readonly (string Pattern, Action<Player, GroupCollection> Act)[] RollbackActs =
    [
        ("a snapshot of etcd is taken", (p, _) => p._etcdSnapshot = p.Cluster.Etcd.Store.Snapshot()),
        ("etcd is restored", (p, _) => p.RestoreEtcd(keepsClusterId: false, bump: 0)),
        ("etcd is restored under its old cluster id", (p, _) => p.RestoreEtcd(keepsClusterId: true, bump: 0)),
        ("etcd is restored with a bumped revision", (p, _) => p.RestoreEtcd(keepsClusterId: true, RevisionBump)),
        ("all keys are deleted", (p, _) => p.DeleteAllKeys()),
        (@"a snapshot of (\w+)'s disk is taken", (p, g) => p.TakeDiskSnapshot(p.Node(g[1].Value))),
        (@"(\w+)'s host goes down and its whole disk is reverted", (p, g) => p.Revert(g, RevertScope.WholeDisk)),
        (@"(\w+)'s host goes down and its directory is restored", (p, g) => p.Revert(g, RevertScope.DataDirectory)),
        (@"(\w+)'s next replica creation restores the snapshot of (\w+)", (p, g) =>
            p.Node(g[1].Value).Server.Faults.NextCloneRestores = p.SnapshotOf(g[2].Value).Directory
        ),
        (@"(\w+)'s agent is stopped and the snapshot of (\w+) is restored there", (p, g) =>
            p.Node(g[1].Value).RestoreBackupByHand(p.SnapshotOf(g[2].Value).Directory)
        ),
        (@"(\w+)'s node record is lost", (p, g) => p.Node(g[1].Value).Record.Saved = null),
        (@"(.+), as soon as a backup is restored", (p, g) => p.OnBackupRestored(g[1].Value)),
        ("no primary may be stopped from now on", (p, _) => p.Watch.NeedlessStops.ForbidStops()),
    ];

    private readonly Dictionary<SimNode, DiskSnapshot> _diskSnapshots = [];
    private EtcdSnapshot? _etcdSnapshot;

    private void RestoreEtcd(bool keepsClusterId, long bump) =>
        Cluster.Etcd.Faults.Restore(
            _etcdSnapshot ?? throw new TranscriptException("no snapshot of etcd was taken"),
            keepsClusterId,
            bump
        );

    private void DeleteAllKeys()
    {
        if (!Cluster.Etcd.Faults.DeleteAllKeys())
        {
            throw new TranscriptException("etcd has no quorum");
        }
    }

    private void TakeDiskSnapshot(SimNode node) =>
        _diskSnapshots[node] = DiskSnapshot.Of(node)
            ?? throw new TranscriptException($"{node} has no complete data directory");

    private DiskSnapshot SnapshotOf(string name) =>
        _diskSnapshots.GetValueOrDefault(Node(name))
        ?? throw new TranscriptException($"no snapshot of {name}'s disk was taken");

    private void Revert(GroupCollection g, RevertScope scope) =>
        Cluster.RevertDisk(Node(g[1].Value), SnapshotOf(g[1].Value), scope);

    private void OnBackupRestored(string step)
    {
        void OnRestored(Postgres.SimServer server)
        {
            Cluster.Servers.BackupRestored -= OnRestored;
            World.Time.After(TimeSpan.Zero, () => When(step));
        }

        Cluster.Servers.BackupRestored += OnRestored;
    }
}

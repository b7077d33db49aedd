using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Faults;

/// <summary>
/// Periodically takes the snapshots of etcd and of the disks that <see cref="RollbackFaults"/> restores.
/// </summary>
internal sealed class Backups(SimCluster cluster)
{
    private readonly Chance _chance = cluster.World.Stream("backups");
    private readonly List<(TimeSpan TakenAt, EtcdSnapshot Snapshot)> _ofEtcd = [];
    private readonly List<(SimNode Node, DiskSnapshot Snapshot)> _ofDisks = [];

    /// <summary>The snapshots of etcd, oldest first.</summary>
    public IEnumerable<(TimeSpan TakenAt, EtcdSnapshot Snapshot)> OfEtcd => _ofEtcd;

    /// <summary>Returns the snapshots of a node's disk, oldest first.</summary>
    public DiskSnapshot[] Of(SimNode node) =>
        [.. _ofDisks.Where(taken => taken.Node == node).Select(taken => taken.Snapshot)];

    /// <summary>Returns the snapshots that can serve as base backups, oldest first.</summary>
    public DiskSnapshot[] OfPrimaries() =>
        [.. _ofDisks.Select(taken => taken.Snapshot).Where(snapshot => !snapshot.Directory.HasStandbySignal)];

    public void Start(TimeSpan at)
    {
        // Discard snapshots that are newer than a rollback. Restoring one would increase the revision, which is not a
        // rollback.
        cluster.Etcd.RollingBack += revision => _ofEtcd.RemoveAll(taken => taken.Snapshot.Revision > revision);
        cluster.World.Time.At(at, Take);
    }

    private void Take()
    {
        // Only an operator can end a pause or remove a leader key without a lease, so do not capture those states.
        var hasKeyWithoutLease = cluster.Leader is not null && cluster.Etcd.LeaderLease(SimCluster.Prefix) == 0;
        if (!cluster.ShowsPause && !hasKeyWithoutLease && !cluster.IsFounding)
        {
            _ofEtcd.Add((cluster.World.Time.Now, cluster.Etcd.Store.Snapshot()));
        }

        foreach (var node in cluster.Nodes)
        {
            if (DiskSnapshot.Of(node) is { } snapshot)
            {
                _ofDisks.Add((node, snapshot));
            }
        }

        cluster.World.Time.After(_chance.Seconds(3, 20), Take);
    }
}

using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Faults;

/// <summary>Takes the snapshots of etcd and of the disks that <see cref="RollbackFaults"/> go back to.</summary>
internal sealed class Backups(SimCluster cluster)
{
    private readonly Chance _chance = cluster.World.Stream("backups");
    private readonly List<(TimeSpan TakenAt, EtcdSnapshot Snapshot)> _ofEtcd = [];
    private readonly List<(SimNode Node, DiskSnapshot Snapshot)> _ofDisks = [];

    /// <summary>Oldest first.</summary>
    public IEnumerable<(TimeSpan TakenAt, EtcdSnapshot Snapshot)> OfEtcd => _ofEtcd;

    /// <summary>Oldest first.</summary>
    public DiskSnapshot[] Of(SimNode node) =>
        [.. _ofDisks.Where(taken => taken.Node == node).Select(taken => taken.Snapshot)];

    /// <summary>The snapshots that can serve as base backups, oldest first.</summary>
    public DiskSnapshot[] OfPrimaries() =>
        [.. _ofDisks.Select(taken => taken.Snapshot).Where(snapshot => !snapshot.Directory.HasStandbySignal)];

    public void Start(TimeSpan at)
    {
        // Restoring a snapshot of an abandoned future would not be a rollback: the revisions would increase.
        cluster.Etcd.RollingBack += revision => _ofEtcd.RemoveAll(taken => taken.Snapshot.Revision > revision);
        cluster.World.Time.At(at, Take);
    }

    private void Take()
    {
        // Only an operator ends a pause or removes a leader key without a lease, so neither is brought back.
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

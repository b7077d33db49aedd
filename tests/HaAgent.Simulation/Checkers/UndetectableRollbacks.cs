using HaAgent.Dcs.Records;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Records in <see cref="GroundTruth"/> which commits the revert of a disk has removed in a way that no agent can
/// detect.
/// </summary>
internal sealed class UndetectableRollbacks(SimCluster cluster, GroundTruth truth, SynchronousModeChecker commits)
{
    /// <summary>
    /// For each node whose whole disk was reverted: its data directory before the revert. The entry is removed when the
    /// node has caught up.
    /// </summary>
    private readonly Dictionary<SimNode, SimDirectory> _beforeRevert = [];

    /// <summary>Called before each round of client writes.</summary>
    public void Sample()
    {
        if (
            _beforeRevert.Count == 0
            || truth.IsDcsRepairPending
            || cluster.LeaderNode is not { Server.IsWritable: true } leader
        )
        {
            return;
        }

        foreach (var node in cluster.Nodes.Where(node => node == leader || node.StreamsFrom(leader)))
        {
            _beforeRevert.Remove(node);
        }
    }

    /// <summary>Called just before the DCS is rolled back.</summary>
    public void OnDcsRollingBack()
    {
        foreach (var node in cluster.Nodes)
        {
            if (_beforeRevert.Remove(node, out var before))
            {
                MarkLostCommits(node, before);
            }
        }
    }

    /// <summary>Called when a node's data directory and node record are reverted together.</summary>
    /// <param name="before">A copy of the data directory as it was before the revert.</param>
    public void OnWholeDiskReverted(SimNode node, SimDirectory before)
    {
        if (!truth.IsDcsRepairPending && StatusShowsLoss(node))
        {
            _beforeRevert.TryAdd(node, before);
        }
        else
        {
            // WriteGateChecker still requires the node to notice a reachable member that has more WAL.
            MarkLostCommits(node, before);
        }
    }

    private bool StatusShowsLoss(SimNode node)
    {
        var key = cluster.Etcd.Find(SimCluster.Prefix + "status");
        var status = ClusterStateParser.Parse(key is null ? [] : [key with { Name = DcsKeys.Status }]).Status;
        var flushed = status.Flushed.GetValueOrDefault(node.Name);
        var end = node.Server.Directory.WalEnd;
        var isFormerPrimary = commits.LastSync?.Leader == node.Name;
        var known = isFormerPrimary && status.Optime > flushed ? status.Optime : flushed;
        return known.IsKnownRecordEnd && end.Timeline <= status.Timeline && end.Lsn < known;
    }

    private void MarkLostCommits(SimNode node, SimDirectory before)
    {
        var mayWin = commits.LastSync is not { } sync || sync.Leader == node.Name || sync.Standbys.Contains(node.Name);
        truth.MarkCommits(Circumstance.UndetectableRevert, ack =>
            mayWin && before.Contains(ack) && !node.Server.Contains(ack)
        );
    }
}

using HaAgent.Dcs.Records;
using HaAgent.Guard.Deadlines;
using HaAgent.Model.Server;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Records in <see cref="GroundTruth"/> which nodes and commits are affected by a rollback of the DCS or of a disk that
/// no agent can detect.
/// </summary>
internal sealed class UndetectableRollbacks(
    SimCluster cluster,
    GroundTruth truth,
    PeerReachability reachability,
    SynchronousModeChecker commits
)
{
    /// <summary>
    /// The nodes whose on-disk node record cannot reveal the rollback: the record is no newer than the rolled-back DCS,
    /// or lacks the last <c>/sync</c> value.
    /// </summary>
    private readonly HashSet<SimNode> _staleNodes = [];

    /// <summary>
    /// For each node whose whole disk was reverted: its data directory before the revert. The entry is removed when the
    /// node has caught up.
    /// </summary>
    private readonly Dictionary<SimNode, SimDirectory> _beforeRevert = [];

    /// <summary>Called before each round of client writes.</summary>
    public void Sample()
    {
        if (
            _staleNodes.Count + _beforeRevert.Count == 0
            || truth.IsDcsRepairPending
            || cluster.LeaderNode is not { Server.IsWritable: true } leader
        )
        {
            return;
        }

        foreach (var node in cluster.Nodes.Where(node => node == leader || node.StreamsFrom(leader)))
        {
            _staleNodes.Remove(node);
            _beforeRevert.Remove(node);
        }
    }

    /// <summary>Called just before the DCS is rolled back to <paramref name="revision"/>.</summary>
    public void OnDcsRollingBack(long revision)
    {
        foreach (var node in cluster.Nodes)
        {
            if (
                node.RecordFile.Saved is not { } record
                || record.Dcs.Version.ToNumber() <= revision
                || !HasLastSync(record)
            )
            {
                _staleNodes.Add(node);
            }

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
        if (truth.IsDcsRepairPending)
        {
            _staleNodes.Add(node);
            MarkLostCommits(node, before);
        }
        else if (StatusShowsLoss(node))
        {
            _beforeRevert.TryAdd(node, before);
        }
        else
        {
            // WriteGateChecker still requires the node to notice a reachable member that has more WAL.
            MarkLostCommits(node, before);
        }
    }

    /// <summary>Called when the node's agent decides to promote its server or to start it as primary.</summary>
    public void OnDecidedToBecomePrimary(SimNode node)
    {
        if (!_staleNodes.Contains(node) || !truth.IsDcsRepairPending)
        {
            return;
        }

        var reachable = reachability.GetReachablePeers(node);
        var unreachable = cluster.Nodes.Where(peer => peer != node && !reachable.Contains(peer));
        foreach (var primary in unreachable.Where(peer => peer.Guard.State == DeadlineState.Armed))
        {
            truth.Mark(primary, Circumstance.UndetectableRollback);
        }

        truth.MarkCommits(Circumstance.UndetectableRollback, ack =>
            !node.Server.Contains(ack) && !reachable.Any(peer => peer.Server.Contains(ack))
        );
    }

    private bool HasLastSync(NodeRecord record) =>
        commits.LastSync is not { } sync
        || (record.Sync.Leader.Value ?? "") == sync.Leader
            && record.Sync.Quorum == sync.Quorum
            && record.Sync.Voters.ToHashSet().SetEquals(sync.Standbys);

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

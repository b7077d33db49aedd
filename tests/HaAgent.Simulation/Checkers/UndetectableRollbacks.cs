using HaAgent.Dcs.Records;
using HaAgent.Guard.Deadlines;
using HaAgent.Model.Server;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Suspends invariants S1 (single writer) and S4 (no loss of synchronous commits) after the DCS or a disk has returned
/// to an earlier state, but only in the cases that no agent can detect.
/// </summary>
internal sealed class UndetectableRollbacks(
    SimCluster cluster,
    InvariantExemptions exemptions,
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

    private bool _isDcsRepairPending;

    /// <summary>Called before each round of client writes.</summary>
    public void Sample()
    {
        if (
            (!_isDcsRepairPending && _staleNodes.Count + _beforeRevert.Count == 0)
            || exemptions.IsLockUnreliable
            || cluster.LeaderNode is not { Server.IsWritable: true } leader
        )
        {
            return;
        }

        _isDcsRepairPending = false;
        foreach (var node in cluster.Nodes.Where(node => node == leader || node.StreamsFrom(leader)))
        {
            _staleNodes.Remove(node);
            _beforeRevert.Remove(node);
        }
    }

    /// <summary>Called just before the DCS is rolled back to <paramref name="revision"/>.</summary>
    public void OnDcsRollingBack(long revision)
    {
        _isDcsRepairPending = true;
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
                ForgetLostCommits(node, before, "undetectable: a DCS rollback after a revert");
            }
        }
    }

    /// <summary>Called when a node's data directory and node record are reverted together.</summary>
    /// <param name="before">A copy of the data directory as it was before the revert.</param>
    public void OnWholeDiskReverted(SimNode node, SimDirectory before)
    {
        if (_isDcsRepairPending)
        {
            _staleNodes.Add(node);
            ForgetLostCommits(node, before, "undetectable: a revert after a DCS rollback");
        }
        else if (StatusShowsLoss(node))
        {
            _beforeRevert.TryAdd(node, before);
        }
        else
        {
            // WriteGateChecker still requires the node to notice a reachable member that has more WAL.
            ForgetLostCommits(node, before, "undetectable: a revert that /status does not show");
        }
    }

    /// <summary>Called when the node's agent decides to promote its server or to start it as primary.</summary>
    public void OnDecidedToBecomePrimary(SimNode node)
    {
        if (!_staleNodes.Contains(node) || !_isDcsRepairPending)
        {
            return;
        }

        var reachable = reachability.GetReachablePeers(node);
        if (
            cluster.Nodes.Any(peer =>
                peer != node && peer.Guard.State == DeadlineState.Armed && !reachable.Contains(peer)
            )
        )
        {
            cluster.World.Count("undetectable: a stale node cannot reach the primary");
            exemptions.AllowTwoWriters();
        }

        if (commits.Forget(ack => !node.Server.Contains(ack) && !reachable.Any(peer => peer.Server.Contains(ack))))
        {
            cluster.World.Count("undetectable: a stale node cannot reach newer data");
        }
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

    private void ForgetLostCommits(SimNode node, SimDirectory before, string coverageCounter)
    {
        var mayWin = commits.LastSync is not { } sync || sync.Leader == node.Name || sync.Standbys.Contains(node.Name);
        if (mayWin && commits.Forget(ack => before.Contains(ack) && !node.Server.Contains(ack)))
        {
            cluster.World.Count(coverageCounter);
        }
    }
}

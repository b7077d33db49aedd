using HaAgent.Core.Reasons;
using HaAgent.Model.Values;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that the winner of an election has all the WAL of every eligible replica that the winner could have polled.
/// Violations are reported under the name "election".
/// </summary>
internal sealed class ElectionChecker(SimCluster cluster, InvariantJudge judge)
{
    /// <summary>The reason with which a replica acquires the lock in an election, as opposed to a switchover.</summary>
    public const ReasonId ElectionReason = ReasonId.AcquiringAsBestCandidate;

    /// <summary>A member that was unreachable within this time may have missed the winner's poll.</summary>
    private static readonly TimeSpan StabilityWindow = TimeSpan.FromSeconds(15);

    private readonly Dictionary<(SimNode From, SimNode To), TimeSpan> _unreachableAt = [];
    private readonly Dictionary<SimNode, (WalBranch Branch, Lsn End)> _positionsAtLockLoss = [];

    // The final WAL positions of the last leader that accepted writes and of the last holder of the lock. Until a
    // server accepts writes again, the winner may continue from either position.
    private (WalBranch Branch, Lsn End)? _lastPrimaryPosition;
    private (WalBranch Branch, Lsn End)? _lastLeaderPosition;

    private SimNode? _lastPrimary;

    /// <summary>A node that has lost the lock before its promotion completed may let the others take over.</summary>
    private readonly Dictionary<SimNode, TimeSpan> _mayAbstainUntil = [];
    private readonly HashSet<SimNode> _promoting = [];

    /// <summary>Called when an agent starts the <c>pre_promote</c> script, or issues a promotion.</summary>
    public void OnPromotionStarted(SimNode node) => _promoting.Add(node);

    public void OnBecameWritable(SimNode node)
    {
        _lastPrimary = node;
        _promoting.Remove(node);
    }

    /// <summary>Called before each round of client writes.</summary>
    public void Sample()
    {
        foreach (var peer in cluster.Nodes)
        {
            var canRespond = CanRespond(peer);
            foreach (var poller in cluster.Nodes)
            {
                if (poller != peer && !(canRespond && CanPoll(poller, peer)))
                {
                    _unreachableAt[(poller, peer)] = cluster.World.Time.Now;
                }
            }
        }
    }

    /// <summary>Called when the leader key is deleted, expires or is replaced.</summary>
    public void OnLockLost(SimNode? leader)
    {
        if (leader is not null && _promoting.Remove(leader))
        {
            _mayAbstainUntil[leader] =
                cluster.World.Time.Now + TimeSpan.FromSeconds(cluster.Config.LongestTtl) + StabilityWindow;
        }

        var last = leader is null ? null : GetPosition(leader);
        _lastPrimaryPosition = leader is null || leader == _lastPrimary ? last : _lastPrimaryPosition;
        // If the leader never accepted writes and has no WAL of its own, use the last primary's position instead.
        // Another member may have more of that primary's WAL than the leader had.
        var isPartOfPrimaryWal =
            last is { } leaderPosition
            && _lastPrimaryPosition is { } primaryPosition
            && primaryPosition.Branch.Includes(leaderPosition.Branch, leaderPosition.End, primaryPosition.End);
        _lastLeaderPosition = isPartOfPrimaryWal ? _lastPrimaryPosition : last;
        _positionsAtLockLoss.Clear();
        foreach (var node in cluster.Nodes)
        {
            if (node != leader && GetPosition(node) is { } position)
            {
                _positionsAtLockLoss[node] = position;
            }
        }
    }

    /// <summary>Called when a standby acquires the leader lock in an election.</summary>
    public void OnElected(SimNode winner)
    {
        if (
            _lastPrimaryPosition is not { } reference
            || _lastLeaderPosition is not { } leaderPosition
            || GetPosition(winner) is not { } winnerPosition
        )
        {
            return;
        }

        Sample();
        if (
            FindBetterCandidate(winner, winnerPosition, leaderPosition) is not null
            && FindBetterCandidate(winner, winnerPosition, reference) is { } better
        )
        {
            var (node, peerPosition) = better;
            var message =
                $"{winner} won at {winnerPosition.End}, but the reachable {node} had WAL up to {peerPosition}";
            judge.Report(new("election", Symptom.WorseCandidate, winner, message) { Branch = reference.Branch });
        }

        cluster.World.Count("elections checked");
    }

    /// <summary>Returns whether the node is another eligible candidate that the winner could have polled.</summary>
    public bool IsRival(SimNode node, SimNode winner) =>
        node != winner
        && IsEligible(node)
        && cluster.World.Time.Now - _unreachableAt.GetValueOrDefault((winner, node)) >= StabilityWindow;

    private (SimNode Node, Lsn End)? FindBetterCandidate(
        SimNode winner,
        (WalBranch Branch, Lsn End) winnerPosition,
        (WalBranch Branch, Lsn End) reference
    )
    {
        foreach (var (node, peerPosition) in _positionsAtLockLoss)
        {
            // WAL that the leader did not write is on an abandoned timeline and does not count.
            var hasMoreWal =
                !winnerPosition.Branch.Includes(peerPosition.Branch, peerPosition.End, winnerPosition.End)
                && reference.Branch.Includes(peerPosition.Branch, peerPosition.End, reference.End);
            if (hasMoreWal && IsRival(node, winner))
            {
                return (node, peerPosition.End);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns false if the node must not win regardless of its WAL position. That applies if the node is drained or
    /// tagged <c>nofailover</c>, if its promotion has just failed, if its data was reverted, or if <c>/sync</c> has
    /// quorum 0 and omits it.
    /// </summary>
    public bool IsEligible(SimNode node)
    {
        if ((bool?)node.LocalSettings.Tags?["nofailover"] == true)
        {
            return false;
        }

        var mayAbstain = cluster.World.Time.Now < _mayAbstainUntil.GetValueOrDefault(node);
        if (mayAbstain || cluster.Operations.State.IsDrained(new(node.Name)) || node.Server.Directory.IsReverted)
        {
            return false;
        }

        // A leader in failsafe mode contacts only the members in /failsafe, so no other member may take over.
        if (cluster.Config.IsFailsafe && cluster.IsOmittedFromFailsafeKey(node))
        {
            return false;
        }

        return ReadSyncKey() is not { Quorum: 0 } sync || sync.Leader == node.Name || sync.Standbys.Contains(node.Name);
    }

    /// <summary>
    /// Returns true if <paramref name="primary"/> was the last primary and every commit on it waited for
    /// <paramref name="standby"/>. The WAL that only this primary has then contains no acknowledged commit.
    /// </summary>
    public bool IsSynchronousSuccessor(SimNode standby, SimNode primary) =>
        primary == _lastPrimary
        && ReadSyncKey() is { Quorum: 0 } sync
        && sync.Leader == primary.Name
        && sync.Standbys.Contains(standby.Name);

    private SyncKeyValue? ReadSyncKey() =>
        cluster.Config.Synchronous.Mode != "off" && cluster.Etcd.Find(SimCluster.Prefix + "sync") is { } stored
            ? SyncKeyValue.Parse(stored.Value)
            : null;

    private static (WalBranch Branch, Lsn End)? GetPosition(SimNode node) =>
        node.Server.Directory is { Branch: { } branch, Flushed: var end } ? (branch, end) : null;

    /// <summary>Returns true if the node can report its WAL position and could become the leader.</summary>
    private bool CanRespond(SimNode node)
    {
        var server = node.Server;
        var isAgentReachable = node.IsAgentActive && node.Host.AcceptsRestRequests;
        var isServingStandby = server.Instance is { IsInRecovery: true, CanServeNewConnections: true };
        var canReportStatus = isServingStandby && !server.Faults.IsDiskHung && !server.Faults.DoesStatusQueryFail;
        return isAgentReachable && canReportStatus && cluster.Etcd.IsQuorumReachableFrom(node.Name);
    }

    private bool CanPoll(SimNode poller, SimNode peer) =>
        poller is { Host.IsFrozen: false, Agent.Process.IsFrozen: false }
        && cluster.World.Network.IsLinkHealthy(poller.Name, peer.Name)
        && cluster.World.Network.IsLinkHealthy(peer.Name, poller.Name);
}

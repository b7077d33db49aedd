using HaAgent.Core.Decisions;
using HaAgent.Runtime.Status;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks the invariant "takeover", which replaces S1 for a leader that was deposed before its lease ended: it may
/// still run as a primary, but its successor has every commit that it acknowledges.
/// </summary>
internal sealed class EarlyTakeoverChecker(SimCluster cluster, GroundTruth truth, InvariantJudge judge)
{
    public const string Counter = "early takeovers";

    /// <summary>For each node, the leader against which it last sent a request. The request may arrive late.</summary>
    private readonly Dictionary<string, string> _requests = [];
    private readonly Dictionary<SimNode, string> _successors = [];

    public void OnIterationCompleted(SimNode node, NodeStatus status)
    {
        if (status.Decision is Decision.TakeOverLock takeover)
        {
            _requests[node.Name] = takeover.Basis.LeaderName.Value;
        }
    }

    /// <summary>Called when an agent writes its name into a leader key that had another value, or none.</summary>
    public void OnLockAcquired(string previous, string holder)
    {
        if (_requests.Remove(holder, out var target) && target == previous && cluster.Find(previous) is { } deposed)
        {
            cluster.World.Count(Counter);
            _successors[deposed] = holder;
            truth.OnDeposed(deposed);
        }
    }

    public void OnCommitAcknowledged(CommitAck ack)
    {
        if (cluster.Find(ack.Server.Name) is not { } node || !truth.IsDeposed(node))
        {
            return;
        }

        cluster.World.Count("commit of a deposed leader");

        // An operator may have put the deposed node's name back in the leader key.
        var successor = cluster.LeaderNode == node ? cluster.Find(_successors[node]) : cluster.LeaderNode;
        var isLost = successor is { Server.IsWritable: true } && !successor.Server.Contains(ack);
        if (isLost || ack.StandbyConfirmations == 0)
        {
            var message = $"the deposed {node} acknowledged a commit that its successor may lack";
            judge.Report(new("takeover", Symptom.LostCommit, node, message) { Commit = ack });
        }
    }
}

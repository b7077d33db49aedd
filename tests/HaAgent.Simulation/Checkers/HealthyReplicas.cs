using HaAgent.Core.Model;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks part of invariant S7: a replica that is reported as streaming has no WAL that the leader lacks.
/// </summary>
internal sealed class HealthyReplicas(SimCluster cluster, Exceptions exceptions)
{
    /// <summary>
    /// The time that the leader needs to publish its state and the replica's agent needs to compare it.
    /// </summary>
    private TimeSpan TimeToFindOut =>
        TimeSpan.FromSeconds((2 * cluster.Plan.LoopWait) + cluster.Plan.RetryTimeout + 10);

    private readonly Dictionary<SimNode, TimeSpan> _wrongSince = [];

    /// <summary>Called before each round of client writes.</summary>
    public void Look()
    {
        if (
            cluster.LeaderNode is not { Server: { IsWritable: true, Directory: { Branch: { } of } there } } leader
            || exceptions.IsLockUnreliable
        )
        {
            _wrongSince.Clear();
            return;
        }

        foreach (var node in cluster.Nodes)
        {
            var directory = node.Server.Directory;
            if (
                !IsReportedAsStreaming(node, leader)
                || directory.Branch is not { } own
                || own.Number != of.Number
                || of.Includes(own, directory.Flushed, there.Flushed)
            )
            {
                _wrongSince.Remove(node);
                continue;
            }

            _wrongSince.TryAdd(node, cluster.World.Time.Now);
            if (cluster.World.Time.Now - _wrongSince[node] > TimeToFindOut)
            {
                cluster.Violations.Add(
                    "S7",
                    $"{node} is reported as healthy, but its timeline {own} diverged from {of} of {leader}"
                );
            }
        }
    }

    private bool IsReportedAsStreaming(SimNode node, SimNode leader)
    {
        var isStreaming =
            node != leader
            && node.Server.Directory.UpstreamUrl == leader.Server.ConnUrl
            && node.Server.Run is { IsInRecovery: true, Receiver.IsStreaming: true };
        var isReportedRunning =
            node.Agent is
            { Process.IsFrozen: false, Board.Latest: { State: PostgresState.Running, Postgres.IsRunning: true } };
        var isConnected =
            !node.Host.IsFrozen
            && cluster.Etcd.AnswersMajorityFrom(node.Name)
            && cluster.World.Network.ReachBoth(node.Name, leader.Name);
        return isStreaming && isReportedRunning && isConnected;
    }
}

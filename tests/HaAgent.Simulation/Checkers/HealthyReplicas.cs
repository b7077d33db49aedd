using HaAgent.Core.Model;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>S7: a replica that its agent shows as streaming holds no row that the leader lacks.</summary>
internal sealed class HealthyReplicas(SimCluster cluster, Exceptions exceptions)
{
    /// <summary>From the moment at which agents can compare: the leader has published itself, and a cycle is over.</summary>
    private TimeSpan TimeToFindOut =>
        TimeSpan.FromSeconds((2 * cluster.Plan.LoopWait) + cluster.Plan.RetryTimeout + 10);

    private readonly Dictionary<SimNode, TimeSpan> _wrongSince = [];

    /// <summary>Before each round of writes.</summary>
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
            var isShown =
                node != leader
                && directory.UpstreamUrl == leader.Server.ConnUrl
                && node.Server.Run is { IsInRecovery: true, Receiver.IsStreaming: true }
                && node.Agent
                    is {
                        Process.IsFrozen: false,
                        Board.Latest: { State: PostgresState.Running, Postgres.IsRunning: true }
                    }
                && !node.Host.IsFrozen
                && cluster.Etcd.AnswersMajorityFrom(node.Name)
                && cluster.World.Network.ReachBoth(node.Name, leader.Name);
            if (
                !isShown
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
                    $"{node} is shown as a healthy replica, and holds rows that {leader} never had ({own} beside {of})"
                );
            }
        }
    }
}

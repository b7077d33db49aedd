using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>In failsafe mode a primary whose members all answer does not stop because of the store.</summary>
internal sealed class AgreedPrimaries(SimCluster cluster, Exceptions exceptions)
{
    private readonly Dictionary<SimNode, TimeSpan> _troubledAt = [];
    private readonly Dictionary<SimNode, NodeState> _known = [];
    private string? _leader;

    /// <summary>An agent has learnt something.</summary>
    public void Happened(SimAgent agent, NodeEvent happened, NodeState after)
    {
        if (cluster.Find(agent.Process.Host.Name) is { } node)
        {
            _known[node] = after;
        }
    }

    /// <summary>Before each round of writes.</summary>
    public void Look()
    {
        var isDisturbed =
            !cluster.IsFailsafe
            || exceptions.IsLockUnreliable
            || cluster.Nodes.Any(node => !IsWell(node))
            || cluster.Leader is { } leader && leader != _leader;
        _leader = cluster.Leader ?? _leader;
        foreach (var node in cluster.Nodes)
        {
            if (
                isDisturbed
                || !CanAskAll(node)
                || !_known.TryGetValue(node, out var state)
                || state.Failsafe.Listed is null
                || state.ShutdownRequested
                || state.Operation is not null
                || !node.Server.IsWritable
            )
            {
                _troubledAt[node] = cluster.World.Time.Now;
            }
        }
    }

    /// <summary>The agent ends its primary.</summary>
    public void Fenced(SimNode node, ReasonId why)
    {
        if (why is not (ReasonId.AuthorityNearlyRanOut or ReasonId.AuthorityRanOut))
        {
            return;
        }

        var calm = cluster.World.Time.Now - _troubledAt.GetValueOrDefault(node, TimeSpan.Zero);
        if (
            calm > TimeSpan.FromSeconds(cluster.LongestTtl)
            && cluster.World.Time.Now - cluster.LastRequestAt > TimeSpan.FromSeconds(cluster.LongestTtl)
        )
        {
            cluster.Violations.Add(
                "availability",
                $"{node} was fenced ({why}) although every member could have agreed that it goes on"
            );
        }
    }

    private static bool IsWell(SimNode node) =>
        node
            is {
                IsDown: false,
                Host: { IsFrozen: false, HasOldCertificate: false },
                Agent.Process.IsFrozen: false,
                Server.Faults.DiskHangs: false,
                Guard.CannotStart: false
            };

    private bool CanAskAll(SimNode node) =>
        cluster.Nodes.All(other =>
            other == node
            || (
                cluster.World.Network.IsCalm(node.Name, other.Name)
                && cluster.World.Network.IsCalm(other.Name, node.Name)
            )
        );
}

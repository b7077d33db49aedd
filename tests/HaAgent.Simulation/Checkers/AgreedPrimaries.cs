using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Checks that in failsafe mode a DCS outage does not stop a primary that can reach all members.</summary>
internal sealed class AgreedPrimaries(SimCluster cluster, Exceptions exceptions)
{
    private readonly Dictionary<SimNode, TimeSpan> _troubledAt = [];
    private readonly Dictionary<SimNode, NodeState> _known = [];
    private string? _leader;

    public void Happened(SimAgent agent, NodeEvent happened, NodeState after)
    {
        if (cluster.Find(agent.Process.Host.Name) is { } node)
        {
            _known[node] = after;
        }
    }

    /// <summary>Called before each round of client writes.</summary>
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
            if (isDisturbed || !CanAskAll(node) || !IsSteadyFailsafePrimary(node))
            {
                _troubledAt[node] = cluster.World.Time.Now;
            }
        }
    }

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
                $"{node} was fenced ({why}) although every member could have given a failsafe promise"
            );
        }
    }

    private bool IsSteadyFailsafePrimary(SimNode node) =>
        _known.TryGetValue(node, out var state)
        && state is { Failsafe.Listed: not null, ShutdownRequested: false, Operation: null }
        && node.Server.IsWritable;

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

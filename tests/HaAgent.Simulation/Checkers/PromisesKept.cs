using System.Globalization;
using System.Text.Json;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// A primary goes on without the store only for as long as every member in <c>/failsafe</c> has promised on its disk to lead nowhere. Where one has not,
/// it takes a second mishap to have two writers: this looks before it.
/// </summary>
internal sealed class PromisesKept(SimCluster cluster, Exceptions exceptions)
{
    /// <summary>Both clocks may be a thousandth wrong, over the longest lease of a history.</summary>
    private static readonly TimeSpan Drift = TimeSpan.FromSeconds(0.1);

    private readonly Dictionary<SimHost, TimeSpan> _agreedUntil = [];

    /// <summary>Everybody has promised to lead nowhere meanwhile.</summary>
    public bool IsAgreed(SimNode node) => _agreedUntil.GetValueOrDefault(node.Host) > cluster.World.Time.Now;

    /// <summary>An agent has learnt something.</summary>
    public void Happened(SimAgent agent, NodeEvent happened, NodeState after)
    {
        if (
            happened is not ConsentHeard { PromisedFor: not null }
            || after.Leadership.Authority is not NodeAuthority.Consent { Until: var until }
            || exceptions.IsLockUnreliable
        )
        {
            return;
        }

        cluster.World.Count("members agreed to a primary");
        var host = agent.Process.Host;
        var counted = host.ToRun(until - new Instant(host.Boottime));
        _agreedUntil[host] = cluster.World.Time.Now + counted;
        foreach (var node in cluster.Nodes.Where(node => node.Host != host && IsListed(node)))
        {
            if (node.Promises.HoldsFor + Drift < counted)
            {
                cluster.Violations.Add(
                    "failsafe",
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{host} goes on for {counted.TotalSeconds:0.000} s by the members' word, and {node} has promised it for {Math.Max(0, node.Promises.HoldsFor.TotalSeconds):0.000} s"
                    )
                );
            }
        }
    }

    private bool IsListed(SimNode node)
    {
        if (cluster.Etcd.Find(SimCluster.Prefix + "failsafe") is not { } stored)
        {
            return false;
        }

        using var list = JsonDocument.Parse(stored.Value);
        return list.RootElement.TryGetProperty(node.Name, out _);
    }
}

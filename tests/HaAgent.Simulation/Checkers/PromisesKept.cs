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
/// Checks that a primary runs without the DCS only while every member in <c>/failsafe</c> has a failsafe promise on
/// disk. A missing promise leads to two primaries only together with a second fault, so this check finds it earlier
/// than S1 does.
/// </summary>
internal sealed class PromisesKept(SimCluster cluster, Exceptions exceptions)
{
    /// <summary>Each clock may drift by 0.1% over the longest lease.</summary>
    private static readonly TimeSpan Drift = TimeSpan.FromSeconds(0.1);

    private readonly Dictionary<SimHost, TimeSpan> _agreedUntil = [];

    /// <summary>Returns true while the node may accept writes because of the other members' promises.</summary>
    public bool IsAgreed(SimNode node) => _agreedUntil.GetValueOrDefault(node.Host) > cluster.World.Time.Now;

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

        cluster.World.Count("failsafe promises received");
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
                        $"{host} stays primary in failsafe mode for {counted.TotalSeconds:0.000} s, but the promise "
                            + $"of {node} lasts only {Math.Max(0, node.Promises.HoldsFor.TotalSeconds):0.000} s"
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

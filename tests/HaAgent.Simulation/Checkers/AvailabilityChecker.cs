using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Checks that no primary is fenced, stopped or demoted in the absence of faults.</summary>
internal sealed class AvailabilityChecker(SimCluster cluster)
{
    private readonly Dictionary<SimNode, TimeSpan> _lastStalledAt = [];
    private bool _areStopsForbidden;

    /// <summary>How long after a fault has ended it can still have an effect, such as a lease expiry.</summary>
    private TimeSpan FaultEffectDelay => TimeSpan.FromSeconds(cluster.Timing.Ttl + 45);

    /// <summary>The time after which any stop of a primary is a violation.</summary>
    public TimeSpan StableFrom =>
        (LastFaultAt > cluster.LastRequestAt ? LastFaultAt : cluster.LastRequestAt) + FaultEffectDelay;

    /// <summary>The last time at which a fault was active. The bootstrap counts as a fault.</summary>
    public TimeSpan LastFaultAt { get; set; }

    public long CheckCount { get; private set; }

    /// <summary>Makes every later stop of a primary a violation, even during a fault.</summary>
    public void ForbidStops() => _areStopsForbidden = true;

    /// <summary>Called before each round of client writes.</summary>
    public void Sample()
    {
        foreach (var node in cluster.Nodes)
        {
            if (
                node.Agent is null or { Process.IsFrozen: true }
                || node.Server.Faults.IsDiskHung
                || node.Server.Instance is { Postmaster.IsFrozen: true } or { Backends.IsFrozen: true }
            )
            {
                _lastStalledAt[node] = cluster.World.Time.Now;
            }
        }
    }

    /// <summary>Reports a violation unless the node's agent or server was recently stalled.</summary>
    public void OnGuardFired(SimNode node)
    {
        var stalledAt = _lastStalledAt.GetValueOrDefault(node, TimeSpan.MinValue / 2);
        if (cluster.World.Time.Now - stalledAt > TimeSpan.FromSeconds(cluster.Timing.Ttl + 5))
        {
            cluster.Violations.Add("availability", $"the guard of {node} fired although its agent was healthy");
        }
    }

    /// <summary>Reports a violation if no recent fault or operator request explains the stop.</summary>
    /// <param name="description">The shutdown mode and its originator, for the violation message.</param>
    public void OnPrimaryStopped(SimNode node, string description)
    {
        CheckCount++;
        if (_areStopsForbidden || cluster.World.Time.Now > StableFrom)
        {
            cluster.Violations.Add("availability", $"the primary {node} was stopped ({description}) without a fault");
        }
    }
}

using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Checks that no primary is fenced, stopped or demoted in the absence of faults.</summary>
internal sealed class NeedlessStops(SimCluster cluster)
{
    private readonly Dictionary<SimNode, TimeSpan> _heldUpAt = [];
    private bool _forbidsStops;

    /// <summary>How long after its end a fault can still have an effect, such as a lease expiry.</summary>
    private TimeSpan Aftermath => TimeSpan.FromSeconds(cluster.Times.Ttl + 45);

    /// <summary>The time after which any stop of a primary is a violation.</summary>
    public TimeSpan CalmFrom => (LastFaultAt > cluster.LastRequestAt ? LastFaultAt : cluster.LastRequestAt) + Aftermath;

    /// <summary>The last time at which a fault was active. The bootstrap counts as a fault.</summary>
    public TimeSpan LastFaultAt { get; set; }

    public long Checked { get; private set; }

    /// <summary>Makes every later stop of a primary a violation, even during a fault.</summary>
    public void ForbidStops() => _forbidsStops = true;

    /// <summary>Called before each round of client writes.</summary>
    public void Look()
    {
        foreach (var node in cluster.Nodes)
        {
            if (
                node.Agent is null or { Process.IsFrozen: true }
                || node.Server.Faults.DiskHangs
                || node.Server.Run is { Postmaster.IsFrozen: true } or { Backends.IsFrozen: true }
            )
            {
                _heldUpAt[node] = cluster.World.Time.Now;
            }
        }
    }

    /// <summary>The lease guard may fire only if the agent or its server was recently stalled.</summary>
    public void Fired(SimNode node)
    {
        var heldUp = _heldUpAt.GetValueOrDefault(node, TimeSpan.MinValue / 2);
        if (cluster.World.Time.Now - heldUp > TimeSpan.FromSeconds(cluster.Times.Ttl + 5))
        {
            cluster.Violations.Add("availability", $"the guard of {node} fired although its agent was healthy");
        }
    }

    /// <param name="how">The shutdown mode and its originator, for the violation message.</param>
    public void Stopped(SimNode node, string how)
    {
        Checked++;
        if (_forbidsStops || cluster.World.Time.Now > CalmFrom)
        {
            cluster.Violations.Add("availability", $"the primary {node} was stopped ({how}) without a fault");
        }
    }
}

using HaAgent.Core.Node;
using HaAgent.Model.Values;
using HaAgent.Runtime.Ports;

namespace HaAgent.Simulation.Agents;

/// <summary>Controls the connection poolers of a cluster.</summary>
internal sealed class SimPoolerBehavior
{
    /// <summary>Whether a long transaction blocks every pause. If false, the cluster has no poolers.</summary>
    public bool HasLongTransaction { get; set; }
}

/// <summary>The connection poolers as the HA loop sees them. Their clients are not simulated.</summary>
internal sealed class SimPoolers(SimPoolerBehavior behavior, TimeProvider clock) : IConnectionPoolers
{
    private static readonly TimeSpan PauseTimeout = TimeSpan.FromSeconds(10);

    public event Action? Changed
    {
        add { }
        remove { }
    }

    public PoolerReading? Latest => null;

    public bool CanPause => behavior.HasLongTransaction;

    public async Task<ErrorMessage?> PauseAsync(bool isAgentExiting, CancellationToken cancellationToken)
    {
        await Task.Delay(PauseTimeout, clock, cancellationToken);
        return isAgentExiting ? null : "a transaction is still open";
    }
}

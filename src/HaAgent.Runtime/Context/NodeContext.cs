using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Threading;

namespace HaAgent.Runtime.Context;

/// <summary>
/// The mutable state that the parts of the HA loop share. It must be accessed only on the loop thread.
/// </summary>
internal sealed class NodeContext(NodeIdentity identity, WakeUp wake)
{
    public NodeIdentity Identity { get; } = identity;

    public NodeState State { get; private set; } = new();

    /// <summary>The exit code of the process. Setting it ends the HA loop.</summary>
    public int? ExitCode { get; set; }

    /// <summary>The exit code to use when the shutdown sequence in progress has finished.</summary>
    public int PendingExitCode { get; set; }

    /// <summary>Raised after each event, with the resulting state.</summary>
    public event Action<NodeEvent, NodeState>? EventApplied;

    /// <summary>
    /// Applies an event without waking the loop. Use this method if the loop is already running or will be woken
    /// separately.
    /// </summary>
    public void Apply(NodeEvent nodeEvent)
    {
        State = State.Apply(nodeEvent);
        EventApplied?.Invoke(nodeEvent, State);
    }

    /// <summary>
    /// Applies an event that occurs between iterations, such as a completed request, and wakes the loop.
    /// </summary>
    public void ApplyAndWake(NodeEvent nodeEvent)
    {
        Apply(nodeEvent);
        wake.Set();
    }

    /// <summary>Wakes the loop without an event.</summary>
    public void Wake() => wake.Set();
}

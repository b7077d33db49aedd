using HaAgent.Runtime.Fencing;
using HaAgent.Runtime.Threading;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Context;

/// <summary>The services shared by all components that run on the loop thread.</summary>
/// <param name="Node">Holds the node's state and applies events to it.</param>
/// <param name="Background">Tracks the tasks that the loop does not await.</param>
/// <param name="Clock">The monotonic clock.</param>
internal sealed record LoopServices(NodeContext Node, BackgroundTasks Background, TimeProvider Clock, ILogger Logger)
{
    public FaultBarrier Faults => Background.Faults;

    public KillMeter Kills { get; } = new();
}

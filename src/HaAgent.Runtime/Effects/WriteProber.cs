using HaAgent.Core.Node;
using HaAgent.Core.State.Server;
using HaAgent.Core.State.WriteFaults;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Threading;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Runs the write probe at intervals and reports its results as events. The HA loop never waits for the probe.
/// </summary>
/// <param name="getView">Returns the view of the HA loop's last iteration, or null before the first one.</param>
/// <param name="alarmClock">The clock for the intervals. Its timers do not use the thread pool.</param>
internal sealed partial class WriteProber(
    IServerProbe postgres,
    Func<NodeView?> getView,
    TimeProvider alarmClock,
    LoopServices loop
)
{
    private const string Activity = "the write probe";

    // How often a healthy server is probed within one unwritable_timeout.
    private const int LeaderProbesPerTimeout = 10;
    private const int ReplicaProbesPerTimeout = 4;

    /// <summary>The longest interval on the leader, which bounds the delay before a fault is reported.</summary>
    private static readonly TimeSpan MaxLeaderInterval = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan MaxReplicaInterval = TimeSpan.FromSeconds(10);

    private readonly WakeUp _wake = new();
    private TimeSpan _plannedInterval;
    private WriteFault _loggedFault;

    private Instant Now => Instant.Now(loop.Clock);

    /// <summary>Probes until the agent exits.</summary>
    public async Task RunAsync()
    {
        var lastRoundAt = Now;
        while (loop.Node.ExitCode is null)
        {
            var delay = WriteHealth.RoundTime;
            if (getView() is { } view)
            {
                if (Now >= lastRoundAt + GetInterval(view))
                {
                    lastRoundAt = Now;
                    await ProbeAsync(view);
                }

                _plannedInterval = GetInterval(getView() ?? view);
                delay = lastRoundAt + _plannedInterval - Now;
            }

            // Round up, because a timer has a resolution of one millisecond.
            delay = TimeSpan.FromMilliseconds(Math.Max(1, Math.Ceiling(delay.TotalMilliseconds)));
            await _wake.SleepAsync(alarmClock, Now + delay);
        }
    }

    /// <summary>Shortens the wait for the next round if necessary, as when this node has become the leader.</summary>
    public void OnCycleCompleted()
    {
        if (getView() is { } view && GetInterval(view) < _plannedInterval)
        {
            _wake.Set();
        }
    }

    private TimeSpan GetInterval(NodeView view)
    {
        var isLeader = view.HasValidAuthority();

        // Health checks fail while the leader's server rejects connections, so notice the end of that state quickly.
        if (loop.Node.State.WriteHealth.FailingFor > TimeSpan.Zero || (isLeader && view.IsStartingUp()))
        {
            return WriteHealth.RoundTime;
        }

        var timeout = view.Settings.UnwritableTimeout;
        var interval = timeout / (isLeader ? LeaderProbesPerTimeout : ReplicaProbesPerTimeout);
        var maximum = isLeader ? MaxLeaderInterval : MaxReplicaInterval;
        return TimeSpan.FromTicks(Math.Clamp(interval.Ticks, WriteHealth.RoundTime.Ticks, maximum.Ticks));
    }

    private async Task ProbeAsync(NodeView view)
    {
        // Leave the disk of a stopped replica alone, so that an operator can unmount it.
        var before = loop.Node.State.WriteHealth;
        var isNeeded = view.IsRunning() || view.HasLease() || before.HasFault;
        WriteProbeResult result = default;
        if (isNeeded && view.State.Procedure is not { CreatesCluster: true })
        {
            result = await loop.Faults.EvaluateAsync(
                Activity,
                () => postgres.ProbeWritesAsync(Now + WriteHealth.RoundTime),
                fallback: default
            );
        }

        if (result.Server == WriteFault.ShuttingDown && IsStoppedByAgent(getView() ?? view))
        {
            result = result with { Server = WriteFault.None };
        }

        if (result == default && before.FailingFor == TimeSpan.Zero && _loggedFault == WriteFault.None)
        {
            return;
        }

        loop.Node.ApplyAndWake(new WritesProbed(result));
        LogChange(loop.Node.State.WriteHealth.Fault);
    }

    private static bool IsStoppedByAgent(NodeView view) =>
        view.Job is { Spec.StopsServer: true } || view.State.Server.IsBeingFenced || view.IsExitingForHandover();

    private void LogChange(WriteFault fault)
    {
        if (fault == _loggedFault)
        {
            return;
        }

        _loggedFault = fault;
        if (fault == WriteFault.None)
        {
            FaultEnded(loop.Logger);
        }
        else
        {
            FaultBegan(loop.Logger, loop.Node.State.WriteHealth.Description);
        }
    }

    [LoggerMessage(EventId = 2701, Level = LogLevel.Error, Message = "The write probe fails: {Fault}")]
    private static partial void FaultBegan(ILogger logger, string fault);

    [LoggerMessage(EventId = 2702, Level = LogLevel.Information, Message = "The write probe no longer fails")]
    private static partial void FaultEnded(ILogger logger);
}

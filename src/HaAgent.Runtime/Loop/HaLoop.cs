using HaAgent.Core.Node;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Threading;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// The HA loop of one node. It runs a cycle at every tick (once per <c>loop_wait</c>), after every wake-up, and at each
/// deadline of the node's write authority (its time-limited permission to accept writes).
/// </summary>
public sealed class HaLoop : IDisposable
{
    /// <summary>The timeout of the first probe at startup.</summary>
    private static readonly TimeSpan FirstProbeTimeout = TimeSpan.FromSeconds(3);

    private readonly HaLoopDependencies _dependencies;
    private readonly LoopComponents _components;
    private readonly NodeContext _node;
    private readonly FaultBarrier _faults;
    private readonly Cycle _cycle;
    private readonly CycleScheduler _scheduler;
    private readonly ILogger _logger;
    private bool _shutdownRequested;
    private bool _isNameTaken;

    public HaLoop(HaLoopDependencies dependencies)
    {
        _dependencies = dependencies;
        _components = new LoopComponents(dependencies);
        _node = _components.Services.Node;
        _faults = _components.Services.Faults;
        _logger = _components.Services.Logger;
        _cycle = _components.Cycle;
        _scheduler = _components.Scheduler;
    }

    /// <summary>
    /// Raised on the loop thread after each cycle, to show that the loop is not stuck. Handlers must return quickly.
    /// </summary>
    public event Action? CycleCompleted;

    /// <summary>Raised on the loop thread for each event, together with the resulting state.</summary>
    public event Action<NodeEvent, NodeState>? EventApplied
    {
        add => _node.EventApplied += value;
        remove => _node.EventApplied -= value;
    }

    private Instant Now => Instant.Now(_dependencies.Clock);

    /// <summary>Starts the shutdown sequence, after which <see cref="RunAsync"/> returns. Thread-safe.</summary>
    public void RequestShutdown()
    {
        Volatile.Write(ref _shutdownRequested, true);
        _node.Wake();
    }

    /// <summary>
    /// Makes the agent exit without stopping PostgreSQL, because another agent uses this node's name. Thread-safe.
    /// </summary>
    public void ExitOnDuplicateName()
    {
        Volatile.Write(ref _isNameTaken, true);
        _node.Wake();
    }

    /// <summary>Wakes the loop after a change that raises no other event. Thread-safe.</summary>
    public void Wake() => _node.Wake();

    /// <summary>Runs the loop until the agent exits. Must be called on the event loop.</summary>
    /// <returns>The exit code of the process.</returns>
    public async Task<int> RunAsync()
    {
        try
        {
            await AdoptServerAsync();
            _components.Services.Background.Track(_components.WriteProber.RunAsync());
            while (_node.ExitCode is null)
            {
                await RunCycleAsync();
            }
        }
        catch (Exception exception)
        {
            // The fault barrier catches exceptions everywhere except in lease handling and fencing. So this exception
            // comes from the lease or fencing code, and the server must stop accepting writes.
            LoopLog.FatalError(_logger, exception);
            await FenceBeforeExitAsync();
            throw;
        }

        await Task.WhenAll(
            _faults.RunAsync("the member record", _cycle.WriteFinalStatusAsync),
            _components.Housekeepers.NodeRecord.FlushAsync()
        );
        return _node.ExitCode.Value;
    }

    public void Dispose() => _components.Handlers.Jobs.Dispose();

    /// <summary>
    /// Takes over from the previous agent process. If the server is still running and may be writable, the lease guard
    /// deadline that the previous process set still applies.
    /// </summary>
    private async Task AdoptServerAsync()
    {
        // Limit the probe to half of the time until the inherited deadline, to leave time for renewing the lease.
        var inheritedDeadline = _dependencies.Guard.InheritedDeadline;
        var remaining = inheritedDeadline - Now;
        var timeout = remaining is { } left && left < FirstProbeTimeout * 2 ? left / 2 : FirstProbeTimeout;
        await _dependencies.Postgres.ProbeAsync(Now + timeout, CancellationToken.None);
        _components.Handlers.Failsafe.LoadPromise();
        _components.Housekeepers.NodeRecord.Load();
        _node.Apply(new NewerFilesFound(_dependencies.NewerFiles));
        if (_dependencies.WaitsForPeerAfterBoot)
        {
            _node.Apply(new BootWaitStarted());
        }

        var view = _cycle.BuildView();
        _node.Apply(new ServerAdopted(view, inheritedDeadline));
        if (_node.State.Leadership.Authority is WriteAuthority.Provisional provisional)
        {
            LoopLog.Adopted(
                _logger,
                view.Postgres.InRecovery == false ? "primary" : "possibly primary",
                (provisional.Deadline - view.At).TotalSeconds,
                inheritedDeadline is not null
            );
        }

        _scheduler.MakeTickDue();
    }

    private async Task RunCycleAsync()
    {
        _components.Services.Background.ThrowIfFaulted();
        var now = Now;
        var isTick = _scheduler.TryBeginTick(now);
        _node.Apply(
            new LoopWoken(now, Volatile.Read(ref _shutdownRequested), Volatile.Read(ref _isNameTaken))
            {
                IsRoutine = !isTick && now >= _scheduler.PlannedWakeUp,
            }
        );
        CheckMargins(now);
        var until = _cycle.Run(isTick, _scheduler.NextTick);
        _components.GuardUpdater.Update(_cycle.LastView);
        _components.WriteProber.OnCycleCompleted();
        _scheduler.ApplyLoweredLoopWait();
        _components.Meter.RecordCycle(Now - now);
        _components.Margins.RecordStall(now, Now);
        if (_node.ExitCode is not null)
        {
            return;
        }

        _faults.Run("the status for the service manager", () => CycleCompleted?.Invoke());
        await WaitForNextCycleAsync(until);
    }

    private void CheckMargins(Instant wokenAt)
    {
        if (_cycle.LastView is not { } lastView || _scheduler.PlannedWakeUp is not { } planned)
        {
            return;
        }

        var margins = _components.Margins;
        margins.RecordStall(planned, wokenAt);
        _faults.Run("the check of the timing margins", () => margins.Check(lastView with { At = wokenAt }));
    }

    /// <summary>Waits until a cycle is due. Meanwhile, a synchronous primary polls its standbys.</summary>
    /// <param name="until">The end of the wait that the last cycle decided on; null if it set none.</param>
    private async Task WaitForNextCycleAsync(Instant? until)
    {
        await _scheduler.BackOffIfBusyAsync();
        var next = _scheduler.GetNextDeadline(until);
        next = Instant.Min(next, _scheduler.PollForChanges());

        var standbys = _components.StandbyPoller;
        if (standbys.GetInterval() is { } interval)
        {
            var isCycleDue = await standbys.PollAsync(interval, until: Instant.Min(next, _scheduler.NextProbe));
            if (isCycleDue)
            {
                return;
            }

            next = Instant.Min(next, standbys.QueriedAt + interval);
        }

        await _scheduler.SleepUntilCycleAsync(next);
    }

    private async Task FenceBeforeExitAsync()
    {
        // The last view is not enough, because a server may have started since the last cycle.
        var view = _cycle.BuildView();
        var isBecomingWritable = view.Job?.Spec is JobSpec.StartPrimary or JobSpec.Promote;
        if ((view.MayBeWritable() || isBecomingWritable) && !view.IsPaused())
        {
            await _components.FenceEscalation.RunAsync(Now, CancellationToken.None);
        }
    }
}

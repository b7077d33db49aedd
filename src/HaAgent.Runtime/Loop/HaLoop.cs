using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.Rules.Fencing;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.EarlyTakeover;
using HaAgent.Runtime.Effects;
using HaAgent.Runtime.Fencing;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Slots;
using HaAgent.Runtime.Status;
using HaAgent.Runtime.Sync;
using HaAgent.Runtime.Threading;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// The HA loop of one node. It runs a cycle at every tick (once per <c>loop_wait</c>), after every wake-up, and at each
/// deadline of the node's write authority (its time-limited permission to accept writes).
/// </summary>
public sealed class HaLoop : IDisposable
{
    /// <summary>
    /// A probe of the local server starts this long before each tick, so that the tick has a fresh reading.
    /// </summary>
    private static readonly TimeSpan ProbeLeadTime = TimeSpan.FromMilliseconds(200);

    /// <summary>The shortest sleep, unless the loop is woken.</summary>
    private static readonly TimeSpan MinimumSleep = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// The delay after a cycle that reached the iteration limit. Such a cycle wakes the loop again. Without a delay,
    /// the loop would spin and leave no time to process timers and responses.
    /// </summary>
    private static readonly TimeSpan IterationLimitBackoff = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How often to probe a replica whose upstream server has changed. Polling is needed because PostgreSQL sends no
    /// notification when the replica starts to stream.
    /// </summary>
    private static readonly TimeSpan UpstreamChangeProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How often to look for a server that the operator may start during a pause. A primary fails its health checks
    /// until the agent has found it and acquired the lock.
    /// </summary>
    private static readonly TimeSpan ManualStartProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>The interval of the queries while commits wait for a standby that does not advance.</summary>
    private static readonly TimeSpan StallProbeInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The timeout of the first probe at startup.</summary>
    private static readonly TimeSpan FirstProbeTimeout = TimeSpan.FromSeconds(3);

    private readonly HaLoopDependencies _dependencies;
    private readonly WakeUp _wake = new();
    private readonly NodeContext _node;
    private readonly FaultBarrier _faults;
    private readonly BackgroundTasks _background;
    private readonly JobRunner _jobs;
    private readonly FenceEscalation _fenceEscalation;
    private readonly Cycle _cycle;
    private readonly FailsafeEffects _failsafe;
    private readonly NodeRecordSaver _nodeRecord;
    private readonly WriteProber _writeProber;
    private readonly LoopMeter _meter;
    private readonly TimingMarginMonitor _margins;
    private readonly ILogger _logger;
    private Instant _nextTick;
    private Instant _standbysQueriedAt;
    private Instant? _plannedWakeUp;
    private LeaseGuardCommand? _lastGuardCommand;
    private bool _shutdownRequested;
    private bool _isNameTaken;

    public HaLoop(HaLoopDependencies dependencies)
    {
        _dependencies = dependencies;
        _meter = new LoopMeter(dependencies.Events);
        _logger = dependencies.Loggers.CreateLogger("HaAgent.Loop");
        _node = new NodeContext(dependencies.Identity, _wake);
        _faults = new FaultBarrier(dependencies.Clock, _logger);
        _background = new BackgroundTasks(_wake, _faults);
        var loop = new LoopServices(_node, _background, dependencies.Clock, _logger);
        var renewalMeter = new RenewalMeter(_logger);
        var handlers = CreateEffectHandlers(loop, renewalMeter);
        var housekeepers = CreateHousekeepers(loop);
        _margins = new TimingMarginMonitor(loop, _meter);
        _jobs = handlers.Jobs;
        _failsafe = handlers.Failsafe;
        _nodeRecord = housekeepers.NodeRecord;
        _fenceEscalation = new FenceEscalation(
            dependencies.Postgres,
            dependencies.Guard,
            dependencies.AlarmClock,
            _logger
        )
        {
            Kills = loop.Kills,
        };
        var executor = new DecisionExecutor(handlers, _fenceEscalation, dependencies.Settings, loop);
        var publisher = new StatusPublisher(
            dependencies.StatusCache,
            dependencies.Identity,
            renewalMeter,
            _meter,
            _faults,
            dependencies.Clock
        );
        _cycle = new Cycle(dependencies, handlers, executor, housekeepers, publisher, loop);
        _writeProber = new WriteProber(dependencies.Postgres, () => _cycle.LastView, dependencies.AlarmClock, loop);

        _jobs.Changed += _wake.Set;
        _jobs.AboutToBecomeWritable += job => _node.Apply(new AboutToBecomeWritable(job));
        _jobs.Ended += OnJobEnded;
        _jobs.Ended += (job, result, _) =>
            _faults.Run("the response to a request", () => handlers.Requests.OnJobEnded(job, result));
        _node.EventApplied += ExtendGuardDeadline;
        _node.EventApplied += (nodeEvent, _) => _margins.OnEventApplied(nodeEvent);
        dependencies.Dcs.Changed += _ => _wake.Set();
        dependencies.Postgres.Changed += _wake.Set;
        dependencies.Requests.Enqueued += _wake.Set;
        dependencies.Guard.Changed += _wake.Set;
        dependencies.Poolers?.Changed += _wake.Set;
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

    /// <summary>Starts the shutdown sequence, after which <see cref="RunAsync"/> returns. Thread-safe.</summary>
    public void RequestShutdown()
    {
        Volatile.Write(ref _shutdownRequested, true);
        _wake.Set();
    }

    /// <summary>
    /// Makes the agent exit without stopping PostgreSQL, because another agent uses this node's name. Thread-safe.
    /// </summary>
    public void ExitOnDuplicateName()
    {
        Volatile.Write(ref _isNameTaken, true);
        _wake.Set();
    }

    /// <summary>Wakes the loop after a change that raises no other event. Thread-safe.</summary>
    public void Wake() => _wake.Set();

    /// <summary>Runs the loop until the agent exits. Must be called on the event loop.</summary>
    /// <returns>The exit code of the process.</returns>
    public async Task<int> RunAsync()
    {
        try
        {
            await AdoptServerAsync();
            _background.Track(_writeProber.RunAsync());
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
            _nodeRecord.FlushAsync()
        );
        return _node.ExitCode.Value;
    }

    public void Dispose() => _jobs.Dispose();

    private EffectHandlers CreateEffectHandlers(LoopServices loop, RenewalMeter renewalMeter)
    {
        var jobs = new JobRunner(
            _dependencies.Postgres,
            _dependencies.Peers,
            _dependencies.Scripts,
            _dependencies.Settings,
            _dependencies.Guard,
            loop
        )
        {
            GetGuardCommand = GetGuardCommandForPrimary,
            Poolers = _dependencies.Poolers,
        };
        var failsafe = new FailsafeEffects(
            _dependencies.Peers,
            _dependencies.PromiseFile,
            _node,
            _background,
            _dependencies.Clock,
            _logger
        );
        var history = new HistoryPublisher(_dependencies.Dcs, _dependencies.Postgres);
        return new EffectHandlers(
            new DcsEffects(
                _dependencies.Dcs,
                history,
                renewalMeter,
                () => GetGuardCommandForPrimary().ApplyTo(_dependencies.Guard),
                loop
            )
            {
                FloatingIp = _dependencies.FloatingIp,
            },
            new RequestEffects(_dependencies.Dcs, _dependencies.Settings, _dependencies.Requests, failsafe, jobs, loop),
            failsafe,
            jobs,
            new PeerPoller(_dependencies.Peers, _dependencies.Postgres, loop)
        );
    }

    private Housekeepers CreateHousekeepers(LoopServices loop)
    {
        var callbacks = new CallbackDispatcher(_dependencies.Scripts, _dependencies.Settings, _node);
        return new Housekeepers(
            callbacks,
            new HousekeepingRunner(_dependencies.Dcs, _dependencies.Postgres, _dependencies.Peers, callbacks, loop),
            new SyncReplicationManager(_dependencies.Dcs, _dependencies.Postgres, loop),
            new LogicalSlotManager(_dependencies.Postgres, new RecreatedSlotReporter(_dependencies.Dcs, _logger), loop),
            new NodeRecordSaver(_dependencies.NodeRecordFile, loop),
            new PromotionMonitor(_dependencies.Postgres, loop),
            new HostMonitor(
                _dependencies.Dcs,
                _dependencies.Peers,
                _dependencies.Postgres,
                _dependencies.AlarmClock,
                loop
            )
        );
    }

    /// <summary>
    /// Takes over from the previous agent process. If the server is still running and may be writable, the lease guard
    /// deadline that the previous process set still applies.
    /// </summary>
    private async Task AdoptServerAsync()
    {
        // Limit the probe to half of the time until the inherited deadline, to leave time for renewing the lease.
        var inheritedDeadline = _dependencies.Guard.InheritedDeadline;
        var remaining = inheritedDeadline - Now;
        await _dependencies.Postgres.ProbeAsync(
            Now + (remaining < FirstProbeTimeout * 2 ? remaining.Value / 2 : FirstProbeTimeout),
            CancellationToken.None
        );
        _failsafe.LoadPromise();
        _nodeRecord.Load();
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

        _nextTick = Now;
    }

    private async Task RunCycleAsync()
    {
        _background.ThrowIfFaulted();
        var now = Now;
        var isTick = now >= _nextTick;
        if (isTick)
        {
            ScheduleNextTick(now);
        }

        _node.Apply(
            new LoopWoken(now, Volatile.Read(ref _shutdownRequested), Volatile.Read(ref _isNameTaken))
            {
                IsRoutine = !isTick && now >= _plannedWakeUp,
            }
        );
        CheckMargins(now);
        var until = _cycle.Run(isTick, _nextTick);
        UpdateGuard();
        ApplyLoweredLoopWait();
        _meter.RecordCycle(Now - now);
        _margins.RecordStall(now, Now);
        if (_node.ExitCode is not null)
        {
            return;
        }

        _faults.Run("the status for the service manager", () => CycleCompleted?.Invoke());
        await SleepAsync(until);
    }

    private void CheckMargins(Instant wokenAt)
    {
        if (_cycle.LastView is { } lastView && _plannedWakeUp is { } planned)
        {
            _margins.RecordStall(planned, wokenAt);
            _faults.Run("the check of the timing margins", () => _margins.Check(lastView with { At = wokenAt }));
        }
    }

    private async Task SleepAsync(Instant? until)
    {
        if (_cycle.HasHitIterationLimit)
        {
            await new WakeUp().SleepAsync(_dependencies.AlarmClock, Now + IterationLimitBackoff);
        }

        var next = until is { } early ? Instant.Min(early, _nextTick) : _nextTick;
        var restartAt = _faults.Evaluate("the time of the scheduled restart", GetScheduledRestartTime, Instant.Never);
        next = Instant.Min(next, Instant.Min(GetNextAuthorityDeadline(), restartAt));
        next = Instant.Min(next, GetSessionRenewalTime());

        if (_node.State.Server.UpstreamChangedAt is { } since && Now < since + LoopWait)
        {
            _dependencies.Postgres.RequestProbe();
            next = Instant.Min(next, Now + UpstreamChangeProbeInterval);
        }

        if (_cycle.LastView is { } view && view.IsPaused() && !view.IsRunning())
        {
            _dependencies.Postgres.RequestQuery();
            next = Instant.Min(next, Now + ManualStartProbeInterval);
        }

        if (_cycle.LastView?.Requests.Any(request => !request.IsAdmitted) == true)
        {
            next = Instant.Min(next, Now + Candidates.RecheckInterval);
        }

        var probeAt = _nextTick - ProbeLeadTime;
        if (_faults.Evaluate("the next probe of the standbys", GetStandbyProbeDelay, fallback: null) is { } delay)
        {
            if (await WatchStandbysAsync(delay, Instant.Min(next, probeAt)))
            {
                return;
            }

            next = Instant.Min(next, _standbysQueriedAt + delay);
        }

        // This cycle has already handled everything that was due. Do not spin on a deadline that has passed.
        next = Instant.Max(next, Now + MinimumSleep);
        _plannedWakeUp = next;
        if (Now < probeAt && probeAt < next)
        {
            if (await _wake.SleepAsync(_dependencies.AlarmClock, probeAt))
            {
                return;
            }

            _dependencies.Postgres.RequestProbe();
        }

        await _wake.SleepAsync(_dependencies.AlarmClock, next);
    }

    /// <summary>
    /// Probes the primary of a synchronous cluster. While the cluster is at rest, repeats the query without a cycle,
    /// but does not sleep beyond <paramref name="until"/>.
    /// </summary>
    /// <returns>True if a cycle is due now.</returns>
    private async Task<bool> WatchStandbysAsync(TimeSpan interval, Instant until)
    {
        if (_cycle.LastView is not { } view || view.Sql() is not { } before || !IsAtRest())
        {
            _standbysQueriedAt = Now;
            _dependencies.Postgres.RequestProbe();
            return await WatchWaitingCommitsAsync(Instant.Min(Now + interval, until));
        }

        do
        {
            _standbysQueriedAt = Now;
            _dependencies.Postgres.RequestQuery();
            var wakeAt = Now + interval;
            if (await WatchWaitingCommitsAsync(Instant.Min(wakeAt, until)))
            {
                return true;
            }

            if (wakeAt >= until)
            {
                return false;
            }

            _plannedWakeUp = wakeAt;
            var isWoken = await _wake.SleepAsync(_dependencies.AlarmClock, wakeAt);
            view = _cycle.BuildView();
            if (isWoken || Now >= until || view.Sql()?.WalSenders.SequenceEqual(before.WalSenders) != true)
            {
                return true;
            }

            // The timeouts for a stalled or disconnected standby begin at the last query that found it healthy.
            _node.Apply(new StandbysObserved(view));
            _margins.RecordStall(wakeAt, Now);
        } while (IsAtRest());

        return true;

        bool IsAtRest() =>
            _faults.Evaluate("the standbys", () => SyncPolicy.IsAtRest(view with { State = _node.State }), false);
    }

    /// <summary>
    /// Checks the result of the query that was just requested. While commits wait for a standby that has not advanced
    /// since that result, repeats the query without a cycle, but does not sleep beyond <paramref name="until"/>.
    /// </summary>
    /// <returns>True if a cycle is due now.</returns>
    private async Task<bool> WatchWaitingCommitsAsync(Instant until)
    {
        Instant? firstResultAt = null;
        while (_cycle.LastView?.Settings.Sync.Mode == SyncMode.On && Now + StallProbeInterval < until)
        {
            _plannedWakeUp = Now + StallProbeInterval;
            if (await _wake.SleepAsync(_dependencies.AlarmClock, _plannedWakeUp.Value) || Now >= until)
            {
                return true;
            }

            var sql = _dependencies.Postgres.Latest.Sql as SqlReading.Answered;
            if (sql?.QueriedAt < _standbysQueriedAt)
            {
                _dependencies.Postgres.RequestQuery();
                continue;
            }

            if (sql is not { HasWaitingCommits: true })
            {
                return false;
            }

            var view = _cycle.BuildView();
            _node.Apply(new StandbysObserved(view));
            view = view with { State = _node.State };
            if (_faults.Evaluate("the standbys", () => SyncPolicy.GetNextChange(view) is not null, false))
            {
                return true;
            }

            firstResultAt ??= sql.QueriedAt;
            if (!StalledStandbys.IsStallSuspected(view, firstResultAt.Value))
            {
                return false;
            }

            _dependencies.Postgres.RequestQuery();
        }

        return false;
    }

    /// <summary>
    /// Returns the next deadline related to write authority: a renewal, a failsafe request, fencing, or the timeout for
    /// starting the lease guard. Returns <see cref="Instant.Never"/> if there is none.
    /// </summary>
    private Instant GetNextAuthorityDeadline()
    {
        var state = _node.State;
        if (
            _cycle.LastView is not { } lastView
            || state.Server.IsBeingFenced
            || state.Leadership.Authority
                is not (WriteAuthority.Lease or WriteAuthority.FailsafePromises or WriteAuthority.Provisional)
        )
        {
            return Instant.Never;
        }

        var renewal =
            state.Leadership.PendingDcsRequest == DcsRequest.None
                ? IfUnhandled(state.Leadership.RenewAt)
                : Instant.Never;
        var fence = Instant.Min(
            IfUnhandled(state.Leadership.Authority.FenceAt),
            IfUnhandled(state.Leadership.Authority.Until)
        );
        var guardStartTimeout = lastView.Guard.MissingSince is { } since
            ? IfUnhandled(since + NodeViewExtensions.GuardStartTimeout)
            : Instant.Never;
        var failsafe = FailsafePolicy.GetNextRequestTime(lastView with { State = state }) is { } requestAt
            ? IfUnhandled(requestAt)
            : Instant.Never;
        return Instant.Min(Instant.Min(renewal, failsafe), Instant.Min(fence, guardStartTimeout));

        // The last iteration handled all deadlines up to the time of its view. A later deadline is still unhandled,
        // even if it has passed by now.
        Instant IfUnhandled(Instant at) => at > lastView.At ? at : Instant.Never;
    }

    /// <summary>
    /// Returns the time of a scheduled restart that is not due yet; otherwise <see cref="Instant.Never"/>. Each cycle
    /// recomputes the time, because the wall clock may be adjusted.
    /// </summary>
    private Instant GetScheduledRestartTime() =>
        _cycle.LastView is { } lastView && _node.State.ScheduledRestart is { } plan && plan.At > lastView.Utc
            ? lastView.ToInstant(plan.At)
            : Instant.Never;

    /// <summary>Returns when to renew a session that cannot wait for a tick, or <see cref="Instant.Never"/>.</summary>
    private Instant GetSessionRenewalTime()
    {
        if (_cycle.LastView is not { } view || view.SessionRenewalInterval == view.Settings.LoopWait)
        {
            return Instant.Never;
        }

        var dueAt = _node.State.Housekeeping.SessionRenewedAt + view.SessionRenewalInterval;
        return dueAt is { } at && at > view.At ? at : Instant.Never;
    }

    private TimeSpan? GetStandbyProbeDelay() =>
        _cycle.LastView is { } lastView ? SyncPolicy.GetProbeInterval(lastView) : null;

    private void ScheduleNextTick(Instant now)
    {
        if (now - _nextTick > LoopWait)
        {
            LoopLog.LoopTimeExceeded(_logger);
        }

        var next = _nextTick + LoopWait;
        _nextTick = next > now ? next : now + LoopWait;
    }

    /// <summary>
    /// Makes the next tick due now if it was planned with a much longer <c>loop_wait</c> than the current one.
    /// Otherwise the member key could expire before that tick.
    /// </summary>
    private void ApplyLoweredLoopWait()
    {
        if (_cycle.LastView?.Settings is { } settings && _nextTick - Now > settings.LoopWait + settings.RetryTimeout)
        {
            _nextTick = Now;
        }
    }

    private TimeSpan LoopWait => (_cycle.LastView?.Settings ?? _dependencies.Settings.Current).LoopWait;

    private void OnJobEnded(JobSpec spec, JobResult result, TimeSpan duration)
    {
        var settings = _node.State.Dcs.ShortTiming.ApplyTo(_dependencies.Settings.Current);
        var ended = new JobEnded(spec, result, settings, Now, duration);
        _node.Apply(ended);
        _cycle.OnJobEnded(ended);
        _dependencies.Postgres.RequestProbe();
    }

    private LeaseGuardCommand GetGuardCommandForPrimary()
    {
        // The caller may change the guard's deadline, so the next cycle must send its own command again.
        _lastGuardCommand = null;
        return GuardPolicy.GetCommandForPrimary(_cycle.BuildView());
    }

    /// <summary>
    /// Extends the lease guard's deadline as soon as a renewal is confirmed. Waiting for the next cycle, which may be
    /// late, could let the guard fire although the lease is valid.
    /// </summary>
    private void ExtendGuardDeadline(NodeEvent nodeEvent, NodeState after)
    {
        if (nodeEvent is not LeaseRequestCompleted { Result.Outcome: LeaseOutcome.Held })
        {
            return;
        }

        var view = _cycle.BuildView();

        // A DCS snapshot that shows the lock as lost is newer than the response to the renewal. In that case, do not
        // extend the deadline.
        if (
            !view.HasOtherLeader()
            && !view.IsLeaderless()
            && GuardPolicy.GetCommand(view) is LeaseGuardCommand.Arm command
        )
        {
            _lastGuardCommand = command.ApplyTo(_dependencies.Guard) ? command : null;
        }
    }

    /// <summary>Sends the current command to the lease guard, unless the same command was sent last time.</summary>
    private void UpdateGuard()
    {
        if (_cycle.LastView is not { } view)
        {
            return;
        }

        var command = GuardPolicy.GetCommand(view);
        if (command == _lastGuardCommand)
        {
            return;
        }

        // A rejected command is sent again in the next cycle. If the guard has fired since the view was built, that
        // cycle starts immediately.
        _lastGuardCommand =
            command.ApplyTo(_dependencies.Guard) && command is not LeaseGuardCommand.Reset ? command : null;
        if (_dependencies.Guard.Latest.HasFired != view.Guard.HasFired)
        {
            _wake.Set();
        }
    }

    private async Task FenceBeforeExitAsync()
    {
        var view = _cycle.BuildView(); // a server may have come up since the last cycle
        if ((view.MayBeWritable() || view.Job is { Spec: JobSpec.StartPrimary or JobSpec.Promote }) && !view.IsPaused())
        {
            await _fenceEscalation.RunAsync(Now, CancellationToken.None);
        }
    }

    private Instant Now => Instant.Now(_dependencies.Clock);
}

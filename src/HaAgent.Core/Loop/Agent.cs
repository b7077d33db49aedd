using HaAgent.Core.Cluster;
using HaAgent.Core.Effects;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Upkeep;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Loop;

/// <summary>
/// The HA loop of one node. It runs a cycle at every <c>loop_wait</c> tick, after every wake-up, and at each deadline
/// of its write authority.
/// </summary>
public sealed class Agent : IDisposable
{
    /// <summary>A probe starts this long before each tick, so that the tick has a fresh reading.</summary>
    private static readonly TimeSpan ProbeLead = TimeSpan.FromMilliseconds(200);

    /// <summary>The shortest sleep, unless the loop is woken.</summary>
    private static readonly TimeSpan MinimumSleep = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// The delay after a cycle that did not settle. Such a cycle wakes the loop itself and would starve timers and
    /// responses.
    /// </summary>
    private static readonly TimeSpan UnsettledBackoff = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How often to probe a replica whose upstream server has changed. There is no notification when it starts to
    /// stream.
    /// </summary>
    private static readonly TimeSpan UntilItStreams = TimeSpan.FromSeconds(1);

    /// <summary>The timeout of the first probe at startup.</summary>
    private static readonly TimeSpan FirstProbe = TimeSpan.FromSeconds(3);

    private readonly AgentParts _parts;
    private readonly WakeUp _wake = new();
    private readonly LiveNode _node;
    private readonly FaultBarrier _faults;
    private readonly Background _background;
    private readonly JobRunner _jobs;
    private readonly FenceLadder _ladder;
    private readonly Cycle _cycle;
    private readonly FailsafeEffects _failsafe;
    private readonly NodeRecordKeeper _record;
    private readonly LoopMeter _meter = new();
    private readonly ILogger _logger;
    private Instant _nextTick;
    private GuardOrder? _lastOrder;
    private bool _shutdownRequested;
    private bool _nameIsTaken;

    public Agent(AgentParts parts)
    {
        ArgumentNullException.ThrowIfNull(parts);
        _parts = parts;
        _logger = parts.Loggers.CreateLogger("HaAgent.Loop");
        _node = new LiveNode(parts.Identity, _wake);
        _faults = new FaultBarrier(parts.Clock, _logger);
        _background = new Background(_wake, _faults);
        var loop = new LoopServices(_node, _background, parts.Clock, _logger);
        var renewalMeter = new StallMeter(_logger);
        var handlers = CreateEffectHandlers(loop, renewalMeter);
        var housekeepers = CreateHousekeepers(loop);
        _jobs = handlers.Jobs;
        _failsafe = handlers.Failsafe;
        _record = housekeepers.NodeRecord;
        _ladder = new FenceLadder(parts.Postgres, parts.Guard, parts.Alarms, _logger);
        var executor = new Executor(handlers, _ladder, parts.Settings, loop);
        var publisher = new StatusPublisher(parts.Board, parts.Identity, renewalMeter, _meter, _faults, parts.Clock);
        _cycle = new Cycle(parts, handlers, executor, housekeepers, publisher, loop);

        _jobs.Changed += _wake.Set;
        _jobs.AboutToBecomeWritable += job => _node.Apply(new AboutToBecomeWritable(job));
        _jobs.Ended += OnJobEnded;
        _jobs.Ended += (job, result, _) =>
            _faults.Run("the response to a request", () => handlers.Requests.OnJobEnded(job, result));
        _node.Happened += TellGuardOfRenewal;
        parts.Dcs.Changed += _ => _wake.Set();
        parts.Postgres.Changed += _wake.Set;
        parts.Mailbox.Posted += _wake.Set;
        parts.Guard.Changed += _wake.Set;
    }

    /// <summary>Raised on the loop thread after each cycle, as a sign of life. Handlers must return quickly.</summary>
    public event Action? CycleCompleted;

    /// <summary>Raised on the loop thread for each event, together with the resulting state.</summary>
    public event Action<NodeEvent, NodeState>? Happened
    {
        add => _node.Happened += value;
        remove => _node.Happened -= value;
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
    public void EndForTakenName()
    {
        Volatile.Write(ref _nameIsTaken, true);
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
            await AdoptAsync();
            while (_node.ExitCode is null)
            {
                await CycleAsync();
            }
        }
        catch (Exception broken)
        {
            // All other work runs behind the fault barrier, so the lease or fencing has failed: writes must stop.
            LoopLog.BrokenPromise(_logger, broken);
            await FenceForGoodAsync();
            throw;
        }

        await Task.WhenAll(_faults.RunAsync("the member record", _cycle.WriteFinalStatusAsync), _record.FlushAsync());
        return _node.ExitCode.Value;
    }

    public void Dispose() => _jobs.Dispose();

    private EffectHandlers CreateEffectHandlers(LoopServices loop, StallMeter renewalMeter)
    {
        var jobs = new JobRunner(_parts.Postgres, _parts.Scripts, _parts.Settings, _parts.Guard, loop)
        {
            Order = Order,
        };
        var failsafe = new FailsafeEffects(_parts.Peers, _parts.Promises, _node, _background, _parts.Clock, _logger);
        var history = new HistoryKeeper(_parts.Dcs, _parts.Postgres);
        return new EffectHandlers(
            new StoreEffects(_parts.Dcs, history, renewalMeter, () => Order().GiveTo(_parts.Guard), loop),
            new RequestEffects(_parts.Dcs, _parts.Settings, _parts.Mailbox, failsafe, jobs, loop),
            failsafe,
            jobs,
            new PeerPoller(_parts.Peers, _parts.Postgres, loop)
        );
    }

    private Housekeepers CreateHousekeepers(LoopServices loop)
    {
        var callbacks = new Announcer(_parts.Scripts, _parts.Settings, _node);
        return new Housekeepers(
            callbacks,
            new UpkeepRunner(_parts.Dcs, _parts.Postgres, _parts.Peers, callbacks, loop),
            new SyncKeeper(_parts.Dcs, _parts.Postgres, loop),
            new LogicalSlotKeeper(_parts.Postgres, new RecreatedSlotReporter(_parts.Dcs, _logger), loop),
            new NodeRecordKeeper(_parts.Record, loop)
        );
    }

    /// <summary>
    /// Takes over from the previous agent process. A server that is still running keeps the deadline that was set then.
    /// </summary>
    private async Task AdoptAsync()
    {
        // Limit the probe to half of the remaining lease, to leave time for the DCS request.
        var predecessor = _parts.Guard.Predecessor;
        var left = predecessor - Now;
        await _parts.Postgres.ProbeAsync(
            Now + (left < FirstProbe * 2 ? left.Value / 2 : FirstProbe),
            CancellationToken.None
        );
        _failsafe.Adopt();
        _record.Load();
        var view = _cycle.Look();
        _node.Apply(new Adopted(view, predecessor));
        if (_node.State.Leadership.Authority is NodeAuthority.Provisional unknown)
        {
            LoopLog.Adopted(
                _logger,
                view.Postgres.InRecovery == false ? "primary" : "possibly primary",
                unknown.DecideBy - view.At,
                predecessor is not null
            );
        }

        _nextTick = Now;
    }

    private async Task CycleAsync()
    {
        _background.ThrowIfFaulted();
        var now = Now;
        var isTick = now >= _nextTick;
        if (isTick)
        {
            Reschedule(now);
        }

        _node.Apply(new Woken(now, Volatile.Read(ref _shutdownRequested), Volatile.Read(ref _nameIsTaken)));
        var until = _cycle.Run(isTick, _nextTick);
        KeepGuard();
        FollowLoweredLoopWait();
        _meter.CycleEnded(Now - now);
        if (_node.ExitCode is not null)
        {
            return;
        }

        _faults.Run("the status for the service manager", () => CycleCompleted?.Invoke());
        await SleepAsync(until);
    }

    private async Task SleepAsync(Instant? until)
    {
        if (_cycle.IsUnsettled)
        {
            await new WakeUp().SleepAsync(_parts.Alarms, Now + UnsettledBackoff);
        }

        var next = until is { } early ? Instant.Min(early, _nextTick) : _nextTick;
        var restartAt = _faults.Evaluate("the time of the scheduled restart", ScheduleInstant, Instant.Never);
        next = Instant.Min(next, Instant.Min(AuthorityInstant(), restartAt));

        if (_node.State.Server.FollowsAnotherSince is { } since && Now < since + LoopWait)
        {
            _parts.Postgres.ProbeSoon();
            next = Instant.Min(next, Now + UntilItStreams);
        }

        if (_faults.Evaluate("the next probe of the standbys", StandbyProbeDelay, fallback: null) is { } pause)
        {
            _parts.Postgres.ProbeSoon();
            next = Instant.Min(next, Now + pause);
        }

        // This cycle has already handled everything that was due. Do not spin on a deadline that has passed.
        next = Instant.Max(next, Now + MinimumSleep);
        var probeAt = _nextTick - ProbeLead;
        if (Now < probeAt && probeAt < next)
        {
            if (await _wake.SleepAsync(_parts.Alarms, probeAt))
            {
                return;
            }

            _parts.Postgres.ProbeSoon();
        }

        await _wake.SleepAsync(_parts.Alarms, next);
    }

    /// <summary>
    /// Returns the next deadline related to write authority: a renewal, a failsafe request or fencing.
    /// </summary>
    private Instant AuthorityInstant()
    {
        var memory = _node.State;
        if (
            _cycle.LastView is not { } seen
            || memory.Server.IsBeingFenced
            || memory.Leadership.Authority
                is not (NodeAuthority.Lease or NodeAuthority.Consent or NodeAuthority.Provisional)
        )
        {
            return Instant.Never;
        }

        var renewal = memory.Leadership.Pending == StoreRequest.None ? Ahead(memory.Leadership.RenewAt) : Instant.Never;
        var fence = Instant.Min(Ahead(memory.Leadership.Authority.FenceAt), Ahead(memory.Leadership.Authority.Until));
        var unguarded = seen.Guard.MissingSince is { } since ? Ahead(since + NodeFacts.GuardPatience) : Instant.Never;
        var consent = FailsafeView.AskAt(seen with { State = memory }) is { } ask ? Ahead(ask) : Instant.Never;
        return Instant.Min(Instant.Min(renewal, consent), Instant.Min(fence, unguarded));

        // The last iteration handled all deadlines up to its own time. Later deadlines still count, even if they have
        // passed.
        Instant Ahead(Instant at) => at > seen.At ? at : Instant.Never;
    }

    /// <summary>
    /// Returns the time of a scheduled restart that is not due yet. Each cycle recomputes it, because the wall clock
    /// may be adjusted.
    /// </summary>
    private Instant ScheduleInstant() =>
        _cycle.LastView is { } seen && _node.State.ScheduledRestart is { } plan && plan.At > seen.Utc
            ? seen.InstantOf(plan.At)
            : Instant.Never;

    private TimeSpan? StandbyProbeDelay() => _cycle.LastView is { } seen ? SyncView.LookAgainAfter(seen) : null;

    private void Reschedule(Instant now)
    {
        if (now - _nextTick > LoopWait)
        {
            LoopLog.LoopTimeExceeded(_logger);
        }

        var next = _nextTick + LoopWait;
        _nextTick = next > now ? next : now + LoopWait;
    }

    /// <summary>
    /// Moves the next tick forward if it was planned with a longer <c>loop_wait</c>, so that the member key does not
    /// expire.
    /// </summary>
    private void FollowLoweredLoopWait()
    {
        if (_cycle.LastView?.Settings is { } times && _nextTick - Now > times.LoopWait + times.RetryTimeout)
        {
            _nextTick = Now;
        }
    }

    private TimeSpan LoopWait => (_cycle.LastView?.Settings ?? _parts.Settings.Current).LoopWait;

    private void OnJobEnded(JobSpec spec, JobResult result, TimeSpan took)
    {
        _node.Apply(new JobEnded(spec, result, _parts.Settings.Current, Now, took));
        _parts.Postgres.ProbeSoon();
    }

    private GuardOrder Order()
    {
        _lastOrder = null; // the next cycle must send its command again
        return GuardOrders.ToBecomeWritable(_cycle.Look());
    }

    /// <summary>
    /// Extends the guard's deadline as soon as a renewal is confirmed. The next cycle may be late, and the guard must
    /// not fire on a valid lease.
    /// </summary>
    private void TellGuardOfRenewal(NodeEvent happened, NodeState after)
    {
        if (happened is not LeaseAnswered { Answer.Outcome: LeaseOutcome.Held })
        {
            return;
        }

        var view = _cycle.Look();

        // A snapshot that shows the lock as lost is newer than the response.
        if (!view.LeaderIsAnother() && !view.Unlocked() && GuardOrders.For(view) is GuardOrder.Arm order)
        {
            _lastOrder = order.GiveTo(_parts.Guard) ? order : null;
        }
    }

    /// <summary>Sends the lease guard its command if the command has changed.</summary>
    private void KeepGuard()
    {
        if (_cycle.LastView is not { } view)
        {
            return;
        }

        var order = GuardOrders.For(view);
        if (order == _lastOrder)
        {
            return;
        }

        // A rejected command is sent again in the next cycle. If the guard has fired meanwhile, that cycle starts
        // immediately.
        _lastOrder = order.GiveTo(_parts.Guard) && order is not GuardOrder.Reset ? order : null;
        if (_parts.Guard.Latest.Fired != view.Guard.Fired)
        {
            _wake.Set();
        }
    }

    private async Task FenceForGoodAsync()
    {
        var view = _cycle.Look(); // a server may have come up since the last cycle
        if ((view.MayBeWritable() || view.Job is { Spec: JobSpec.StartPrimary or JobSpec.Promote }) && !view.Paused())
        {
            await _ladder.RunAsync(Now, CancellationToken.None);
        }
    }

    private Instant Now => Instant.Now(_parts.Clock);
}

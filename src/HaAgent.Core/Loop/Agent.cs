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

/// <summary>When the node looks and decides: at each tick, at each wake-up, and at the instants that its authority names.</summary>
public sealed class Agent : IDisposable
{
    /// <summary>A reading is asked for so long before a tick, so that the tick has a fresh one.</summary>
    private static readonly TimeSpan ProbeLead = TimeSpan.FromMilliseconds(200);

    /// <summary>Shortest sleep, unless something wakes the loop.</summary>
    private static readonly TimeSpan MinimumSleep = TimeSpan.FromMilliseconds(5);

    /// <summary>What goes round in a circle wakes the loop itself: it must leave the thread to timers and answers all the same.</summary>
    private static readonly TimeSpan UnsettledBackoff = TimeSpan.FromMilliseconds(100);

    /// <summary>A replica that was told to follow another server takes a moment to stream. Nothing tells of it but a look.</summary>
    private static readonly TimeSpan UntilItStreams = TimeSpan.FromSeconds(1);

    /// <summary>How long the first look at the server may take.</summary>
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
        _node = new(parts.Identity, _wake);
        _faults = new(parts.Clock, _logger);
        _background = new(_wake, _faults);
        _jobs = new(parts.Postgres, parts.Scripts, parts.Settings, parts.Guard, _background, parts.Clock, _logger)
        {
            Order = Order,
        };
        _ladder = new(parts.Postgres, parts.Guard, parts.Alarms, _logger);
        _record = new(parts.Record, _node, _background, parts.Clock, _logger);
        var stall = new StallMeter(_logger);
        _failsafe = new(parts.Peers, parts.Promises, _node, _background, parts.Clock, _logger);
        var requests = new RequestEffects(
            parts.Dcs,
            parts.Settings,
            parts.Mailbox,
            _failsafe,
            _jobs,
            _node,
            _background
        );
        var store = new StoreEffects(
            parts.Dcs,
            new(parts.Dcs, parts.Postgres),
            _node,
            _background,
            stall,
            () => Order().GiveTo(parts.Guard),
            parts.Clock,
            _logger
        );
        var executor = new Executor(
            store,
            requests,
            _failsafe,
            _jobs,
            parts.Peers,
            parts.Postgres,
            _ladder,
            parts.Settings,
            _node,
            _background,
            parts.Clock,
            _logger
        );
        var announcer = new Announcer(parts.Scripts, parts.Settings, _node);
        var upkeep = new UpkeepRunner(
            parts.Dcs,
            parts.Postgres,
            parts.Peers,
            announcer,
            _node,
            _background,
            parts.Clock,
            _logger
        );
        var times = new TimesInForce(parts, _node, _logger);
        var sync = new SyncKeeper(parts.Dcs, parts.Postgres, _node, _background, parts.Clock, _logger);
        var slots = new LogicalSlotKeeper(parts.Postgres, new(parts.Dcs, _logger), _node, _background, _logger);
        var publisher = new StatusPublisher(parts.Board, parts.Identity, stall, _meter, _faults, parts.Clock);
        _cycle = new(
            parts,
            _node,
            _jobs,
            executor,
            requests,
            announcer,
            upkeep,
            sync,
            slots,
            times,
            publisher,
            _record,
            _faults,
            _logger
        );
        _jobs.Changed += _wake.Set;
        _jobs.AboutToBecomeWritable += job => _node.Apply(new AboutToBecomeWritable(job));
        _jobs.Ended += OnJobEnded;
        _jobs.Ended += (job, result, _) =>
            _faults.Run("the answer to a request", () => requests.OnJobEnded(job, result));
        _node.Happened += TellGuardOfRenewal;
        parts.Dcs.Changed += _ => _wake.Set();
        parts.Postgres.Changed += _wake.Set;
        parts.Mailbox.Posted += _wake.Set;
        parts.Guard.Changed += _wake.Set;
    }

    /// <summary>
    /// Raised on the loop's thread when a chain of turns has come to its wait: this loop is alive. Handlers must be quick.
    /// </summary>
    public event Action? CycleCompleted;

    /// <summary>Raised on the loop's thread with each event that changes what the node knows, and with what it knows then.</summary>
    public event Action<NodeEvent, NodeState>? Happened
    {
        add => _node.Happened += value;
        remove => _node.Happened -= value;
    }

    /// <summary>From any thread: run the ending sequence and return from <see cref="RunAsync"/>.</summary>
    public void RequestShutdown()
    {
        Volatile.Write(ref _shutdownRequested, true);
        _wake.Set();
    }

    /// <summary>From any thread: another agent uses this node's name. This one ends, and leaves its server as it is.</summary>
    public void EndForTakenName()
    {
        Volatile.Write(ref _nameIsTaken, true);
        _wake.Set();
    }

    /// <summary>From any thread: something changed that the ports do not tell of.</summary>
    public void Wake() => _wake.Set();

    /// <summary>Runs on the pump until the node's end.</summary>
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

    /// <summary>What is here already: a server that outlived the last agent keeps running, on the deadline that agent left.</summary>
    private async Task AdoptAsync()
    {
        // A server that does not answer must not use up what is left of a short lease: the store is to be asked too.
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

        // What is due already was looked at in this very turn; a decision that names it again must not make the loop spin.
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

    /// <summary>The next instant at which the authority itself wants a look: a renewal that is due, or the time to fence.</summary>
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

        // What was due when the last turn looked was decided there; what came due since is due at once.
        Instant Ahead(Instant at) => at > seen.At ? at : Instant.Never;
    }

    /// <summary>When a restart is scheduled that the last turn did not find due. The wall clock may be set meanwhile: each tick looks again.</summary>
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

    /// <summary>A tick that was planned with a longer <c>loop_wait</c> must not let the member key expire.</summary>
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
        _lastOrder = null; // whatever is given now, the next look at the whole decides again
        return GuardOrders.ToBecomeWritable(_cycle.Look());
    }

    /// <summary>With the answer itself: what is decided on the strength of it may take its time, and the guard is not to fire for want of the news.</summary>
    private void TellGuardOfRenewal(NodeEvent happened, NodeState after)
    {
        // A picture that shows the key lost is newer than the answer.
        if (
            happened is LeaseAnswered { Answer.Outcome: LeaseOutcome.Held }
            && _cycle.Look() is var view
            && !view.LeaderIsAnother()
            && !view.Unlocked()
            && GuardOrders.For(view) is GuardOrder.Arm order
        )
        {
            _lastOrder = order.GiveTo(_parts.Guard) ? order : null;
        }
    }

    /// <summary>Tells the guard only what is new: nothing is written in a turn that changed nothing.</summary>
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

        // What was not taken is given again with the next cycle; a change of the guard's state is looked at at once.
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

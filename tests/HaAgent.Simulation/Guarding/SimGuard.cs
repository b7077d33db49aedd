using HaAgent.Guard;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Guarding;

/// <summary>The operations that the lease guard performs on a PostgreSQL server.</summary>
internal interface IGuarded
{
    /// <summary>True if the postmaster or any backend is alive.</summary>
    bool AnyProcess { get; }

    /// <summary>Sends SIGQUIT to the postmaster.</summary>
    void Quit();

    /// <summary>Sends SIGKILL to all processes of the server.</summary>
    void KillEverything();
}

/// <summary>
/// The deadline record of one data directory and the lease guard process that watches it. Both survive an agent restart
/// but not a reboot.
/// </summary>
/// <remarks>
/// The state transitions use the real <see cref="WordRules"/>. <see cref="IGuarded"/> replaces the real guard's use of
/// /proc and signals.
/// </remarks>
internal sealed class SimGuard(SimHost host, IGuarded server)
{
    private const int NanosecondsPerTick = 100;

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan FiredLookEvery = TimeSpan.FromMilliseconds(100);

    /// <summary>A guard without an agent exits after it has been idle for this long.</summary>
    private static readonly TimeSpan Alone = TimeSpan.FromSeconds(1);

    /// <summary>The maximum delay between the expiry of the guard's timer and the moment the guard runs.</summary>
    private static readonly TimeSpan LongestWake = TimeSpan.FromMilliseconds(30);

    private readonly Chance _chance = host.World.Stream($"guard {host}");
    private long _word;
    private Scheduled? _next;
    private bool _quit;

    /// <summary>The guard process, or null if none is running.</summary>
    public SimProcess? Process { get; private set; }

    /// <summary>The agent that maintains the deadline record.</summary>
    public SimProcess? Agent { get; set; }

    public WordState State => WordRules.StateOf(_word);

    /// <summary>The deadline in ticks of the host's clock, or null if the guard is not armed.</summary>
    public long? Deadline => State == WordState.Armed ? _word / NanosecondsPerTick : null;

    /// <summary>The last deadline that was ever set, in ticks of the host's clock.</summary>
    public long LastDeadline { get; private set; }

    /// <summary>
    /// The lease expiry from which the last deadline was computed, in ticks of the host's clock. An agent that adopts a
    /// running server has no lease yet, so its predecessor's deadline plus the margin is used.
    /// </summary>
    public long LastLeaseEnd { get; private set; }

    /// <summary>The time between the deadline and the lease expiry.</summary>
    public TimeSpan Margin { get; private set; }

    public bool ServerIsGone => !server.AnyProcess;

    /// <summary>The simulation time at which a deadline was last set. A primary sets one after each renewal.</summary>
    public TimeSpan LastSetAt { get; private set; }

    /// <summary>
    /// Raised when a deadline is set, with the lease expiry in ticks of the host's clock and the lease id.
    /// </summary>
    public event Action<long, long>? DeadlineSet;

    /// <summary>Raised when an agent writes the deadline record, with the old and the new state.</summary>
    public event Action<WordState, WordState>? Written;

    public event Action? Ended;

    /// <summary>Raised when the guard fires, before it sends the first signal.</summary>
    public event Action? Fired;

    /// <summary>The host's watchdog device, or null if it has none.</summary>
    public SimWatchdog? Watchdog { get; init; }

    /// <summary>
    /// Makes every start of the guard fail, as if memory were exhausted or the executable were missing.
    /// </summary>
    public bool CannotStart { get; set; }

    public void LoseForGood()
    {
        CannotStart = true;
        Process?.Kill();
    }

    public void Start()
    {
        Process?.Kill();
        var process = host.Start("guard");
        Process = process;
        process.Died += () =>
        {
            if (Process == process)
            {
                Process = null;
                Ended?.Invoke();
            }
        };
        Schedule(TimeSpan.Zero);
    }

    /// <param name="leaseEndTicks">The lease expiry from which the deadline was computed.</param>
    public bool TryArm(long deadlineTicks, TimeSpan margin, long leaseEndTicks, long leaseId)
    {
        Interrupt();
        var was = State;
        var isEarlier = Deadline is not { } before || deadlineTicks < before;
        if (!WordRules.TrySet(ref _word, Math.Max(1, deadlineTicks * NanosecondsPerTick)))
        {
            return false;
        }

        Margin = margin;
        LastDeadline = deadlineTicks;
        LastLeaseEnd = leaseId != 0 ? leaseEndTicks : Math.Max(LastLeaseEnd, deadlineTicks + margin.Ticks);
        LastSetAt = host.World.Time.Now;
        Written?.Invoke(was, State);
        DeadlineSet?.Invoke(leaseEndTicks, leaseId);
        if (isEarlier || _next is not { IsPending: true })
        {
            Schedule(TimeSpan.Zero);
        }

        return true;
    }

    public bool TryDisarm()
    {
        Interrupt();
        var was = State;
        var done = WordRules.TrySet(ref _word, WordRules.Disarmed);
        if (done)
        {
            Written?.Invoke(was, State);
        }

        return done;
    }

    public void Reset() => WordRules.Reset(ref _word);

    /// <summary>Simulates a reboot, which clears the deadline record.</summary>
    public void Reboot()
    {
        _word = WordRules.Disarmed;
        Watchdog?.Stop();
        LastDeadline = LastLeaseEnd = 0;
        _quit = false;
        Process?.Kill();
    }

    /// <summary>
    /// Simulates the race between an agent that writes the record and a guard whose deadline has just passed. The guard
    /// runs first in half of the cases.
    /// </summary>
    private void Interrupt()
    {
        var isDue = Deadline is { } deadline && deadline <= host.Boottime;
        if (isDue && Process is { IsFrozen: false } && _chance.Happens(0.5))
        {
            Look();
        }
    }

    private void Schedule(TimeSpan after)
    {
        _next?.Cancel();
        _next = Process?.After(host.ToRun(after), Look);
    }

    private void Look()
    {
        switch (State)
        {
            case WordState.Armed:
                Armed();
                break;
            case WordState.Fired:
                End();
                break;
            default:
                _quit = false;
                GoUnless(() => State != WordState.Disarmed);
                break;
        }
    }

    private void Armed()
    {
        var left = TimeSpan.FromTicks((_word / NanosecondsPerTick) - host.Boottime);
        if (left > TimeSpan.Zero)
        {
            Schedule(left + TimeSpan.FromTicks(1) + _chance.Between(TimeSpan.Zero, LongestWake));
            return;
        }

        if (!WordRules.TryFire(ref _word, _word))
        {
            Schedule(TimeSpan.Zero);
            return;
        }

        host.World.Journal.Write($"guard {host}", $"fired, {-left.TotalMilliseconds:0} ms after the deadline");
        host.World.Count("guard fired");
        _quit = false;
        Fired?.Invoke();
        End();
    }

    private void End()
    {
        if (server.AnyProcess)
        {
            if (!_quit)
            {
                _quit = true;
                server.Quit();
                Schedule(host.Boottime - LastDeadline >= Margin.Ticks ? TimeSpan.Zero : Margin / 4);
                return;
            }

            server.KillEverything();
        }
        else
        {
            _quit = false;
            GoUnless(() => server.AnyProcess);
        }

        Schedule(Agent is { IsDead: false } ? FiredLookEvery : LookEvery);
    }

    /// <summary>
    /// If the agent is dead and the guard is still not needed after a delay, resets the record and exits. While the
    /// agent is alive, the guard waits for a wake-up instead.
    /// </summary>
    private void GoUnless(Func<bool> isNeeded)
    {
        if (Agent is { IsDead: false })
        {
            return;
        }

        Process?.After(Alone, () =>
        {
            if (!isNeeded() && Agent is not { IsDead: false })
            {
                Reset();
                Process?.Kill();
            }
        });
    }
}

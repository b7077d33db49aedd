using HaAgent.Runtime.Threading;

namespace HaAgent.Simulation.Kernel;

/// <summary>Runs the agent's real event loop step by step in virtual time, as part of one simulated process.</summary>
/// <remarks>
/// The process can be frozen or killed between any two steps, that is, at any await. A post from another thread would
/// make the simulation nondeterministic, so such a post fails the run.
/// </remarks>
internal sealed class SimLoopContext(SimProcess process) : LoopContext
{
    /// <summary>More steps than this at one instant indicate an infinite loop.</summary>
    private const int MaxStepsPerInstant = 50_000;

    private bool _isDraining;
    private bool _isDrainScheduled;

    public long Steps { get; private set; }

    /// <summary>Called between any two steps. The callback may freeze or kill the process.</summary>
    public Action? BetweenSteps { get; set; }

    /// <summary>The stack trace of the first post from another thread, or null if there was none.</summary>
    public volatile string? ForeignPostStackTrace;

    public override void Post(SendOrPostCallback d, object? state)
    {
        base.Post(d, state);
        if (Environment.CurrentManagedThreadId != process.Host.World.ThreadId)
        {
            ForeignPostStackTrace ??= Environment.StackTrace;
            return;
        }

        if (!_isDraining && !_isDrainScheduled)
        {
            _isDrainScheduled = true;
            process.After(TimeSpan.FromTicks(20), Drain); // Waking a thread takes about two microseconds.
        }
    }

    /// <summary>Runs <paramref name="action"/> as a separate step of the event loop.</summary>
    public void Start(Action action) => Post(static state => ((Action)state!)(), action);

    private void Drain()
    {
        _isDrainScheduled = false;
        _isDraining = true;
        var previousContext = Current;
        var steps = 0;
        SetSynchronizationContext(this);
        try
        {
            while (!process.IsDead)
            {
                if (process.IsFrozen)
                {
                    // Run the remaining steps when the process is thawed.
                    _isDrainScheduled = true;
                    process.Deliver(Drain);
                    return;
                }

                if (ForeignPostStackTrace is { } stack)
                {
                    throw new InvalidOperationException(
                        $"Another thread posted to the event loop of {process}: {stack}"
                    );
                }

                if (!RunOne())
                {
                    return;
                }

                Steps++;
                if (++steps > MaxStepsPerInstant)
                {
                    throw new InvalidOperationException(
                        $"{process} is in an infinite loop: it ran {MaxStepsPerInstant} steps at one instant."
                    );
                }

                BetweenSteps?.Invoke();
            }
        }
        finally
        {
            SetSynchronizationContext(previousContext);
            _isDraining = false;
        }
    }
}

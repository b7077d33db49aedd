using HaAgent.Model.Values;

namespace HaAgent.Hosting.Events;

/// <summary>Tracks the steps that direct clients to a new primary, for the phase "routing". Thread-safe.</summary>
internal sealed class RoutingProgress(TimeProvider clock)
{
    /// <summary>A step begins as soon as the loop has published the new role, but on another thread.</summary>
    private static readonly TimeSpan StartDelay = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);

    private int _runningSteps;
    private long _lastFinishedTicks;

    /// <summary>Begins a step, which finishes when the result is disposed.</summary>
    public IDisposable Begin()
    {
        Interlocked.Increment(ref _runningSteps);
        return new Step(this);
    }

    /// <summary>Waits for the steps that follow a promotion.</summary>
    /// <returns>When the last of them finished, or when the wait timed out; null if there was no step.</returns>
    public async Task<Instant?> WaitAsync(Instant promotedAt)
    {
        await Task.Delay((promotedAt + StartDelay).DelayFrom(Instant.Now(clock)), clock);
        while (Volatile.Read(ref _runningSteps) > 0)
        {
            if (Instant.Now(clock) > promotedAt + MaxWait)
            {
                return Instant.Now(clock);
            }

            await Task.Delay(PollInterval, clock);
        }

        var finishedAt = new Instant(Volatile.Read(ref _lastFinishedTicks));
        return finishedAt > promotedAt ? finishedAt : null;
    }

    private void Finish()
    {
        Volatile.Write(ref _lastFinishedTicks, Instant.Now(clock).Ticks);
        Interlocked.Decrement(ref _runningSteps);
    }

    private sealed class Step(RoutingProgress owner) : IDisposable
    {
        public void Dispose() => owner.Finish();
    }
}

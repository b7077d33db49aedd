using HaAgent.Model.Values;

namespace HaAgent.Dcs.Transport;

/// <summary>The delays between attempts, which double from <paramref name="min"/> to <paramref name="max"/>.</summary>
/// <remarks>
/// Requests do not use Polly, because they share their code with lease renewals, which must end at their deadline.
/// </remarks>
internal sealed class RetryBackoff(TimeSpan min, TimeSpan max)
{
    /// <summary>The next delay. Unless it is set, the first retry is immediate.</summary>
    public TimeSpan Delay { get; set; }

    /// <summary>Returns <see cref="Delay"/>, and increases it.</summary>
    public TimeSpan Take()
    {
        var delay = Delay;
        Delay = TimeSpan.FromTicks(Math.Clamp(delay.Ticks * 2, min.Ticks, max.Ticks));
        return delay;
    }

    /// <summary>Waits for the next attempt. Returns false at once if the deadline would pass first.</summary>
    public async Task<bool> TryWaitAsync(DcsCall call, TimeProvider clock, TimeSpan jitter = default)
    {
        var delay = Take() + jitter;
        if (Instant.Now(clock) + delay >= call.Deadline)
        {
            return false;
        }

        await Task.Delay(delay, clock, call.Cancellation);
        return true;
    }
}

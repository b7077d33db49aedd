namespace HaAgent.Postgres;

/// <summary>Helpers for waits with a timeout.</summary>
internal static class Waiting
{
    private static readonly TimeSpan Longest = TimeSpan.FromDays(1);

    /// <summary>Limits a duration to a range that timers accept.</summary>
    public static TimeSpan Bounded(TimeSpan duration) =>
        TimeSpan.FromTicks(Math.Clamp(duration.Ticks, 0, Longest.Ticks));

    /// <summary>
    /// Waits until one of the tasks completes or the timeout expires. Exceptions of the tasks are ignored.
    /// </summary>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public static async Task AnyAsync(TimeProvider clock, TimeSpan atMost, CancellationToken stop, params Task[] tasks)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var pause = Task.Delay(Bounded(atMost), clock, over.Token);
        await Task.WhenAny([.. tasks, pause]).ConfigureAwait(false);
        await over.CancelAsync().ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
    }
}

namespace HaAgent.Platform.Processes;

/// <summary>Helpers for waits with a timeout.</summary>
public static class TaskWait
{
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(1);

    /// <summary>Limits a duration to a range that timers accept.</summary>
    public static TimeSpan ClampTimeout(TimeSpan duration) =>
        TimeSpan.FromTicks(Math.Clamp(duration.Ticks, 0, MaxTimeout.Ticks));

    /// <summary>Reads files on the thread pool. Returns the default value after an I/O error or the timeout.</summary>
    public static async Task<T?> TryReadAsync<T>(Func<T> read, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await Task.Run(read, cancellationToken).WaitAsync(timeout, cancellationToken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TimeoutException)
        {
            return default;
        }
    }

    /// <summary>
    /// Waits until one of the tasks completes or the timeout expires. Exceptions of the tasks are ignored.
    /// </summary>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public static async Task WaitForAnyAsync(
        TimeProvider clock,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        params Task[] tasks
    )
    {
        using var delayCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var delay = Task.Delay(ClampTimeout(timeout), clock, delayCancellation.Token);
        await Task.WhenAny([.. tasks, delay]).ConfigureAwait(false);
        delayCancellation.Cancel(); // CancelAsync would wake another thread.
        cancellationToken.ThrowIfCancellationRequested();
    }
}

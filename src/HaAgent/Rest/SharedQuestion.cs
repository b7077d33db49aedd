namespace HaAgent.Rest;

/// <summary>Runs a slow query once on behalf of all callers that are waiting for its result.</summary>
/// <param name="ask">Runs the query. Returns null if there is no result.</param>
/// <param name="limit">Returns the time after which a query counts as failed and no longer delays the next one.</param>
/// <remarks>
/// A caller that arrives during a query waits for the next one, because the current result may predate the call. At
/// most one query is awaited at a time, however many callers there are.
/// </remarks>
internal sealed class SharedQuestion<T>(
    Func<Task<T?>> ask,
    Func<TimeSpan> limit,
    TimeProvider clock,
    CancellationToken stop
)
    where T : class
{
    /// <summary>
    /// Limits the callers that keep waiting after their connection has closed. Open connections alone never reach this
    /// limit.
    /// </summary>
    public const int MaxWaiting = 4096;

    private readonly Lock _gate = new();
    private int _waiting;
    private Task _asked = Task.CompletedTask;
    private Task<T?>? _next;

    /// <returns>The result of a query that started after this call; null if there is none in time.</returns>
    public async ValueTask<T?> AskAsync(TimeSpan patience)
    {
        Task<T?> mine;
        lock (_gate)
        {
            if (_waiting >= MaxWaiting)
            {
                return null;
            }

            _waiting++;
            mine = _next ??= AskNextAsync(_asked);
        }

        try
        {
            return await mine.WaitAsync(patience, clock, stop);
        }
        catch (Exception e)
            when (e is TimeoutException || (e is OperationCanceledException && stop.IsCancellationRequested))
        {
            return null;
        }
        finally
        {
            lock (_gate)
            {
                _waiting--;
            }
        }
    }

    private async Task<T?> AskNextAsync(Task before)
    {
        await Task.Yield(); // Leave the caller's lock.
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            (_asked, _next) = (_next!, null); // The next query is this task.
        }

        return await ask().WaitAsync(limit(), clock);
    }
}

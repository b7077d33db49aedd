namespace HaAgent.Rest.Status;

/// <summary>Runs a slow query once on behalf of all callers that are waiting for its result.</summary>
/// <param name="query">Runs the query. Returns null if there is no result.</param>
/// <param name="queryTimeout">
/// Returns the time after which a query counts as failed and no longer delays the next one.
/// </param>
/// <remarks>
/// A caller that arrives during a query waits for the next one, because the current result may predate the call. At
/// most one query is awaited at a time, however many callers there are.
/// </remarks>
internal sealed class CoalescedQuery<T>(
    Func<Task<T?>> query,
    Func<TimeSpan> queryTimeout,
    TimeProvider clock,
    CancellationToken stoppingToken
)
    where T : class
{
    /// <summary>
    /// Limits the callers that keep waiting after their connection has closed. Open connections alone never reach this
    /// limit.
    /// </summary>
    public const int MaxWaiting = 4096;

    private readonly Lock _lock = new();
    private int _waitingCount;
    private Task _current = Task.CompletedTask;
    private Task<T?>? _next;

    /// <returns>The result of a query that started after this call; null if there is none in time.</returns>
    public async ValueTask<T?> GetAsync(TimeSpan timeout)
    {
        Task<T?> next;
        lock (_lock)
        {
            if (_waitingCount >= MaxWaiting)
            {
                return null;
            }

            _waitingCount++;
            next = _next ??= RunNextAsync(_current);
        }

        try
        {
            return await next.WaitAsync(timeout, clock, stoppingToken);
        }
        catch (Exception e)
            when (e is TimeoutException || (e is OperationCanceledException && stoppingToken.IsCancellationRequested))
        {
            return null;
        }
        finally
        {
            lock (_lock)
            {
                _waitingCount--;
            }
        }
    }

    private async Task<T?> RunNextAsync(Task previous)
    {
        await Task.Yield(); // Leave the caller's lock.
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            (_current, _next) = (_next!, null); // The next query is this task.
        }

        return await query().WaitAsync(queryTimeout(), clock);
    }
}

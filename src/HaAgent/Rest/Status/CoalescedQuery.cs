namespace HaAgent.Rest.Status;

/// <summary>Runs a slow query once on behalf of all callers that are waiting for its result.</summary>
/// <param name="query">Runs the query. Returns null if there is no result.</param>
/// <param name="queryTimeout">
/// Returns the time after which a query counts as failed and no longer delays the next query.
/// </param>
/// <remarks>
/// A caller that arrives during a query waits for the next query, because the result of the current one may predate the
/// call. At most one query is awaited at a time, however many callers there are.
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
    /// The maximum number of waiting callers. A caller keeps waiting after its connection has closed, so clients that
    /// reconnect could otherwise pile up callers. Open connections alone never reach this limit.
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
        await Task.Yield(); // Continue outside of the lock that the caller holds.
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            // _next is the task of this method, which now becomes the current query.
            (_current, _next) = (_next!, null);
        }

        return await query().WaitAsync(queryTimeout(), clock);
    }
}

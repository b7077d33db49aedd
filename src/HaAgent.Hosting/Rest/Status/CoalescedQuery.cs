namespace HaAgent.Hosting.Rest.Status;

/// <summary>Runs a slow query once on behalf of all callers that are waiting for its result.</summary>
/// <param name="query">Runs the query. Returns null if there is no result.</param>
/// <param name="queryTimeout">
/// Returns the time after which a query counts as failed and no longer delays the next query.
/// </param>
/// <remarks>
/// A caller that arrives during a query waits for the next query, because the result of the current one may predate the
/// call. However many callers there are, the next query starts only after the current one has finished or timed out.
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
    /// The maximum number of waiting callers. Each caller is a REST request, which keeps waiting even after its HTTP
    /// connection has closed. Without this limit, clients that keep reconnecting could add callers without bound. The
    /// limit is higher than the number of connections that the REST API keeps open.
    /// </summary>
    public const int MaxWaiting = 4096;

    private readonly Lock _lock = new();
    private int _waitingCount;
    private Task _current = Task.CompletedTask;
    private Task<T?>? _next;

    /// <summary>Waits for the result of a query that starts after this call.</summary>
    /// <returns>
    /// The result. Null if the query has no result, a timeout expires, the agent is stopping, or
    /// <see cref="MaxWaiting"/> callers are already waiting.
    /// </returns>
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
            // _next holds the task that this call returned. Make that task the current query, so that later callers
            // start a new one.
            _current = _next!;
            _next = null;
        }

        return await query().WaitAsync(queryTimeout(), clock);
    }
}

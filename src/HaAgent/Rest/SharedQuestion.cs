namespace HaAgent.Rest;

/// <summary>A question that takes a while. It is asked once for all callers that wait for the answer.</summary>
/// <remarks>
/// A caller that comes while the question is being asked waits for the next answer, because the current one may describe the state before the
/// call. So at most one question is under way, however many callers wait.
/// </remarks>
/// <param name="ask">Null: no answer.</param>
/// <param name="limit">How long it may take. After that it counts as not answered, and does not delay other callers.</param>
internal sealed class SharedQuestion<T>(
    Func<Task<T?>> ask,
    Func<TimeSpan> limit,
    TimeProvider clock,
    CancellationToken stop
)
    where T : class
{
    /// <summary>
    /// Bounds the callers that keep waiting after their connection has closed. Open connections never reach it.
    /// </summary>
    public const int MaxWaiting = 4096;

    private readonly Lock _gate = new();
    private int _waiting;
    private Task _asked = Task.CompletedTask;
    private Task<T?>? _next;

    /// <returns>An answer to a question that was begun after this call; null when there is none in time.</returns>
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
            return await mine.WaitAsync(patience, clock, stop).ConfigureAwait(false);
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
        await Task.Yield(); // leaves the caller's lock
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            (_asked, _next) = (_next!, null); // this very task
        }

        return await ask().WaitAsync(limit(), clock).ConfigureAwait(false);
    }
}

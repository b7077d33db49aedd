namespace HaAgent.Postgres.FileSystem;

/// <summary>A dedicated thread that performs file I/O for callers that must not block on a disk.</summary>
/// <remarks>
/// If the disk hangs, only this thread hangs. Each caller gets a <see cref="TimeoutException"/> after its own timeout.
/// </remarks>
public sealed class DiskThread : IDisposable
{
    private const int MaxQueueLength = 64;

    private readonly Queue<Action> _work = new();
    private readonly TimeProvider _clock;
    private readonly Thread _thread;
    private bool _isDisposed;

    public DiskThread(TimeProvider clock)
    {
        _clock = clock;
        _thread = new Thread(Run) { IsBackground = true, Name = "postgres-disk" };
        _thread.Start();
    }

    /// <summary>Queues an operation and returns its result.</summary>
    /// <exception cref="TimeoutException">
    /// The queue is full, or the operation did not finish within the timeout. In the second case, the operation may
    /// still run later.
    /// </exception>
    /// <exception cref="IOException">The operation threw this exception.</exception>
    public Task<T> RunAsync<T>(Func<T> operation, TimeSpan timeout)
    {
        lock (_work)
        {
            if (_isDisposed)
            {
                return Task.FromException<T>(new ObjectDisposedException(nameof(DiskThread)));
            }

            if (_work.Count == MaxQueueLength)
            {
                return Task.FromException<T>(
                    new TimeoutException("The disk is not responding: too many requests are queued.")
                );
            }

            // Task.WaitAsync would pass the result through the thread pool, also to a caller on the event loop.
            var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
            var timer = _clock.CreateTimer(
                _ => completion.TrySetException(new TimeoutException()),
                state: null,
                timeout,
                Timeout.InfiniteTimeSpan
            );
            _work.Enqueue(() => Execute(operation, completion, timer));
            Monitor.Pulse(_work);
            return completion.Task;
        }
    }

    /// <summary>Like <see cref="RunAsync"/>, but returns the default value after an I/O error or a timeout.</summary>
    public async Task<T?> TryRunAsync<T>(Func<T> operation, TimeSpan timeout)
    {
        try
        {
            return await RunAsync(operation, timeout).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TimeoutException)
        {
            return default;
        }
    }

    /// <summary>
    /// Lets the thread exit after the queued work. Does not wait for the thread, because the disk may hang.
    /// </summary>
    public void Dispose()
    {
        lock (_work)
        {
            _isDisposed = true;
            Monitor.Pulse(_work);
        }
    }

    private static void Execute<T>(Func<T> operation, TaskCompletionSource<T> completion, ITimer timer)
    {
        try
        {
            completion.TrySetResult(operation());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            completion.TrySetException(e);
        }

        timer.Dispose();
    }

    private void Run()
    {
        while (TakeNext() is { } work)
        {
            work();
        }
    }

    /// <summary>
    /// Waits for the next operation. Returns null once the queue is empty and this object is disposed.
    /// </summary>
    private Action? TakeNext()
    {
        lock (_work)
        {
            while (_work.Count == 0 && !_isDisposed)
            {
                Monitor.Wait(_work);
            }

            return _work.TryDequeue(out var work) ? work : null;
        }
    }
}

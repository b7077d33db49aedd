using System.Runtime.CompilerServices;

namespace HaAgent.Rest.Http;

/// <summary>
/// Runs the work of the REST API on one dedicated thread. Each client address has its own queue (a lane), and the lanes
/// are served round-robin.
/// </summary>
/// <remarks>
/// The DCS client needs the thread pool to renew the lease, so REST work must not queue in the pool. The REST thread
/// has normal rather than low priority, because it can block the HA loop by running a garbage collection or by holding
/// a lock. See docs/adr/0035-rest-load-is-bounded.md.
/// <para>
/// This class is neither a task scheduler nor a synchronization context. Code runs on the REST thread only from an
/// await of <see cref="Yield"/> until the next await that does not complete synchronously.
/// </para>
/// </remarks>
internal sealed class RestScheduler : IDisposable
{
    private readonly object _lock = new();
    private readonly Queue<Lane> _readyLanes = new();
    private readonly Queue<Action> _urgent = new();
    private bool _lastWorkWasUrgent;
    private bool _isDisposed;

    public RestScheduler() => new Thread(Run) { IsBackground = true, Name = "haagent-rest" }.Start();

    /// <summary>
    /// Returns an awaitable that queues the rest of the calling method in a lane, to continue on the REST thread.
    /// </summary>
    /// <param name="lane">
    /// Null for urgent work, which has its own queue and alternates with the work from the lanes.
    /// </param>
    /// <param name="owner">Identifies the work for <see cref="Expedite"/>.</param>
    public YieldAwaitable Yield(Lane? lane, object owner) => new(this, lane, owner);

    /// <summary>Makes the queued work of <paramref name="owner"/> urgent.</summary>
    public void Expedite(Lane lane, object owner)
    {
        lock (_lock)
        {
            for (var remaining = lane.Work.Count; remaining > 0; remaining--)
            {
                var work = lane.Work.Dequeue();
                if (work.Owner == owner)
                {
                    _urgent.Enqueue(work.Continuation);
                }
                else
                {
                    lane.Work.Enqueue(work);
                }
            }
        }
    }

    /// <summary>Lets the thread finish the queued work and exit. Later work runs on the thread pool.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            Monitor.Pulse(_lock);
        }
    }

    private void Post(Lane? lane, object owner, Action continuation)
    {
        lock (_lock)
        {
            if (_isDisposed)
            {
                ThreadPool.UnsafeQueueUserWorkItem(static run => run(), continuation, preferLocal: false);
                return;
            }

            if (lane is null)
            {
                _urgent.Enqueue(continuation);
            }
            else
            {
                lane.Work.Enqueue((owner, continuation));
                MarkReady(lane);
            }

            Monitor.Pulse(_lock);
        }
    }

    private void MarkReady(Lane lane)
    {
        if (!lane.IsReady && lane.Work.Count > 0)
        {
            lane.IsReady = true;
            _readyLanes.Enqueue(lane);
        }
    }

    private void Run()
    {
        // No exception handler is needed: the continuation of an async method stores any exception in the method's
        // task.
        while (WaitForWork() is { } continuation)
        {
            continuation();
        }
    }

    private Action? WaitForWork()
    {
        lock (_lock)
        {
            while (true)
            {
                // Urgent work alternates with normal work, so that urgent work cannot starve the lanes.
                _lastWorkWasUrgent = _urgent.Count > 0 && (!_lastWorkWasUrgent || _readyLanes.Count == 0);
                if (_lastWorkWasUrgent)
                {
                    return _urgent.Dequeue();
                }

                if (_readyLanes.TryDequeue(out var lane))
                {
                    lane.IsReady = false;
                    if (lane.Work.TryDequeue(out var work))
                    {
                        MarkReady(lane);
                        return work.Continuation;
                    }
                }
                else if (_isDisposed)
                {
                    return null;
                }
                else
                {
                    Monitor.Wait(_lock);
                }
            }
        }
    }

    /// <summary>The queued work of one client address. Protected by the scheduler's lock.</summary>
    internal sealed class Lane
    {
        public Queue<(object Owner, Action Continuation)> Work { get; } = new();

        public bool IsReady { get; set; }
    }

    internal readonly struct YieldAwaitable(RestScheduler scheduler, Lane? lane, object owner) : INotifyCompletion
    {
#pragma warning disable CA1822 // The await pattern requires instance members.
        public bool IsCompleted => false;

        public void GetResult()
        {
            // Yielding has no result and cannot fail.
        }
#pragma warning restore CA1822

        public YieldAwaitable GetAwaiter() => this;

        public void OnCompleted(Action continuation) => scheduler.Post(lane, owner, continuation);
    }
}

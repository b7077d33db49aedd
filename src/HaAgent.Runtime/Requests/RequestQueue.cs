using HaAgent.Core.State.Requests;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Requests;

/// <summary>The bounded, thread-safe queue of requests from the REST handlers to the HA loop.</summary>
public sealed class RequestQueue(TimeProvider clock)
{
    /// <summary>The maximum number of unfinished requests.</summary>
    public const int Capacity = 16;

    private readonly Lock _lock = new();
    private readonly List<PendingRequest> _pending = [];
    private long _lastId;

    /// <summary>Raised on the caller's thread after a request has been queued.</summary>
    public event Action? Enqueued;

    /// <summary>The ID of the newest request. IDs increase in the order of arrival.</summary>
    internal long LastId => Volatile.Read(ref _lastId);

    /// <summary>Queues a request.</summary>
    /// <returns>The pending request, or null if the queue is full.</returns>
    public PendingRequest? TryEnqueue(OperatorRequest request)
    {
        PendingRequest queued;
        lock (_lock)
        {
            _pending.RemoveAll(pending => pending.Finished.IsCompleted);
            if (_pending.Count >= Capacity)
            {
                return null;
            }

            queued = new PendingRequest(++_lastId, request, Instant.Now(clock));
            _pending.Add(queued);
        }

        Enqueued?.Invoke();
        return queued;
    }

    /// <summary>Returns the unfinished requests, oldest first.</summary>
    internal PendingRequest[] GetPending()
    {
        lock (_lock)
        {
            _pending.RemoveAll(pending => pending.Finished.IsCompleted);
            return [.. _pending];
        }
    }
}

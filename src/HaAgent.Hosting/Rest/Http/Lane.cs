using System.Runtime.CompilerServices;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>A queue of work that runs one item at a time. Lanes with the same parent take turns.</summary>
/// <param name="parent">Null for a lane that runs directly on the thread pool, and so uses at most one thread.</param>
/// <remarks>
/// Awaiting a lane queues the calling method up to its next wait. The scheduler is hidden from that code, so that the
/// DCS client, if a handler calls it, never resumes behind a flood.
/// </remarks>
internal sealed class Lane(Lane? parent = null) : INotifyCompletion
{
    private readonly TaskScheduler _scheduler = new ConcurrentExclusiveSchedulerPair(
        parent?._scheduler ?? TaskScheduler.Default,
        maxConcurrencyLevel: 1,
        maxItemsPerTask: parent is null ? -1 : 1
    ).ExclusiveScheduler;

#pragma warning disable CA1822 // The await pattern requires instance members.
    public bool IsCompleted => false;

    public void GetResult() { }
#pragma warning restore CA1822

    public Lane GetAwaiter() => this;

    public void OnCompleted(Action continuation) =>
        Task.Factory.StartNew(continuation, CancellationToken.None, TaskCreationOptions.HideScheduler, _scheduler);
}

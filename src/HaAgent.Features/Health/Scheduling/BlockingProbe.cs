using System.Collections.Concurrent;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Features.Health.Scheduling;

/// <summary>Runs a measurement that can block on a disk. Calls must not overlap.</summary>
/// <remarks>
/// The measurement starts on a thread of its own, because lease renewal needs the thread pool. No measurement starts
/// while the previous one hangs, so repeated requests cannot accumulate threads.
/// </remarks>
/// <param name="mayBlock">False to start the measurement on the calling thread, which takes less CPU time.</param>
internal sealed class BlockingProbe<T>(TimeProvider clock, bool mayBlock = true)
    where T : class
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(7);

    /// <summary>Starting a thread takes more CPU time than most measurements do.</summary>
    private static readonly ConcurrentStack<DiskThread> IdleThreads = [];

    private Task<T>? _running;

    /// <summary>Returns the result, or an error if the measurement throws or takes more than seven seconds.</summary>
    public async Task<(T? Value, string? Error)> RunAsync(Func<Task<T>> measure)
    {
        if (_running is { IsCompleted: false })
        {
            return (null, "an earlier attempt still hangs, probably on a disk");
        }

        _running = mayBlock ? StartAsync(measure) : measure();
        await ((Task)_running).WaitAsync(Timeout, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _running.IsCompletedSuccessfully
            ? (await _running, null)
            : (null, _running.Exception?.InnerException?.Message ?? "there was no result within 7 s; a disk may hang");
    }

    private static async Task<T> StartAsync(Func<Task<T>> measure)
    {
        var thread = IdleThreads.TryPop(out var idle) ? idle : new(TimeProvider.System);
        var started = await thread.RunAsync(async () => await measure(), System.Threading.Timeout.InfiniteTimeSpan);
        IdleThreads.Push(thread);
        return await started;
    }
}

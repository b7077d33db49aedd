using HaAgent.Model.Doctor;

namespace HaAgent.Doctor;

/// <summary>Runs a measurement that can block on a disk. Calls must not overlap.</summary>
/// <remarks>
/// The measurement starts on a thread of its own, because lease renewal needs the thread pool. No measurement starts
/// while the previous one hangs, so repeated requests cannot accumulate threads.
/// </remarks>
internal sealed class BlockingProbe<T>(TimeProvider clock)
    where T : class
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private Task<Measurement<T>>? _running;

    public Task<Measurement<T>> RunAsync(Func<T> measure) =>
        RunAsync(() => Task.FromResult(new Measurement<T>(measure(), Error: null)));

    /// <summary>Returns the result, or an error if the measurement fails or takes more than five seconds.</summary>
    public async Task<Measurement<T>> RunAsync(Func<Task<Measurement<T>>> measure)
    {
        if (_running is { IsCompleted: false })
        {
            return new(null, "an earlier attempt still hangs, probably on a disk");
        }

        _running = Task
            .Factory.StartNew(measure, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            .Unwrap();
        try
        {
            return await _running.WaitAsync(Timeout, clock);
        }
        catch (TimeoutException)
        {
            return new(null, "there was no result within 5 s; a disk may hang");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new(null, e.Message);
        }
    }
}

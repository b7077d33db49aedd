using System.Collections.Concurrent;
using System.Diagnostics;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Fleet;

/// <summary>Runs simulated time at the speed of real time, on a thread that accepts work from other threads.</summary>
internal sealed class RealTimeDriver : IDisposable
{
    private readonly ConcurrentQueue<(TimeSpan At, Action Run)> _inbox = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Thread _thread;
    private volatile bool _isDisposed;

    public RealTimeDriver()
    {
        _thread = new(Run) { IsBackground = true };
        _thread.Start();
    }

    /// <summary>Only the driver's thread may use this.</summary>
    public VirtualTime Time => field ??= new();

    /// <summary>How far simulated time is behind real time.</summary>
    public TimeSpan Delay => _clock.Elapsed - Time.Now;

    public void Post(Action action) => _inbox.Enqueue((_clock.Elapsed, action));

    public Task<T> InvokeAsync<T>(Func<T> function)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() => result.SetResult(function()));
        return result.Task;
    }

    public Task InvokeAsync(Action action) =>
        InvokeAsync(() =>
        {
            action();
            return true;
        });

    public void Dispose()
    {
        _isDisposed = true;
        _thread.Join();
    }

    private void Run()
    {
        while (!_isDisposed)
        {
            while (_inbox.TryDequeue(out var posted))
            {
                Time.At(posted.At, posted.Run);
            }

            if (!Time.RunNext(until: _clock.Elapsed))
            {
                Thread.Sleep(2);
            }
        }
    }
}

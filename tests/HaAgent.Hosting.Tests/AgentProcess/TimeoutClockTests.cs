using HaAgent.Hosting.AgentProcess;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Tests.AgentProcess;

public sealed class TimeoutClockTests : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(50);

    private readonly TimeoutClock _clock = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => _clock.Dispose();

    [Fact]
    public async Task FiresOnThreadPool_AfterEarlierTimerWasCanceled()
    {
        var fired = new TaskCompletionSource<(bool IsOnPool, Instant At)>();
        var startedAt = Instant.Now(_clock);
        var canceled = _clock.CreateTimer(static _ => { }, state: null, Delay / 2, Timeout.InfiniteTimeSpan);
        await using var timer = _clock.CreateTimer(
            _ => fired.SetResult((Thread.CurrentThread.IsThreadPoolThread, Instant.Now(_clock))),
            state: null,
            Delay,
            Timeout.InfiniteTimeSpan
        );
        await canceled.DisposeAsync();

        var (isOnPool, at) = await fired.Task.WaitAsync(WaitTimeout, Cancellation);

        Assert.True(isOnPool);
        Assert.True(at >= startedAt + Delay, "the timer fired early");
    }

    [Fact]
    public async Task SupportsPeriodicTimers()
    {
        using var timer = new PeriodicTimer(Delay, _clock);

        for (var tick = 0; tick < 2; tick++)
        {
            Assert.True(await timer.WaitForNextTickAsync(Cancellation).AsTask().WaitAsync(WaitTimeout, Cancellation));
        }
    }
}

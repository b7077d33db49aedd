using HaAgent.Testing;

namespace HaAgent.Shared.Agents;

/// <summary>
/// A stopped clock that holds back the single timer of length <paramref name="timeout"/> until the test fires it.
/// </summary>
internal sealed class HeldTimeoutClock(TimeSpan timeout) : StoppedClock
{
    private readonly TaskCompletionSource<ITimer> _held = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime != timeout)
        {
            return base.CreateTimer(callback, state, dueTime, period);
        }

        var timer = base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        _held.SetResult(timer);
        return timer;
    }

    /// <summary>Waits until the timer has been created, and fires it.</summary>
    public async Task ExpireAsync()
    {
        var timer = await _held.Task.WaitAsync(LongTimeoutClock.MinTimeout, TestContext.Current.CancellationToken);
        timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }
}

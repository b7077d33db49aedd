namespace HaAgent.Hosting.AgentProcess;

/// <summary>
/// The agent's clock for everything except the REST API. Most of its timers are timeouts that do not expire.
/// </summary>
/// <remarks>
/// A .NET timer wakes three threads at its due time even if it was canceled, whereas a canceled timer of this class
/// wakes none. In both cases the callbacks run on the thread pool. Changing a timer takes time proportional to the
/// number of timers, so this clock is not suitable for a timer per client connection.
/// </remarks>
internal sealed class TimeoutClock : TimeProvider, IDisposable
{
    private readonly AlarmThread _alarms = new("haagent-timeout");

    public override long TimestampFrequency => _alarms.TimestampFrequency;

    public override long GetTimestamp() => _alarms.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        period == Timeout.InfiniteTimeSpan
            ? _alarms.CreateTimer(
                _ => ThreadPool.UnsafeQueueUserWorkItem(callback.Invoke, state),
                null,
                dueTime,
                period
            )
            : base.CreateTimer(callback, state, dueTime, period);

    public void Dispose() => _alarms.Dispose();
}

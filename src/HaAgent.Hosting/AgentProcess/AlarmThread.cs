using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.AgentProcess;

/// <summary>A time provider whose timers fire on a dedicated thread.</summary>
/// <remarks>
/// .NET timers fire on the thread pool. If the pool were starved, the HA loop would sleep past the expiry of its lease
/// while PostgreSQL still accepts writes (invariant S2 in docs/develop/invariants.md). Also, .NET timers stop while the
/// machine is suspended, whereas the timers of this class keep counting. Callbacks run sequentially, so they must be
/// short.
/// </remarks>
internal sealed class AlarmThread : TimeProvider, IDisposable
{
    /// <summary>
    /// The assumed upper bound on this thread's scheduling delay, even on an overloaded machine. The safety check of
    /// <c>ttl</c>, <c>loop_wait</c> and <c>retry_timeout</c> relies on this bound.
    /// </summary>
    internal static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(1);

    private readonly BoottimeTimeProvider _clock = BoottimeTimeProvider.Instance;
    private readonly BoottimeTimer _timer = new();
    private readonly object _lock = new();
    private readonly PriorityQueue<Alarm, long> _pending = new();
    private bool _isDisposed;

    public AlarmThread(string threadName = "haagent-alarms") =>
        new Thread(Run)
        {
            IsBackground = true,
            Name = threadName,
            Priority = ThreadPriority.AboveNormal,
        }.Start();

    public override long TimestampFrequency => _clock.TimestampFrequency;

    /// <summary>When the earliest alarm is due. Without an alarm it is 0, which disarms the timer.</summary>
    private long FirstDueTime => _pending.TryPeek(out _, out var due) ? due : 0;

    public override long GetTimestamp() => _clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => _clock.GetUtcNow();

    /// <param name="period">Must be infinite, because periodic timers are not supported.</param>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var alarm = new Alarm(this, callback, state);
        alarm.Change(dueTime, period);
        return alarm;
    }

    /// <summary>Stops the thread. Pending alarms do not fire.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _timer.Set(1); // An absolute due time in the past wakes the thread, which then exits.
        }
    }

    private void Run()
    {
        while (WaitForNextAlarm() is { } alarm)
        {
            alarm.Fire();
        }

        _timer.Dispose();
    }

    /// <summary>Blocks until the earliest alarm is due. Returns null after disposal.</summary>
    private Alarm? WaitForNextAlarm()
    {
        while (true)
        {
            lock (_lock)
            {
                if (_isDisposed)
                {
                    return null;
                }

                if (_pending.Count > 0 && FirstDueTime <= GetTimestamp())
                {
                    return _pending.Dequeue();
                }

                _timer.Set(FirstDueTime);
            }

            _timer.Sleep();
        }
    }

    private void Schedule(Alarm alarm, TimeSpan dueTime)
    {
        lock (_lock)
        {
            if (_isDisposed)
            {
                return;
            }

            var previousFirst = FirstDueTime;
            _pending.Remove(alarm, out _, out _);
            if (dueTime >= TimeSpan.Zero)
            {
                _pending.Enqueue(alarm, GetTimestamp() + (long)(dueTime.TotalSeconds * TimestampFrequency));
            }

            // This also follows a removal, so that a canceled alarm does not wake the thread.
            if (FirstDueTime != previousFirst)
            {
                _timer.Set(FirstDueTime);
            }
        }
    }

    private sealed class Alarm(AlarmThread thread, TimerCallback callback, object? state) : ITimer
    {
        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (period != Timeout.InfiniteTimeSpan)
            {
                throw new NotSupportedException("Periodic alarms are not supported.");
            }

            thread.Schedule(this, dueTime);
            return true;
        }

        public void Dispose() => thread.Schedule(this, Timeout.InfiniteTimeSpan);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

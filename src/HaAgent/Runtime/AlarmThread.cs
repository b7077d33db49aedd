using HaAgent.Guard;

namespace HaAgent.Runtime;

/// <summary>A clock whose timers run on a thread of their own, whatever else the process does.</summary>
/// <remarks>
/// .NET's own timers run on the thread pool. If the pool is full of work that blocks, the loop would sleep past the end of its lease, while the
/// server is still writable (S2). .NET's timers also stop while the machine is suspended; these do not.
/// The callbacks run one after the other, so they must be quick.
/// </remarks>
internal sealed class AlarmThread : TimeProvider, IDisposable
{
    /// <summary>The proof of safety allows an alarm to be this late, on a machine that has no time for this thread.</summary>
    internal static readonly TimeSpan Latest = TimeSpan.FromSeconds(1);

    private readonly BoottimeTimeProvider _clock = BoottimeTimeProvider.Instance;
    private readonly BoottimeTimer _timer = new();
    private readonly object _gate = new();
    private readonly PriorityQueue<Alarm, long> _set = new();
    private bool _isDisposed;

    public AlarmThread() =>
        new Thread(Run)
        {
            IsBackground = true,
            Name = "haagent-alarms",
            Priority = ThreadPriority.AboveNormal,
        }.Start();

    public override long TimestampFrequency => _clock.TimestampFrequency;

    public override long GetTimestamp() => _clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => _clock.GetUtcNow();

    /// <param name="period">None: each fires once.</param>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var alarm = new Alarm(this, callback, state);
        alarm.Change(dueTime, period);
        return alarm;
    }

    /// <summary>No alarm fires any more.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _timer.Set(1); // long ago: the thread wakes, and ends
        }
    }

    private void Run()
    {
        while (Next() is { } alarm)
        {
            alarm.Fire();
        }

        _timer.Dispose();
    }

    /// <summary>Waits for the first alarm to be due; null at the end.</summary>
    private Alarm? Next()
    {
        while (true)
        {
            lock (_gate)
            {
                if (_isDisposed)
                {
                    return null;
                }

                var isAny = _set.TryPeek(out _, out var due);
                if (isAny && due <= GetTimestamp())
                {
                    return _set.Dequeue();
                }

                _timer.Set(isAny ? due : 0);
            }

            _timer.Sleep();
        }
    }

    private void Set(Alarm alarm, TimeSpan dueTime)
    {
        lock (_gate)
        {
            _set.Remove(alarm, out _, out _);
            if (dueTime < TimeSpan.Zero || _isDisposed)
            {
                return;
            }

            _set.Enqueue(alarm, GetTimestamp() + (long)(dueTime.TotalSeconds * TimestampFrequency));
            if (_set.Peek() == alarm)
            {
                _set.TryPeek(out _, out var first);
                _timer.Set(first);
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
                throw new NotSupportedException("An alarm fires once.");
            }

            thread.Set(this, dueTime);
            return true;
        }

        public void Dispose() => thread.Set(this, Timeout.InfiniteTimeSpan);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

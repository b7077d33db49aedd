using HaAgent.Model.Values;
using HaAgent.Runtime.Threading;

namespace HaAgent.Shared.Nodes;

/// <summary>A virtual clock that stands still while callbacks are queued, and then jumps to its next timer.</summary>
/// <remarks>The code under test and the timers all run on <see cref="EventLoop"/>, on one thread.</remarks>
internal sealed class VirtualClock : TimeProvider, IDisposable
{
    private readonly PriorityQueue<VirtualTimer, (long Due, long Order)> _timers = new();
    private long _ticks = Given.Now.Ticks;
    private long _order;

    public LoopContext EventLoop { get; } = new();

    public Instant Now => Instant.Now(this);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => _ticks;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + TimeSpan.FromTicks(_ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new VirtualTimer(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>
    /// Runs <paramref name="first"/> on the event loop, and then advances the clock by <paramref name="duration"/>.
    /// </summary>
    public void Run(TimeSpan duration, Action? first = null) => RunUntil(Now + duration, () => false, first);

    /// <summary>Advances the clock until the condition holds, and fails if it does not hold in time.</summary>
    public void RunUntil(Func<bool> condition, TimeSpan timeout)
    {
        RunUntil(Now + timeout, condition, null);
        Assert.True(condition(), $"the condition did not hold within {timeout}");
    }

    /// <summary>Advances the clock without running any timer, as if the process were not scheduled.</summary>
    public void Stall(TimeSpan duration) => _ticks += duration.Ticks;

    public void Dispose() => EventLoop.Dispose();

    private void RunUntil(Instant end, Func<bool> condition, Action? first)
    {
        var before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(EventLoop);
        try
        {
            first?.Invoke();
            EventLoop.RunPending();
            while (!condition() && _timers.TryPeek(out _, out var next) && next.Due <= end.Ticks)
            {
                var timer = _timers.Dequeue();
                _ticks = Math.Max(_ticks, next.Due);
                timer.Fire(next.Due);
                EventLoop.RunPending();
            }

            _ticks = condition() ? _ticks : Math.Max(_ticks, end.Ticks);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    private sealed class VirtualTimer(VirtualClock time, Action callback) : ITimer
    {
        private long _due = long.MaxValue;
        private TimeSpan _period;

        public void Fire(long due)
        {
            if (due != _due)
            {
                return; // the timer was changed or disposed
            }

            Set(_period);
            callback();
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _period = period;
            Set(dueTime);
            return true;
        }

        public void Dispose() => _due = long.MaxValue;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Set(TimeSpan due)
        {
            _due =
                due < TimeSpan.Zero || (due == TimeSpan.Zero && _due != long.MaxValue)
                    ? long.MaxValue
                    : time._ticks + due.Ticks;
            if (_due != long.MaxValue)
            {
                time._timers.Enqueue(this, (_due, time._order++));
            }
        }
    }
}

using HaAgent.Core.Model;
using HaAgent.Core.Pump;

namespace HaAgent.Core.Tests.Loop;

/// <summary>A virtual clock that stands still while callbacks are queued, and then jumps to its next timer.</summary>
/// <remarks>The code under test and the timers all run on <see cref="Pump"/>, on one thread.</remarks>
internal sealed class VirtualTime : TimeProvider, IDisposable
{
    private readonly PriorityQueue<Alarm, (long Due, long Order)> _set = new();
    private long _ticks = Given.Now.Ticks;
    private long _order;

    public LoopContext Pump { get; } = new();

    public Instant Now => Instant.Now(this);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => _ticks;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + TimeSpan.FromTicks(_ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var alarm = new Alarm(this, () => callback(state));
        alarm.Change(dueTime, period);
        return alarm;
    }

    /// <summary>
    /// Runs <paramref name="first"/> on the event loop, and then advances the clock by <paramref name="length"/>.
    /// </summary>
    public void Run(TimeSpan length, Action? first = null) => RunUntil(Now + length, () => false, first);

    /// <summary>Advances the clock until the condition holds, and fails if it does not hold in time.</summary>
    public void RunUntil(Func<bool> holds, TimeSpan atMost)
    {
        RunUntil(Now + atMost, holds, null);
        Assert.True(holds(), $"the condition did not hold within {atMost}");
    }

    public void Dispose() => Pump.Dispose();

    private void RunUntil(Instant end, Func<bool> holds, Action? first)
    {
        var before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(Pump);
        try
        {
            first?.Invoke();
            Pump.RunPending();
            while (!holds() && _set.TryPeek(out _, out var next) && next.Due <= end.Ticks)
            {
                var alarm = _set.Dequeue();
                _ticks = Math.Max(_ticks, next.Due);
                alarm.Fire(next.Due);
                Pump.RunPending();
            }

            _ticks = holds() ? _ticks : Math.Max(_ticks, end.Ticks);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    private sealed class Alarm(VirtualTime time, Action ring) : ITimer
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
            ring();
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
                time._set.Enqueue(this, (_due, time._order++));
            }
        }
    }
}

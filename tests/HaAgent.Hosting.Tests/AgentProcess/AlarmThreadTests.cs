using System.Collections.Concurrent;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Model.Values;
using HaAgent.Runtime.Threading;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.AgentProcess;

public sealed class AlarmThreadTests : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan ShortDelay = TimeSpan.FromMilliseconds(20);

    private readonly AlarmThread _alarms = new();
    private readonly ConcurrentQueue<(string Name, Instant At, string Thread)> _fired = [];

    public void Dispose() => _alarms.Dispose();

    [Fact]
    public async Task FiresInOrderOnOwnThread_AndNeverEarly()
    {
        var startedAt = Instant.Now(_alarms);
        using var distant = Schedule("distant", 3_600_000); // The following alarms must overtake this one.
        using var now = Schedule("now", 0);
        using var early = Schedule("early", 20);
        using var late = Schedule("late", 1000);
        await Eventually.HoldsAsync(
            "all have fired",
            WaitTimeout,
            () => _fired.Count == 3,
            TestContext.Current.CancellationToken
        );
        Assert.Equal(["now", "early", "late"], _fired.Select(alarm => alarm.Name));
        Assert.All(_fired, alarm => Assert.Equal("haagent-alarms", alarm.Thread));
        Assert.All(_fired.Zip([0, 20, 1000]), pair =>
            Assert.InRange(pair.First.At - startedAt, TimeSpan.FromMilliseconds(pair.Second), WaitTimeout)
        );
    }

    [Fact]
    public async Task DoesNotFire_WhenDisposedOrPostponed()
    {
        // The alarm thread runs these steps itself, so that no alarm can fire between them.
        using var setup = _alarms.CreateTimer(
            _ =>
            {
                var disposed = Schedule("dropped", 500);
                var postponed = Schedule("put off", 500);
                Schedule("last", 600);
                disposed.Dispose();
                postponed.Change(TimeSpan.FromHours(1), Timeout.InfiniteTimeSpan);
            },
            state: null,
            TimeSpan.Zero,
            Timeout.InfiniteTimeSpan
        );
        await Eventually.HoldsAsync(
            "the last has fired",
            WaitTimeout,
            () => !_fired.IsEmpty,
            TestContext.Current.CancellationToken
        );
        Assert.Equal("last", Assert.Single(_fired).Name);
    }

    [Fact]
    public void RejectsPeriodicTimers() =>
        Assert.Throws<NotSupportedException>(() =>
            _alarms.CreateTimer(static _ => { }, null, TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(1))
        );

    [Fact]
    public void WakesEventLoop_OnTimeoutOrSignal()
    {
        using var eventLoop = new LoopContext();
        var wake = new WakeUp();
        var woken = new List<(bool BySet, string? Thread)>();
        var sleeping = new Thread(() =>
            eventLoop.Run(async () =>
            {
                await SleepAsync(Instant.Now(_alarms) + ShortDelay);
                using var setter = _alarms.CreateTimer(_ => wake.Set(), null, ShortDelay, Timeout.InfiniteTimeSpan);
                await SleepAsync(Instant.Never);
                wake.Set();
                wake.Set();
                await SleepAsync(Instant.Never);
                await SleepAsync(Instant.Now(_alarms) + ShortDelay);
            })
        )
        {
            Name = "loop",
        };
        sleeping.Start();
        Assert.True(sleeping.Join(WaitTimeout), "the event loop did not wake up");
        Assert.Equal([(false, "loop"), (true, "loop"), (true, "loop"), (false, "loop")], woken);

        async Task SleepAsync(Instant until) =>
            woken.Add((await wake.SleepAsync(_alarms, until), Thread.CurrentThread.Name));
    }

    private ITimer Schedule(string name, int milliseconds) =>
        _alarms.CreateTimer(
            _ => _fired.Enqueue((name, Instant.Now(_alarms), Thread.CurrentThread.Name ?? "")),
            null,
            TimeSpan.FromMilliseconds(milliseconds),
            Timeout.InfiniteTimeSpan
        );
}

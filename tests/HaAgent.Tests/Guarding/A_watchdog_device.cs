using HaAgent.Configuration.Options;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Guarding;
using HaAgent.Tests.Given;
using Microsoft.Extensions.Logging;

namespace HaAgent.Tests.Guarding;

/// <summary>Tests the watchdog with a named pipe instead of a device, and with a manual clock.</summary>
public sealed class A_watchdog_device : IDisposable
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan HalfASecond = TimeSpan.FromSeconds(0.5);

    private readonly WatchdogDouble _device = new();
    private readonly ManualClock _clock = new();
    private readonly WrittenLog _log = new();

    private WatchdogOptions Required => new(WatchdogMode.Required, _device.Path, TimeSpan.FromSeconds(5), IsPipe: true);

    private Instant Now => Instant.Now(_clock);

    public void Dispose() => _device.Dispose();

    [Fact]
    public void Gets_what_is_left_of_the_lease_less_the_margin_and_less_each_time()
    {
        using var watchdog = Create(Required);
        Assert.False(watchdog.IsActive);
        Assert.Equal("", _device.Told()); // Opening the device would start its timer.

        Assert.True(watchdog.Watch(LeaseFrom(Now)));
        Assert.True(watchdog.IsActive);
        Assert.Equal("Ctimeout=24\n1", _device.Told());

        _clock.Advance(HalfASecond);
        watchdog.Feed();
        Assert.Equal("1", _device.Told());

        _clock.Advance(HalfASecond);
        watchdog.Feed();
        Assert.Equal("Ctimeout=23\n1", _device.Told());
    }

    /// <summary>
    /// The lease runs from when the renewal was sent. Counting the full timeout from the response would be unsafe.
    /// </summary>
    [Fact]
    public void Gets_less_when_the_answer_of_the_store_took_long()
    {
        using var watchdog = Create(Required);
        var sent = Now;
        _clock.Advance(TimeSpan.FromSeconds(9));
        watchdog.Watch(LeaseFrom(sent));
        Assert.Equal("Ctimeout=15\n1", _device.Told());
    }

    [Fact]
    public void Is_told_at_once_of_a_lease_that_got_shorter()
    {
        using var watchdog = Create(Required);
        watchdog.Watch(LeaseFrom(Now));
        _device.Told();
        watchdog.Watch(Now + TimeSpan.FromSeconds(10));
        Assert.Equal("Ctimeout=5\n1", _device.Told());
    }

    [Fact]
    public void Is_stopped_when_nothing_here_can_write_any_more_and_used_again_later()
    {
        using var watchdog = Create(Required);
        watchdog.Watch(LeaseFrom(Now));
        _device.Told();
        watchdog.Release();
        watchdog.Feed();
        Assert.Equal("V", _device.Told());
        Assert.False(watchdog.IsActive);
        watchdog.Feed();
        Assert.Equal("", _device.Told());

        watchdog.Watch(LeaseFrom(Now));
        Assert.Equal("Ctimeout=24\n1", _device.Told());
    }

    [Fact]
    public void Goes_on_when_the_agent_ends_beside_a_server_that_can_write()
    {
        using (var watchdog = Create(Required))
        {
            watchdog.Watch(LeaseFrom(Now));
            _device.Told();
        }

        Assert.Equal("", _device.Told());
    }

    [Fact]
    public void That_a_killed_agent_left_running_is_stopped_when_its_server_is_gone_too()
    {
        using var watchdog = Create(Required, isLeftRunning: true);
        watchdog.Feed();
        Assert.Equal("", _device.Told()); // It is not known yet whether a server is running.
        watchdog.Release();
        watchdog.Feed();
        Assert.Equal("V", _device.Told());
    }

    [Fact]
    public void That_is_required_and_cannot_be_opened_keeps_the_node_from_leading()
    {
        var missing = Required with { Device = _device.Path + "1" };
        using var watchdog = Create(missing);
        Assert.Equal(missing.Device + ": No such file or directory", watchdog.Problem);
        Assert.Contains("This node will not lead", Assert.Single(_log.Of(LogLevel.Warning)), StringComparison.Ordinal);
        Assert.False(watchdog.Watch(LeaseFrom(Now)));
        Assert.NotNull(watchdog.Problem);

        watchdog.Use(Required);
        Assert.Null(watchdog.Problem);
        Assert.True(watchdog.Watch(LeaseFrom(Now)));
    }

    [Fact]
    public void That_is_not_required_may_be_missing()
    {
        using var watchdog = Create(Required with { Mode = WatchdogMode.Automatic, Device = _device.Path + "1" });
        Assert.True(watchdog.Watch(LeaseFrom(Now)));
        Assert.Null(watchdog.Problem);
        Assert.False(watchdog.IsActive);
        Assert.Empty(_log.Of(LogLevel.Warning));
    }

    [Fact]
    public void That_takes_a_longer_time_than_it_was_given_is_stopped_and_not_used_until_a_reload()
    {
        using var watchdog = Create(Required, open: options => new MinutesOnly(options.Device));
        Assert.False(watchdog.Watch(LeaseFrom(Now)));
        Assert.Equal("V", _device.Told());
        Assert.Equal($"{_device.Path} cannot be set to reset this host after 24 s", watchdog.Problem);

        Assert.False(watchdog.Watch(LeaseFrom(Now)));
        Assert.Equal("", _device.Told());
        watchdog.Use(Required);
        Assert.Null(watchdog.Problem);
    }

    [Fact]
    public void That_cannot_take_a_short_time_gets_food_as_long_as_its_shortest_ends_before_the_lease()
    {
        using var watchdog = Create(Required, open: options => new FiveSecondsAtLeast(options.Device));
        watchdog.Watch(LeaseFrom(Now));
        var fed = Now;
        for (var left = Ttl; left > TimeSpan.Zero; left -= HalfASecond)
        {
            _clock.Advance(HalfASecond);
            watchdog.Feed();
            fed = _device.Told().Length > 0 ? Now : fed;
        }

        Assert.InRange((fed - new Instant(1)).TotalSeconds, 23, 24);
    }

    [Fact]
    public void Is_stopped_by_a_reload_that_switches_it_off()
    {
        using var watchdog = Create(Required);
        watchdog.Watch(LeaseFrom(Now));
        _device.Told();
        watchdog.Use(Required with { Mode = WatchdogMode.Off });
        Assert.Equal("V", _device.Told());
        Assert.True(watchdog.Watch(LeaseFrom(Now)));
        Assert.Equal("", _device.Told());
    }

    private static Instant LeaseFrom(Instant sent) => LeaseTimes.From(sent, Ttl).LeaseEnd;

    /// <summary>Does not start the keepalive thread, so the tests control when the device is updated.</summary>
    private Watchdog Create(
        WatchdogOptions options,
        bool isLeftRunning = false,
        Func<WatchdogOptions, WatchdogDevice>? open = null
    ) => new(options, isLeftRunning, () => Ttl, _clock, _log, open);

    private sealed class MinutesOnly(string path) : WatchdogPipe(path)
    {
        protected override int? Take(int seconds) => (seconds + 59) / 60 * 60;
    }

    private sealed class FiveSecondsAtLeast(string path) : WatchdogPipe(path)
    {
        protected override int? Take(int seconds) => seconds < 5 ? null : seconds;
    }
}

using HaAgent.Core.State.Lease;
using HaAgent.Hosting.Guarding;
using HaAgent.Model.Values;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Hosting.Tests.Guarding;

/// <summary>Tests the watchdog with a named pipe instead of a device, and with a manual clock.</summary>
public sealed class WatchdogTests : IDisposable
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan HalfASecond = TimeSpan.FromSeconds(0.5);

    private readonly FakeWatchdogDevice _device = new();
    private readonly FakeTimeProvider _clock = FakeClocks.AtBoot();
    private readonly CapturedLog _log = new();

    private WatchdogOptions Required => new(WatchdogMode.Required, _device.Path, TimeSpan.FromSeconds(5), IsPipe: true);

    private Instant Now => Instant.Now(_clock);

    public void Dispose() => _device.Dispose();

    [Fact]
    public void SetsTimeoutToRemainingLeaseMinusMargin()
    {
        using var watchdog = Create(Required);
        Assert.False(watchdog.IsActive);
        Assert.Equal("", _device.ReadCommands()); // Opening the device would start its timer.

        Assert.True(watchdog.TryArm(GetLeaseEnd(Now)));
        Assert.True(watchdog.IsActive);
        Assert.Equal("Ctimeout=24\n1", _device.ReadCommands());

        _clock.Advance(HalfASecond);
        watchdog.UpdateDevice();
        Assert.Equal("1", _device.ReadCommands());

        _clock.Advance(HalfASecond);
        watchdog.UpdateDevice();
        Assert.Equal("Ctimeout=23\n1", _device.ReadCommands());
    }

    /// <summary>
    /// The lease is counted from the time when the renewal was sent. A timeout counted from the response could outlast
    /// the lease.
    /// </summary>
    [Fact]
    public void SetsShorterTimeout_WhenRenewalWasSlow()
    {
        using var watchdog = Create(Required);
        var sent = Now;
        _clock.Advance(TimeSpan.FromSeconds(9));
        watchdog.TryArm(GetLeaseEnd(sent));
        Assert.Equal("Ctimeout=15\n1", _device.ReadCommands());
    }

    [Fact]
    public void UpdatesDeviceImmediately_WhenLeaseShrinks()
    {
        using var watchdog = Create(Required);
        watchdog.TryArm(GetLeaseEnd(Now));
        _device.ReadCommands();
        watchdog.TryArm(Now + TimeSpan.FromSeconds(10));
        Assert.Equal("Ctimeout=5\n1", _device.ReadCommands());
    }

    [Fact]
    public void StopsAndRestartsDevice_WhenReleasedAndArmedAgain()
    {
        using var watchdog = Create(Required);
        watchdog.TryArm(GetLeaseEnd(Now));
        _device.ReadCommands();
        watchdog.Release();
        watchdog.UpdateDevice();
        Assert.Equal("V", _device.ReadCommands());
        Assert.False(watchdog.IsActive);
        watchdog.UpdateDevice();
        Assert.Equal("", _device.ReadCommands());

        watchdog.TryArm(GetLeaseEnd(Now));
        Assert.Equal("Ctimeout=24\n1", _device.ReadCommands());
    }

    [Fact]
    public void LeavesDeviceRunning_WhenDisposedWhileArmed()
    {
        using (var watchdog = Create(Required))
        {
            watchdog.TryArm(GetLeaseEnd(Now));
            _device.ReadCommands();
        }

        Assert.Equal("", _device.ReadCommands());
    }

    [Fact]
    public void StopsDeviceOfKilledAgent_WhenReleased()
    {
        using var watchdog = Create(Required, isLeftRunning: true);
        watchdog.UpdateDevice();
        Assert.Equal("", _device.ReadCommands()); // It is not known yet whether a server is running.
        watchdog.Release();
        watchdog.UpdateDevice();
        Assert.Equal("V", _device.ReadCommands());
    }

    [Fact]
    public void PreventsLeadership_WhenRequiredDeviceIsMissing()
    {
        var missing = Required with { Device = _device.Path + "1" };
        using var watchdog = Create(missing);
        Assert.Equal(missing.Device + ": No such file or directory", watchdog.Problem);
        Assert.Contains(
            "This node will not lead",
            Assert.Single(_log.GetLines(LogLevel.Warning)),
            StringComparison.Ordinal
        );
        Assert.False(watchdog.TryArm(GetLeaseEnd(Now)));
        Assert.Equal(missing.Device + ": No such file or directory", watchdog.Problem);

        watchdog.ApplyOptions(Required);
        Assert.Null(watchdog.Problem);
        Assert.True(watchdog.TryArm(GetLeaseEnd(Now)));
    }

    [Fact]
    public void ToleratesMissingDevice_WhenNotRequired()
    {
        using var watchdog = Create(Required with { Mode = WatchdogMode.Automatic, Device = _device.Path + "1" });
        Assert.True(watchdog.TryArm(GetLeaseEnd(Now)));
        Assert.Null(watchdog.Problem);
        Assert.Equal(_device.Path + "1: No such file or directory", watchdog.DeviceError);
        Assert.False(watchdog.IsActive);
        Assert.Empty(_log.GetLines(LogLevel.Warning));
    }

    [Fact]
    public void DisablesDeviceUntilReload_WhenItRoundsTimeoutUp()
    {
        using var watchdog = Create(Required, open: options => new WholeMinutesDevice(options.Device));
        Assert.False(watchdog.TryArm(GetLeaseEnd(Now)));
        Assert.Equal("V", _device.ReadCommands());
        Assert.Equal($"{_device.Path} cannot be set to reset this host after 24 s", watchdog.Problem);

        Assert.False(watchdog.TryArm(GetLeaseEnd(Now)));
        Assert.Equal("", _device.ReadCommands());
        watchdog.ApplyOptions(Required);
        Assert.Null(watchdog.Problem);
    }

    [Fact]
    public void SendsKeepalives_WhileMinimumTimeoutFitsInLease()
    {
        using var watchdog = Create(Required, open: options => new MinFiveSecondsDevice(options.Device));
        watchdog.TryArm(GetLeaseEnd(Now));
        var lastKeepalive = Now;
        for (var remaining = Ttl; remaining > TimeSpan.Zero; remaining -= HalfASecond)
        {
            _clock.Advance(HalfASecond);
            watchdog.UpdateDevice();
            lastKeepalive = _device.ReadCommands().Length > 0 ? Now : lastKeepalive;
        }

        Assert.InRange((lastKeepalive - new Instant(1)).TotalSeconds, 23, 24);
    }

    [Fact]
    public void StopsDevice_WhenTtlIsLoweredBelowItsMinimumTimeout()
    {
        var ttl = Ttl;
        using var watchdog = new Watchdog(
            Required,
            false,
            () => ttl,
            _clock,
            _log,
            options => new MinFiveSecondsDevice(options.Device)
        );
        watchdog.TryArm(GetLeaseEnd(Now));
        _device.ReadCommands();

        ttl = TimeSpan.FromSeconds(5);
        watchdog.TryArm(LeaseTimes.From(Now, ttl).LeaseEnd);
        Assert.Equal("V", _device.ReadCommands());
        Assert.Equal($"{_device.Path} cannot be set to reset this host after 3 s", watchdog.Problem);
    }

    [Fact]
    public void StopsDevice_WhenReloadTurnsItOff()
    {
        using var watchdog = Create(Required);
        watchdog.TryArm(GetLeaseEnd(Now));
        _device.ReadCommands();
        watchdog.ApplyOptions(Required with { Mode = WatchdogMode.Off });
        Assert.Equal("V", _device.ReadCommands());
        Assert.True(watchdog.TryArm(GetLeaseEnd(Now)));
        Assert.Equal("", _device.ReadCommands());
    }

    private static Instant GetLeaseEnd(Instant sent) => LeaseTimes.From(sent, Ttl).LeaseEnd;

    /// <summary>
    /// Creates a watchdog without its keepalive thread, so that the tests control when the device is updated.
    /// </summary>
    private Watchdog Create(
        WatchdogOptions options,
        bool isLeftRunning = false,
        Func<WatchdogOptions, WatchdogDevice>? open = null
    ) => new(options, isLeftRunning, () => Ttl, _clock, _log, open);

    private sealed class WholeMinutesDevice(string path) : WatchdogPipe(path)
    {
        protected override int? WriteTimeout(int seconds) => (seconds + 59) / 60 * 60;
    }

    private sealed class MinFiveSecondsDevice(string path) : WatchdogPipe(path)
    {
        protected override int? WriteTimeout(int seconds) => seconds < 5 ? null : seconds;
    }
}

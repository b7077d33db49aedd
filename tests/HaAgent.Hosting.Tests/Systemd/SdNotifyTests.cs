using System.Globalization;
using System.Net.Sockets;
using System.Text;
using HaAgent.Hosting.Systemd;
using HaAgent.Platform.Linux;
using HaAgent.Shared.Agents;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Systemd;

public class SdNotifyTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void SendsNotifications_OnPathOrAbstractSocket(bool isAbstract)
    {
        using var directory = TempDirectory.Create("run");
        var name = isAbstract ? $"@haagent-test-{Guid.NewGuid():N}" : Path.Join(directory.Path, "notify");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified)
        {
            ReceiveTimeout = 20_000,
        };
        systemd.Bind(new UnixDomainSocketEndPoint(isAbstract ? "\0" + name[1..] : name));
        using var notify = new SdNotify(name, "30000000");
        Assert.Equal(TimeSpan.FromSeconds(30), notify.WatchdogInterval);

        notify.SetStatus("primary, timeline 3", sendNow: false);
        Assert.True(notify.SendReady());
        Assert.Equal("READY=1\nSTATUS=primary, timeline 3", Receive(systemd));
        var before = LinuxClock.Nanoseconds(LinuxClock.Monotonic) / 1000;
        Assert.True(notify.SendReloading());
        var reloading = Receive(systemd).Split('\n');
        Assert.Equal("RELOADING=1", reloading[0]);
        var at = long.Parse(reloading[1]["MONOTONIC_USEC=".Length..], CultureInfo.InvariantCulture);
        Assert.InRange(at, before, LinuxClock.Nanoseconds(LinuxClock.Monotonic) / 1000);
        notify.SetStatus("two\nlines", sendNow: true);
        Assert.Equal("STATUS=two lines", Receive(systemd));
        Assert.True(notify.SendWatchdog());
        Assert.Equal("WATCHDOG=1", Receive(systemd));
        notify.SetStatus("shutting down", sendNow: false);
        Assert.True(notify.SendStopping(TimeSpan.FromSeconds(1)));
        Assert.Equal("STOPPING=1\nEXTEND_TIMEOUT_USEC=1000000\nSTATUS=shutting down", Receive(systemd));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("relative")]
    [InlineData("/no/such/socket")]
    public void DoesNothing_WithoutSystemd(string? name)
    {
        using var notify = new SdNotify(name, watchdogMicroseconds: null);
        Assert.False(notify.SendReady());
        Assert.Null(notify.WatchdogInterval);
    }

    [Fact]
    public void DoesNotBlock_WhenSystemdDoesNotRead()
    {
        using var directory = TempDirectory.Create("run");
        var name = Path.Join(directory.Path, "notify");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(name));
        using var notify = new SdNotify(name, watchdogMicroseconds: null);
        var sent = Enumerable.Range(0, 10_000).Count(_ => notify.SendWatchdog());
        Assert.InRange(sent, 1, 9_999);
    }

    [Fact]
    public void RepeatsReady_WhenFirstAttemptFailed()
    {
        using var directory = TempDirectory.Create("run");
        var name = Path.Join(directory.Path, "notify");
        using var notify = new SdNotify(name, watchdogMicroseconds: null);
        Assert.False(notify.SendReady());
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified)
        {
            ReceiveTimeout = 20_000,
        };
        systemd.Bind(new UnixDomainSocketEndPoint(name));
        Assert.True(notify.SendWatchdog());
        Assert.True(notify.SendWatchdog());
        Assert.Equal(("READY=1\nWATCHDOG=1", "WATCHDOG=1"), (Receive(systemd), Receive(systemd)));
    }

    [Fact]
    public void StopsKeepalives_WhenThreadPoolIsStarved()
    {
        using var directory = TempDirectory.Create("run");
        var name = Path.Join(directory.Path, "notify");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(name));
        using var notify = new SdNotify(name, watchdogMicroseconds: null);
        var pool = new Queue<Action>();
        var clock = FakeClocks.AtBoot();
        var keepalive = new SystemdKeepalive(notify, clock, pool.Enqueue);

        keepalive.OnCycleCompleted();
        Assert.Equal("WATCHDOG=1", Receive(systemd));
        clock.Advance(TimeSpan.FromSeconds(6));
        keepalive.OnCycleCompleted();
        keepalive.OnCycleCompleted();
        Assert.Equal(0, systemd.Available);
        Assert.Single(pool).Invoke();
        Assert.Equal(0, systemd.Available);
        keepalive.OnCycleCompleted();
        Assert.Equal("WATCHDOG=1", Receive(systemd));
    }

    private static string Receive(Socket socket)
    {
        var buffer = new byte[4096];
        return Encoding.UTF8.GetString(buffer, 0, socket.Receive(buffer));
    }
}

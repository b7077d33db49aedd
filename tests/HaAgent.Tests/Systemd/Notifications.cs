using System.Globalization;
using System.Net.Sockets;
using System.Text;
using HaAgent.Guard;
using HaAgent.Runtime;
using HaAgent.Systemd;
using HaAgent.Testing;
using HaAgent.Tests.Given;

namespace HaAgent.Tests.Systemd;

public class Notifications
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reach_the_manager_on_either_kind_of_socket(bool isAbstract)
    {
        using var folder = TempFolder.Create("run");
        var name = isAbstract ? $"@haagent-test-{Guid.NewGuid():N}" : Path.Join(folder.Path, "notify");
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified)
        {
            ReceiveTimeout = 20_000,
        };
        manager.Bind(new UnixDomainSocketEndPoint(isAbstract ? "\0" + name[1..] : name));
        using var notify = new SdNotify(name, "30000000");
        Assert.Equal(TimeSpan.FromSeconds(30), notify.WatchdogInterval);

        notify.Status("primary, timeline 3", isToldNow: false);
        Assert.True(notify.Ready());
        Assert.Equal("READY=1\nSTATUS=primary, timeline 3", Receive(manager));
        var before = LinuxClock.Nanoseconds(LinuxClock.Monotonic) / 1000;
        Assert.True(notify.Reloading());
        var reloading = Receive(manager).Split('\n');
        Assert.Equal("RELOADING=1", reloading[0]);
        var at = long.Parse(reloading[1]["MONOTONIC_USEC=".Length..], CultureInfo.InvariantCulture);
        Assert.InRange(at, before, LinuxClock.Nanoseconds(LinuxClock.Monotonic) / 1000);
        notify.Status("two\nlines", isToldNow: true);
        Assert.Equal("STATUS=two lines", Receive(manager));
        Assert.True(notify.Watchdog());
        Assert.Equal("WATCHDOG=1", Receive(manager));
        notify.Status("shutting down", isToldNow: false);
        Assert.True(notify.Stopping(TimeSpan.FromSeconds(1)));
        Assert.Equal("STOPPING=1\nEXTEND_TIMEOUT_USEC=1000000\nSTATUS=shutting down", Receive(manager));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("relative")]
    [InlineData("/no/such/socket")]
    public void Are_no_matter_without_a_manager(string? name)
    {
        using var notify = new SdNotify(name, watchdogMicroseconds: null);
        Assert.False(notify.Ready());
        Assert.Null(notify.WatchdogInterval);
    }

    [Fact]
    public void Never_block_on_a_manager_that_does_not_read()
    {
        using var folder = TempFolder.Create("run");
        var name = Path.Join(folder.Path, "notify");
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(name));
        using var notify = new SdNotify(name, watchdogMicroseconds: null);
        var sent = Enumerable.Range(0, 10_000).Count(_ => notify.Watchdog());
        Assert.InRange(sent, 1, 9_999);
    }

    [Fact]
    public void Of_readiness_are_made_up_for_when_the_manager_took_none()
    {
        using var folder = TempFolder.Create("run");
        var name = Path.Join(folder.Path, "notify");
        using var notify = new SdNotify(name, watchdogMicroseconds: null);
        Assert.False(notify.Ready());
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified)
        {
            ReceiveTimeout = 20_000,
        };
        manager.Bind(new UnixDomainSocketEndPoint(name));
        Assert.True(notify.Watchdog());
        Assert.True(notify.Watchdog());
        Assert.Equal(("READY=1\nWATCHDOG=1", "WATCHDOG=1"), (Receive(manager), Receive(manager)));
    }

    [Fact]
    public void Of_life_wait_for_the_thread_pool_as_well_as_for_the_loop()
    {
        using var folder = TempFolder.Create("run");
        var name = Path.Join(folder.Path, "notify");
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(name));
        using var notify = new SdNotify(name, watchdogMicroseconds: null);
        var pool = new Queue<Action>();
        var clock = new ManualClock();
        var sign = new SignOfLife(notify, clock, pool.Enqueue);

        sign.LoopHasTurned();
        Assert.Equal("WATCHDOG=1", Receive(manager));
        clock.Advance(TimeSpan.FromSeconds(6));
        sign.LoopHasTurned();
        sign.LoopHasTurned();
        Assert.Equal(0, manager.Available);
        Assert.Single(pool).Invoke();
        Assert.Equal(0, manager.Available);
        sign.LoopHasTurned();
        Assert.Equal("WATCHDOG=1", Receive(manager));
    }

    private static string Receive(Socket socket)
    {
        var buffer = new byte[4096];
        return Encoding.UTF8.GetString(buffer, 0, socket.Receive(buffer));
    }
}

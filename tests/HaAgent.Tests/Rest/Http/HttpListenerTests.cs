using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using HaAgent.Model.Values;
using HaAgent.Rest.Http;
using HaAgent.Rest.Tls;
using HaAgent.Testing;
using HaAgent.Tests.Support;
using Microsoft.Extensions.Logging;
using HttpListener = HaAgent.Rest.Http.HttpListener;

namespace HaAgent.Tests.Rest.Http;

/// <summary>
/// Tests the listener with request handlers that the test controls. An "action" is a request that changes state, such
/// as a POST.
/// </summary>
public sealed class HttpListenerTests : IDisposable
{
    private const string Action = "POST /wait HTTP/1.0\r\n\r\n";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly CapturedLog _log = new();
    private readonly TaskCompletionSource<HttpReply> _reply = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _waiting;

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    private ListenerContext Context
    {
        get
        {
            var clock = TestApiServer.Clock;
            var writer = new ReplyWriter(clock, "test", []);
            return new ListenerContext(
                HandleAsync,
                writer,
                writer,
                new TlsAcceptor(clock, _log),
                clock,
                TimeSpan.FromMinutes(5)
            )
            {
                Logger = _log,
                OpenFileLimit = 65536,
                ReleaseMemory = () => { },
            };
        }
    }

    public void Dispose() => _log.Dispose();

    [Fact]
    public async Task UsesAtMostHalfOfFileDescriptors_EvenWhenHandlersWait()
    {
        await using var listener = await StartAsync(Context with { OpenFileLimit = 40 });
        using var clients = new RawClients(listener.Addresses[0].Port);
        for (var host = 1; host <= 40; host++)
        {
            await clients.ConnectAsync(host, "GET /wait HTTP/1.0\r\n\r\n");
            await Eventually.HoldsAsync("the handler to wait", Timeout, () => _waiting == host, TestToken);
        }

        Assert.Equal(200, await clients.SendAsync(host: 99));
        await Eventually.HoldsAsync("at most 20 connections", Timeout, () => listener.ConnectionCount <= 20, TestToken);
        _reply.SetResult(HttpReply.StatusOnly(200));
    }

    [Fact]
    public async Task RefusesFurtherActionsFromOneAddress_WhileTooManyAreInProgress()
    {
        await using var listener = await StartAsync(Context);
        using var clients = new RawClients(listener.Addresses[0].Port);
        var first = await clients.ConnectAsync(host: 1, Action);
        const int limit = ConnectionTable.MaxActionsPerAddress;
        for (var i = 1; i < limit; i++)
        {
            await clients.ConnectAsync(host: 1, Action);
        }

        await Eventually.HoldsAsync("all to wait", Timeout, () => _waiting == limit, TestToken);
        Assert.Equal(503, await clients.SendAsync(host: 1, Action));
        Assert.Equal(200, await clients.SendAsync(host: 1));
        Assert.Equal(200, await clients.SendAsync(host: 2, "POST /now HTTP/1.0\r\n\r\n"));

        _reply.SetResult(HttpReply.StatusOnly(200));
        Assert.Equal(200, (await TestApiServer.ReadToEndAsync(first)).Code);
        Assert.Equal(200, await clients.SendAsync(host: 1, Action));
    }

    [Fact]
    public async Task AcceptsFirstActionFromAddress_WhenOthersHaveReachedTotalLimit()
    {
        await using var listener = await StartAsync(Context);
        using var clients = new RawClients(listener.Addresses[0].Port);
        for (var i = 0; i < ConnectionTable.MaxActions; i++)
        {
            await clients.ConnectAsync(host: 1 + (i % 4), Action);
        }

        await Eventually.HoldsAsync("all to wait", Timeout, () => _waiting == ConnectionTable.MaxActions, TestToken);
        Assert.Equal(503, await clients.SendAsync(host: 1, Action));
        Assert.Equal(200, await clients.SendAsync(host: 9, "POST /body HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}"));
        _reply.SetResult(HttpReply.StatusOnly(200));
    }

    [Fact]
    public async Task RefusesLargeBodyButAcceptsSmallOne_UnderLoad()
    {
        await using var listener = await StartAsync(Context);
        using var clients = new RawClients(listener.Addresses[0].Port);
        for (var i = 0; i < 20; i++)
        {
            await clients.ConnectAsync(host: 1, Action);
        }

        await Eventually.HoldsAsync("all to wait", Timeout, () => _waiting == 20, TestToken);
        var large = "POST /body HTTP/1.0\r\nContent-Length: 1000000\r\n\r\n" + new string('a', 1_000_000);
        Assert.Equal(503, await clients.SendAsync(host: 1, large));
        Assert.Equal(200, await clients.SendAsync(host: 1, "POST /body HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}"));
        _reply.SetResult(HttpReply.StatusOnly(200));
    }

    [Fact]
    public async Task AcceptsActions_WhileOthersWaitForTheirBodies()
    {
        await using var listener = await StartAsync(Context);
        using var clients = new RawClients(listener.Addresses[0].Port);
        for (var host = 1; host <= ConnectionTable.MaxActions; host++)
        {
            await clients.ConnectAsync(host, "POST /body HTTP/1.0\r\nContent-Length: 2\r\n\r\n");
        }

        await Eventually.HoldsAsync("all to wait", Timeout, () => _waiting == ConnectionTable.MaxActions, TestToken);
        Assert.Equal(200, await clients.SendAsync(host: 99, "POST /body HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}"));
    }

    [Fact]
    [Slow]
    public async Task ReleasesMemory_AfterTheLoadHasEnded()
    {
        var released = new TaskCompletionSource();
        await using var listener = await StartAsync(Context with { ReleaseMemory = () => released.TrySetResult() });
        using (var clients = new RawClients(listener.Addresses[0].Port))
        {
            for (var i = 0; i < 200; i++)
            {
                await clients.ConnectAsync(host: 1);
            }

            await Eventually.HoldsAsync(
                "all to be accepted",
                Timeout,
                () => listener.ConnectionCount == 200,
                TestToken
            );
        }

        await released.Task.WaitAsync(Timeout, TestToken);
    }

    [Fact]
    public async Task LogsAndRetries_WhenAcceptFails()
    {
        using var transport = new SocketTransport(backlog: 5, Context);
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var listener = transport.CreateListener(socket);

        var accepting = listener.AcceptAsync(TestToken).AsTask(); // Accepting fails until the socket listens.
        await Eventually.HoldsAsync(
            "two attempts",
            Timeout,
            () => _log.GetLines(LogLevel.Error).Length >= 2,
            TestToken
        );
        socket.Listen();
        using var clients = new RawClients(((IPEndPoint)listener.EndPoint).Port);
        var client = await clients.ConnectAsync(host: 1);

        await using var accepted = await accepting.WaitAsync(Timeout, TestToken);
        Assert.Equal(client.LocalEndPoint, accepted?.RemoteEndPoint);
    }

    [Fact]
    public async Task SchedulesAddressesRoundRobin_AndInterleavesExpeditedWork()
    {
        using var scheduler = new RestScheduler();
        var (flood, check) = (new RestScheduler.Lane(), new RestScheduler.Lane());
        var order = new ConcurrentQueue<string>();
        scheduler
            .Yield(lane: null, this)
            .OnCompleted(() =>
            {
                Post(flood, "flood 1");
                Post(flood, "flood 2");
                Post(flood, "evicted");
                Post(flood, "flood 3");
                Post(check, "check");
                scheduler.Expedite(flood, "evicted");
            });

        await Eventually.HoldsAsync("all work to run", Timeout, () => order.Count == 5, TestToken);
        Assert.Equal(["flood 1", "evicted", "check", "flood 2", "flood 3"], order);

        void Post(RestScheduler.Lane lane, string name) =>
            scheduler.Yield(lane, name).OnCompleted(() => order.Enqueue(name));
    }

    [Theory]
    [InlineData(false, 2000)]
    [InlineData(true, 200)]
    public void RefusesOnlyEvictedAddresses_AndOnlyDuringReconnectFlood(bool wasBusy, int burst)
    {
        var limiter = new ReconnectLimiter();
        var (flood, check) = (IPAddress.Parse("10.0.0.1"), IPAddress.Parse("10.0.0.2"));
        var now = Instant.Zero + TimeSpan.FromHours(1);
        for (var i = 0; i <= burst; i++)
        {
            Assert.False(limiter.ShouldRefuse(flood, now));
            limiter.RecordEviction(flood, wasBusy, now);
        }

        Assert.True(limiter.ShouldRefuse(flood, now));
        Assert.False(limiter.ShouldRefuse(check, now));
        Assert.False(limiter.ShouldRefuse(flood, now + TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public void ReportsSuppressedMessages_InTheNextMinute()
    {
        var clock = FakeClocks.AtBoot();
        var logger = new ThrottledLogger(_log, clock);
        for (var i = 0; i < ThrottledLogger.MessagesPerMinute + 7; i++)
        {
            RestLog.Listening(logger, "first minute");
        }

        clock.Advance(TimeSpan.FromMinutes(1));
        RestLog.Listening(logger, "second minute");

        Assert.Equal(ThrottledLogger.MessagesPerMinute + 1, _log.GetLines(LogLevel.Information).Length);
        Assert.StartsWith("7 log messages", Assert.Single(_log.GetLines(LogLevel.Warning)), StringComparison.Ordinal);
    }

    private Task<HttpListener> StartAsync(ListenerContext context) =>
        HttpListener.StartAsync(("127.0.0.1", 0), backlog: 5, context, _log, TestToken);

    private async ValueTask<HttpReply> HandleAsync(RestRequest request)
    {
        if (request.Target.FirstSegment == "wait")
        {
            Interlocked.Increment(ref _waiting);
            return await _reply.Task;
        }

        if (request.Target.FirstSegment == "body")
        {
            Interlocked.Increment(ref _waiting);
            await request.ReadBodyAsync();
        }

        return HttpReply.StatusOnly(200);
    }
}

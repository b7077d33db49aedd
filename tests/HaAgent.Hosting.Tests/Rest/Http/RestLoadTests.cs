using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Rest;
using HaAgent.Runtime.Requests;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Rest.Http;

public class RestLoadTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>Long enough that no test connection is closed for being idle.</summary>
    private static readonly TimeSpan NoTimeout = TimeSpan.FromMinutes(5);

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    [Fact]
    public async Task StopsReadingAndDisconnects_WhenClientDoesNotReadReplies()
    {
        await using var api = await TestApiServer.StartAsync(clientTimeout: TimeSpan.FromSeconds(2));
        using var socket = await api.ConnectAsync();
        socket.SendBufferSize = 16 << 10;
        var halfMegabyte = string.Concat(Enumerable.Repeat("GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n", 15_000));

        await Assert.ThrowsAsync<SocketException>(() => socket.SendAsync(Encoding.ASCII.GetBytes(halfMegabyte)));
        await AssertConnectionsAtMostAsync(api, 0);
    }

    [Fact]
    public async Task EvictsOnlyFloodingAddress_WhenPerAddressLimitIsExceeded()
    {
        using var log = new CapturedLog();
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            logs: log,
            clientTimeout: NoTimeout
        );
        using var clients = new RawClients(api.Port);
        var oldest = await clients.ConnectAsync(host: 2);
        for (var i = 0; i < 600; i++)
        {
            await clients.ConnectAsync(host: 1);
        }

        Assert.Equal(200, await clients.SendAsync(host: 1));
        await AssertConnectionsAtMostAsync(api, 513);
        await oldest.SendAsync(Encoding.ASCII.GetBytes(RawClients.HealthCheck));
        Assert.Equal(200, (await TestApiServer.ReadToEndAsync(oldest)).Code);
        Assert.Single(log.GetLines(LogLevel.Warning), line =>
            line.Contains("from 127.1.0.1,", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task BoundsConnections_WhenManyAddressesConnect()
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            clientTimeout: NoTimeout
        );
        using var clients = new RawClients(api.Port);
        for (var host = 1; host <= 1100; host++)
        {
            await clients.ConnectAsync(host);
        }

        Assert.Equal(200, await clients.SendAsync(host: 2000));
        await AssertConnectionsAtMostAsync(api, 1024);
    }

    [Theory]
    [InlineData("GET /", 60_000, 50)]
    [InlineData("PUT /config HTTP/1.0\r\nContent-Length: 1000000\r\n\r\n", 300_000, 10)]
    public async Task KeepsFewerConnections_WhenTheyHoldUnfinishedRequests(string start, int padding, int expected)
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            clientTimeout: NoTimeout
        );
        using var clients = new RawClients(api.Port);
        for (var i = 0; i < 2 * expected; i++)
        {
            await clients.ConnectAsync(host: 1, start + new string('a', padding));
        }

        Assert.Equal(200, await clients.SendAsync(host: 2));
        await AssertConnectionsAtMostAsync(api, expected);
    }

    [Fact]
    public async Task BoundsTlsHandshakesInProgress()
    {
        using var directory = TempDirectory.Create("tls");
        var files = TestCertificates.Create(Path.Combine(directory.Path, "own"));
        var tls = new RestTlsOptions(
            files.ServerCertificate,
            files.ServerKey,
            null,
            null,
            null,
            ClientVerification.None
        );
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            TestApiServer.Options with
            {
                Tls = tls,
            },
            clientTimeout: NoTimeout
        );
        using var clients = new RawClients(api.Port);
        for (var i = 0; i < 200; i++)
        {
            await clients.ConnectAsync(host: 1, "\u0016\u0003\u0001");
        }

        Assert.Equal(200, (await TlsTestClient.SendOnceAsync(api, RawClients.HealthCheck))?.Code);
        await AssertConnectionsAtMostAsync(api, 128);
    }

    [Fact]
    public async Task AcceptsBodyOfMaximumSize()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var response = await api.SendBodyAsync("PUT", "/config", "{\"ttl\":30}".PadRight(1 << 20));
        Assert.Equal(200, response.Code);
    }

    [Fact]
    public async Task RefusesABody_WhenItHasTooManyValues()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var body = $"{{\"x\":[{string.Join(',', Enumerable.Repeat(0, 25_001))}]}}";
        Assert.Equal(413, (await api.SendBodyAsync("PUT", "/config", body)).Code);
        Assert.Empty(api.Dcs.Writes);
    }

    /// <summary>REST handlers must not occupy the thread pool, because the DCS client renews the lease there.</summary>
    [Theory]
    [InlineData("\r\n")]
    [InlineData("Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n")]
    public async Task UsesOneThread_WhenHandlersBlock(string requestEnd)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        using var clients = new RawClients(api.Port);
        using var release = new ManualResetEventSlim();
        var running = 0;
        var counts = new ConcurrentQueue<int>();
        api.RequestQueue.Enqueued += () =>
        {
            counts.Enqueue(Interlocked.Increment(ref running));
            release.Wait(Timeout, TestToken);
            Interlocked.Decrement(ref running);
        };
        var request = "POST /reload HTTP/1.1\r\nHost: a\r\nConnection: close\r\n" + requestEnd;
        var responses = new List<Task<RawResponse>>();
        for (var host = 1; host <= RequestQueue.Capacity; host++)
        {
            responses.Add(TestApiServer.ReadToEndAsync(await clients.ConnectAsync(host, request)));
        }

        await Eventually.HoldsAsync(
            "a handler to block",
            Timeout,
            () => !counts.IsEmpty && api.Api.ConnectionCount == responses.Count,
            TestToken
        );
        release.Set();

        Assert.All(await Task.WhenAll(responses), response => Assert.Equal(202, response.Code));
        Assert.Equal(1, counts.Max());
    }

    [Fact]
    public async Task StillLogsAcceptedActions_WhenRefusedOnesFloodTheLog()
    {
        using var log = new CapturedLog();
        var options = TestApiServer.Options with { Allowlist = ["127.1.0.2/32"] };
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            options,
            log
        );
        using var clients = new RawClients(api.Port);
        for (var i = 0; i < 150; i++)
        {
            Assert.Equal(403, await clients.SendAsync(host: 1, "POST /reload HTTP/1.0\r\n\r\n"));
        }

        Assert.Equal(202, await clients.SendAsync(host: 2, "POST /reload HTTP/1.0\r\n\r\n"));
        var lines = log.GetLines(LogLevel.Information);
        Assert.Equal(100, lines.Count(line => line.Contains("from 127.1.0.1: 403", StringComparison.Ordinal)));
        Assert.Contains(lines, line => line.Contains("from 127.1.0.2: 202", StringComparison.Ordinal));
    }

    [Fact]
    public async Task MovesToNewListenAddress_WhenAddressBecomesFreeAfterReload()
    {
        using var log = new CapturedLog();
        var dependencies = TestApiServer.CreateDependencies(log);
        var published = new ConcurrentQueue<string>();
        await using var service = new RestService(dependencies, TestApiServer.Options, (url, _) =>
            published.Enqueue(url)
        );
        await service.StartAsync(TestToken);
        var port = Ports.Lease();
        var moved = TestApiServer.Options with { ListenPort = port, ConnectAddress = $"127.0.0.1:{port}" };

        await using (await TestApiServer.StartAsync(options: moved))
        {
            await service.ApplyAsync(moved, TestToken);
            Assert.DoesNotContain(moved.ApiUrl, published);
        }

        await Eventually.HoldsAsync("the new address", Timeout, () => published.Contains(moved.ApiUrl), TestToken);
        using var clients = new RawClients(port);
        Assert.Equal(200, await clients.SendAsync(host: 1, "GET /liveness HTTP/1.0\r\n\r\n"));
    }

    private static Task<TimeSpan> AssertConnectionsAtMostAsync(TestApiServer api, int limit) =>
        Eventually.HoldsAsync(
            $"at most {limit} connections",
            Timeout,
            () => api.Api.ConnectionCount <= limit,
            TestToken
        );
}

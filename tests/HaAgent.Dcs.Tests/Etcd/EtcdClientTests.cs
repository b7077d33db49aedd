using System.Text.Json.Nodes;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests the client that <c>haagentctl</c> uses, against a real etcd.</summary>
public sealed class EtcdClientTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _stoppedClock = new();
    private EtcdServers _etcd = null!;
    private EtcdOperatorDcs _client = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private static Instant Deadline => Instant.Now(TimeProvider.System) + EtcdTestAgent.WaitTimeout;

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdServers.StartAsync();
        _client = CreateClient(_etcd.Hosts);
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _etcd.DisposeAsync();
    }

    [Fact]
    public async Task ReadsKeysWrittenByAgentAndUpdatesThemByVersion()
    {
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", _etcd.Hosts);
        await agent.AcquireAsync();
        await agent.WriteAsync(DcsRecord.Config, """{"ttl":30}""");
        var cluster = await ReadAsync();
        Assert.Equal(new NodeName("a"), cluster.LeaderName);
        Assert.Equal(
            WriteOutcome.Written,
            await _client.WriteAsync(
                DcsRecord.Config,
                """{"ttl":20}""",
                cluster.Config!.Version,
                Deadline,
                Cancellation
            )
        );
        Assert.Equal(
            WriteOutcome.Conflict,
            await _client.WriteAsync(
                DcsRecord.Config,
                """{"ttl":25}""",
                cluster.Config!.Version,
                Deadline,
                Cancellation
            )
        );
        Assert.Equal(
            WriteOutcome.Written,
            await _client.WriteAsync(DcsRecord.Failover, """{"member":"b"}""", expected: null, Deadline, Cancellation)
        );
        await Eventually.HoldsAsync(
            "the agent to see the writes",
            EtcdTestAgent.WaitTimeout,
            () => agent.State.Failover.IsPresent && agent.State.Config!.Json == """{"ttl":20}""",
            EtcdTestAgent.Cancellation
        );
        await Eventually.HoldsAsync(
            "the agent to be notified",
            EtcdTestAgent.WaitTimeout,
            () => agent.WasNotifiedOf(DcsChange.Failover) && agent.WasNotifiedOf(DcsChange.Config),
            EtcdTestAgent.Cancellation
        );
    }

    [Fact]
    public async Task DeletesOnlyKeysOfItsCluster()
    {
        await EtcdCtl.RunAsync(_etcd.Hosts, "put", "/service/batman2/config", "{}");
        await EtcdCtl.RunAsync(_etcd.Hosts, "put", "/service/batman", "not a key of the cluster");
        await _client.WriteAsync(DcsRecord.Config, "{}", expected: null, Deadline, Cancellation);
        await EtcdCtl.RunAsync(_etcd.Hosts, "put", "/service/batman/members/x", "{}");
        Assert.Equal(WriteOutcome.Written, await _client.DeleteClusterAsync(Deadline, Cancellation));
        var keys = await EtcdCtl.RunAsync(_etcd.Hosts, "get", "--prefix", "--keys-only", "/service");
        Assert.Equal(
            ["/service/batman", "/service/batman2/config"],
            keys.Split('\n', StringSplitOptions.RemoveEmptyEntries)
        );
    }

    [Fact]
    public async Task UsesNextEndpoint_WhenFirstRefusesConnections()
    {
        await using var client = CreateClient($"127.0.0.1:1,{_etcd.Hosts}");
        Assert.IsType<DcsReading.Available>(await client.ReadFreshAsync(Deadline, Cancellation));
    }

    [Fact]
    public async Task ReportsFailure_WhenEtcdIsUnreachable()
    {
        await using var client = CreateClient("127.0.0.1:1", _stoppedClock);
        var reading = await ReadOnceAsync(client);
        Assert.Equal(DcsFailure.Unreachable, Assert.IsType<DcsReading.Unavailable>(reading).Failure);
        Assert.NotEqual("", client.LastFailure);
        TestContext.Current.TestOutputHelper?.WriteLine(client.LastFailure);
    }

    [Fact]
    public async Task ReportsFailure_WhenServerIsNotEtcd()
    {
        using var httpServer = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        httpServer.Start();
        var accepting = ServeHttpErrorsAsync(httpServer);
        await using var client = CreateClient($"{httpServer.LocalEndpoint}", _stoppedClock);
        Assert.IsType<DcsReading.Unavailable>(await ReadOnceAsync(client));
        httpServer.Stop();
        await accepting;
        Assert.Contains("HTTP", client.LastFailure, StringComparison.Ordinal);
        TestContext.Current.TestOutputHelper?.WriteLine(client.LastFailure);
    }

    [Fact]
    public async Task Throws_WhenCanceled()
    {
        using var stopped = new CancellationTokenSource();
        await stopped.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _client.ReadFreshAsync(Deadline, stopped.Token));
    }

    [Fact]
    public async Task ReturnsDenied_WhenEtcdIsOutOfSpace()
    {
        await using var small = await EtcdServers.StartAsync(new() { QuotaBytes = 64 * 1024 });
        await using var client = CreateClient(small.Hosts);
        var value = $$"""{"filler":"{{new string('x', 30_000)}}"}""";
        var outcome = WriteOutcome.Written;

        // etcd checks its quota when it commits a batch, so the first few writes may succeed.
        var startedAt = TimeProvider.System.GetTimestamp();
        while (
            outcome == WriteOutcome.Written && TimeProvider.System.GetElapsedTime(startedAt) < TimeSpan.FromSeconds(20)
        )
        {
            outcome = await client.WriteAsync(DcsRecord.Config, value, expected: null, Deadline, Cancellation);
        }

        Assert.Equal(WriteOutcome.Denied, outcome);
        Assert.IsType<DcsReading.Available>(await client.ReadFreshAsync(Deadline, Cancellation));
    }

    [Theory]
    [InlineData(1_600_000)] // etcd's own check
    [InlineData(3_000_000)] // The check of its gRPC library
    public async Task NamesSizeAndLimit_WhenValueIsTooLarge(int bytes)
    {
        await using var server = await EtcdServers.StartAsync();
        await using var client = CreateClient(server.Hosts);

        var outcome = await client.WriteAsync(
            DcsRecord.Config,
            new('x', bytes),
            expected: null,
            Deadline,
            Cancellation
        );

        Assert.Equal(WriteOutcome.Denied, outcome);
        Assert.Matches($"request of {bytes / 1000}[0-9]{{3}} bytes exceeds .*1572864", client.LastFailure);
    }

    /// <summary>Makes one attempt. It cannot time out on the stopped clock, and no time is left for a retry.</summary>
    private Task<DcsReading> ReadOnceAsync(EtcdOperatorDcs client) =>
        client
            .ReadFreshAsync(Instant.Now(_stoppedClock) + TimeSpan.FromMilliseconds(50), Cancellation)
            .WaitAsync(EtcdTestAgent.WaitTimeout, Cancellation);

    private static EtcdOperatorDcs CreateClient(string hosts, TimeProvider? clock = null) =>
        new(EtcdOptions.Read(new JsonObject { ["hosts"] = hosts }, "batman", null, ""), clock ?? TimeProvider.System);

    private static async Task ServeHttpErrorsAsync(System.Net.Sockets.TcpListener listener)
    {
        while (true)
        {
            try
            {
                using var client = await listener.AcceptTcpClientAsync(Cancellation);
                await client.GetStream().WriteAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray(), Cancellation);

                // Wait for the client to close the connection. A reset would hide the HTTP error.
                await client.GetStream().CopyToAsync(Stream.Null, Cancellation);
            }
            catch (Exception e)
                when (e is System.Net.Sockets.SocketException or InvalidOperationException or IOException)
            {
                return;
            }
        }
    }

    private async Task<ClusterState> ReadAsync() =>
        Assert.IsType<DcsReading.Available>(await _client.ReadFreshAsync(Deadline, Cancellation)).Cluster;
}

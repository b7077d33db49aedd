using System.Text.Json.Nodes;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Testing;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests requests that etcd applies but whose responses are lost.</summary>
public sealed class LostReplyTests : IAsyncLifetime
{
    private static readonly CacheTiming Timing = EtcdTestAgent.GenerousTiming;
    private static readonly TimeSpan ShortRetryTimeout = TimeSpan.FromSeconds(6);

    private readonly PausableClock _clock = new();
    private EtcdServers _etcd = null!;
    private ResponseDroppingProxy _proxy = null!;
    private EtcdTestAgent _agent = null!;
    private EtcdTestAgent _observer = null!;

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdServers.StartAsync();
        _proxy = new(_etcd.Members[0].ClientPort);
        _agent = EtcdTestAgent.StartWithChannelWrapper(
            "a",
            _proxy.Endpoint,
            Timing,
            wrap: null,
            new JsonObject { ["use_proxies"] = true },
            _clock
        );
        Assert.IsType<DcsReading.Available>(await _agent.Dcs.ReadAsync(_agent.Deadline, EtcdTestAgent.Cancellation));
        _observer = await EtcdTestAgent.StartReadyAsync("w", _etcd.Hosts, Timing);
    }

    public async ValueTask DisposeAsync()
    {
        await _agent.DisposeAsync();
        await _observer.DisposeAsync();
        await _proxy.DisposeAsync();
        await _etcd.DisposeAsync();
    }

    [Fact]
    public async Task ConfirmsAcquisitionOnRetry()
    {
        // If the lease were older than a second, the acquisition would wait for a keepalive and not write the key.
        _clock.Pause();

        // Open the lease connection before responses are dropped.
        await _agent
            .Dcs.RenewSessionAsync(_agent.Deadline, EtcdTestAgent.Cancellation)
            .WaitAsync(EtcdTestAgent.WaitTimeout, EtcdTestAgent.Cancellation);
        DropResponses();
        var acquiring = _agent.AcquireAsync();
        _clock.Resume();
        await Eventually.HoldsAsync(
            "the key to be taken",
            EtcdTestAgent.WaitTimeout,
            () => _observer.State.LeaderName == new NodeName("a"),
            EtcdTestAgent.Cancellation
        );
        _proxy.StopDroppingResponses();
        var result = await acquiring;
        Assert.Equal(LeaseOutcome.Held, result.Outcome);
        Assert.Equal(result.LeaseId, _observer.State.Leader!.LeaseId);
    }

    [Fact]
    public async Task ReportsUnknown_WhenAcquisitionCannotBeConfirmed()
    {
        await _agent.Dcs.RenewSessionAsync(_agent.Deadline, EtcdTestAgent.Cancellation);
        DropResponses();
        _agent.CallTimeout = ShortRetryTimeout;
        Assert.Equal(LeaseOutcome.Unknown, (await _agent.AcquireAsync()).Outcome);
    }

    /// <summary>A delayed deletion is conditional on the old lease, and the reacquired key has a new one.</summary>
    [Fact]
    public async Task DelayedRelease_DoesNotDeleteReacquiredKey()
    {
        var before = await _agent.AcquireAsync();
        DropResponses();
        _agent.CallTimeout = ShortRetryTimeout;
        Assert.Equal(WriteOutcome.Unknown, await _agent.Dcs.ReleaseAsync(_agent.Deadline, EtcdTestAgent.Cancellation));
        _proxy.StopDroppingResponses();
        _agent.CallTimeout = EtcdTestAgent.WaitTimeout;
        var again = await _agent.AcquireAsync();
        Assert.Equal(LeaseOutcome.Held, again.Outcome);
        Assert.NotEqual(before.LeaseId, again.LeaseId);

        // Simulate the deletion arriving only now.
        var delayedClient = CreateDelayedClient();
        const string Leader = "/service/batman/leader";
        var write = await delayedClient.TransactAsync(
            EtcdChannelKind.Lease,
            Leader,
            EtcdRequests.DeleteIfValueAndLease(Leader, "a", before.LeaseId.ToNumber()),
            EtcdRetryMode.UntilDeadline,
            _ => false,
            new(_agent.Deadline, EtcdTestAgent.Cancellation)
        );
        Assert.Equal(WriteOutcome.Conflict, write.Outcome);
        Assert.Equal(again.LeaseId, write.Key?.Lease);
    }

    [Fact]
    public async Task ConfirmsLeaderWriteByReadingItBack()
    {
        await _agent.AcquireAsync();
        DropResponses();
        var writing = _agent.Dcs.WriteIfLeaderAsync(
            DcsRecord.Sync,
            """{"leader":"a"}""",
            DcsVersion.Absent,
            _agent.Deadline,
            EtcdTestAgent.Cancellation
        );
        await Eventually.HoldsAsync(
            "the write to arrive",
            EtcdTestAgent.WaitTimeout,
            () => _observer.State.Sync.IsActive,
            EtcdTestAgent.Cancellation
        );
        _proxy.StopDroppingResponses();
        Assert.Equal(WriteOutcome.Written, await writing);
    }

    /// <summary>
    /// A delayed write must fail if another node has led in the meantime, because that node relied on the old value.
    /// This holds even if the sender leads again on the same lease and the written key is unchanged.
    /// </summary>
    [Fact]
    public async Task RefusesDelayedLeaderWrite_AfterAnotherNodeHasLed()
    {
        const string Sync = "/service/batman/sync";
        const string Leader = "/service/batman/leader";
        var before = await _agent.AcquireAsync();
        var tenure = new LeaderTenure(
            before.LeaseId.ToNumber(),
            (
                (DcsReading.Available)await _observer.Dcs.ReadFreshAsync(_observer.Deadline, EtcdTestAgent.Cancellation)
            ).Cluster.Leader!.FirstVersion.ToNumber()
        );
        await _agent.ReleaseAsync();
        Assert.Equal(LeaseOutcome.Held, (await _observer.AcquireAsync()).Outcome);
        var delayedClient = CreateDelayedClient();
        Assert.Equal(WriteOutcome.Conflict, await WriteAsync(tenure));

        await _observer.ReleaseAsync();
        Assert.Equal(before.LeaseId, (await _agent.AcquireAsync()).LeaseId);
        Assert.Equal(WriteOutcome.Conflict, await WriteAsync(tenure));
        var now = (
            (DcsReading.Available)await _observer.Dcs.ReadFreshAsync(_observer.Deadline, EtcdTestAgent.Cancellation)
        )
            .Cluster
            .Leader!;
        Assert.Equal(
            WriteOutcome.Written,
            await WriteAsync(new LeaderTenure(now.LeaseId.ToNumber(), now.FirstVersion.ToNumber()))
        );

        async Task<WriteOutcome> WriteAsync(LeaderTenure expectedTenure) =>
            (
                await delayedClient.TransactAsync(
                    EtcdChannelKind.Bulk,
                    Sync,
                    EtcdRequests.Write(Sync, "{}", 0).WhileLeader(Leader, "a", expectedTenure),
                    EtcdRetryMode.Once,
                    _ => false,
                    new(_agent.Deadline, EtcdTestAgent.Cancellation)
                )
            ).Outcome;
    }

    [Fact]
    public async Task CountsLeaseFromRetry_WhenKeepaliveResponseIsLost()
    {
        await _agent.AcquireAsync();
        var endpoint = _agent.Connection.Endpoints.Current;
        var channel = endpoint.GetChannel(EtcdChannelKind.Lease);
        DropResponses();
        var before = Instant.Now(TimeProvider.System);
        var renewing = _agent.RenewAsync();
        await Eventually.HoldsAsync(
            "the first attempt to time out",
            EtcdTestAgent.WaitTimeout,
            () => endpoint.GetChannel(EtcdChannelKind.Lease) != channel,
            EtcdTestAgent.Cancellation
        );
        _proxy.StopDroppingResponses();
        var renewed = await renewing;
        Assert.Equal(LeaseOutcome.Held, renewed.Outcome);
        // The first attempt times out after 2 of the 6 seconds. The lease must count from the retry.
        Assert.True(
            renewed.SentAt - before > TimeSpan.FromSeconds(1.5),
            $"counted from {renewed.SentAt - before} after the start"
        );
    }

    [Fact]
    public async Task ConfirmsConfigWriteByReadingItBack()
    {
        await _agent.WriteAsync(DcsRecord.Config, """{"ttl":30}""");
        await Eventually.HoldsAsync(
            "the first configuration",
            EtcdTestAgent.WaitTimeout,
            () => _observer.State.Config is not null,
            EtcdTestAgent.Cancellation
        );
        DropResponses();
        var writing = _agent.WriteAsync(DcsRecord.Config, """{"ttl":20}""", _observer.State.Config!.Version);
        await Eventually.HoldsAsync(
            "the write to arrive",
            EtcdTestAgent.WaitTimeout,
            () => _observer.State.Config!.Json.Contains("20", StringComparison.Ordinal),
            EtcdTestAgent.Cancellation
        );
        _proxy.StopDroppingResponses();
        Assert.Equal(WriteOutcome.Written, await writing);
    }

    [Fact]
    public async Task RecognizesOwnInitializeKey()
    {
        await _agent.WriteMemberAsync("""{"state":"stopped","role":"uninitialized"}""");
        DropResponses();
        var claiming = _agent.Dcs.CreateAsync(DcsRecord.Initialize, "", _agent.Deadline, EtcdTestAgent.Cancellation);
        await Eventually.HoldsAsync(
            "the claim to arrive",
            EtcdTestAgent.WaitTimeout,
            () => _observer.State.Initialize is not null,
            EtcdTestAgent.Cancellation
        );
        _proxy.StopDroppingResponses();
        Assert.Equal(WriteOutcome.Written, await claiming);
    }

    [Fact]
    public async Task DoesNotMistakeAnotherNodesInitializeKeyForItsOwn()
    {
        await _agent.WriteMemberAsync("""{"state":"stopped","role":"uninitialized"}""");
        await _observer.Dcs.CreateAsync(DcsRecord.Initialize, "", _observer.Deadline, EtcdTestAgent.Cancellation);
        var endpoint = _agent.Connection.Endpoints.Current;
        var channel = endpoint.GetChannel(EtcdChannelKind.Bulk);
        DropResponses();
        var claiming = _agent.Dcs.CreateAsync(DcsRecord.Initialize, "", _agent.Deadline, EtcdTestAgent.Cancellation);
        await Eventually.HoldsAsync(
            "the first attempt to time out",
            EtcdTestAgent.WaitTimeout,
            () => endpoint.GetChannel(EtcdChannelKind.Bulk) != channel,
            EtcdTestAgent.Cancellation
        );
        _proxy.StopDroppingResponses();
        Assert.NotEqual(WriteOutcome.Written, await claiming);
    }

    [Fact]
    public async Task ExpiresCache_WhenWatchIsHalfOpen()
    {
        await using var agent = await EtcdTestAgent.StartReadyAsync(
            "b",
            _proxy.Endpoint,
            new CacheTiming(TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(3)),
            new JsonObject { ["use_proxies"] = true }
        );
        _proxy.DropResponses();
        await _observer.AcquireAsync();
        var untilUnavailable = await Eventually.HoldsAsync(
            "the cache to expire",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.Latest is DcsReading.Unavailable,
            EtcdTestAgent.Cancellation
        );
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"half-open watch: cache expired after {untilUnavailable.TotalSeconds:F1} s"
        );
        _proxy.StopDroppingResponses();
        var untilAvailable = await Eventually.HoldsAsync(
            "the cache to be current again",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.Latest is DcsReading.Available { Cluster.IsUnlocked: false },
            EtcdTestAgent.Cancellation
        );
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"cache current again after {untilAvailable.TotalSeconds:F1} s"
        );
    }

    /// <summary>Drops the responses, and shortens the attempts that wait for them.</summary>
    private void DropResponses()
    {
        _agent.Dcs.Configure(Timing.Ttl, Timing.LoopWait, ShortRetryTimeout);
        _proxy.DropResponses();
    }

    /// <summary>Creates a client that simulates requests that were delayed in the network.</summary>
    private EtcdClient CreateDelayedClient() =>
        new(
            EtcdOptions.Read(new JsonObject { ["hosts"] = _etcd.Hosts }, "batman", "service", "late"),
            _observer.Connection
        );

    /// <summary>The system clock, except that its timestamp stands still during a pause. Timers keep running.</summary>
    private sealed class PausableClock : TimeProvider
    {
        private long _pausedAt;

        public void Pause() => Volatile.Write(ref _pausedAt, GetTimestamp());

        public void Resume() => Volatile.Write(ref _pausedAt, 0);

        public override long GetTimestamp() =>
            Volatile.Read(ref _pausedAt) is not 0 and var pausedAt ? pausedAt : base.GetTimestamp();
    }
}

using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Etcd;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Tests;

/// <summary>Tests requests that etcd applies but whose replies are lost.</summary>
public sealed class A_lost_reply : IAsyncLifetime
{
    private static readonly EtcdTiming Timing = new(
        TimeSpan.FromSeconds(30),
        TimeSpan.FromSeconds(10),
        TimeSpan.FromSeconds(6)
    );

    private EtcdServers _etcd = null!;
    private LossyProxy _proxy = null!;
    private TestAgent _agent = null!;
    private TestAgent _witness = null!;

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdServers.StartAsync();
        _proxy = new(_etcd.Members[0].ClientPort);
        _agent = await TestAgent.StartReadyAsync(
            "a",
            _proxy.Endpoint,
            Timing,
            new JsonObject { ["use_proxies"] = true }
        );
        _witness = await TestAgent.StartReadyAsync("w", _etcd.Hosts, Timing);
    }

    public async ValueTask DisposeAsync()
    {
        await _agent.DisposeAsync();
        await _witness.DisposeAsync();
        await _proxy.DisposeAsync();
        await _etcd.DisposeAsync();
    }

    [Fact]
    public async Task To_the_taking_of_the_leader_key_is_found_by_the_next_try()
    {
        // Open the lease connection before responses are dropped.
        await _agent.Dcs.KeepSessionAsync(_agent.NotAfter, TestAgent.Stop);
        _proxy.LoseAnswers();
        var acquiring = _agent.AcquireAsync();
        await Eventually.HoldsAsync(
            "the key to be taken",
            TestAgent.Soon,
            () => _witness.View.LeaderName == new NodeName("a"),
            TestAgent.Stop
        );
        _proxy.HealNewConnections();
        var answer = await acquiring;
        Assert.Equal(LeaseOutcome.Held, answer.Outcome);
        Assert.Equal(answer.LeaseId, _witness.View.Leader!.LeaseId);
    }

    [Fact]
    public async Task To_the_taking_of_the_leader_key_is_no_success_as_long_as_it_is_not_found()
    {
        await _agent.Dcs.KeepSessionAsync(_agent.NotAfter, TestAgent.Stop);
        _proxy.LoseAnswers();
        Assert.Equal(LeaseOutcome.Unknown, (await _agent.AcquireAsync()).Outcome);
    }

    /// <summary>A delayed deletion is conditional on the old lease, and the reacquired key has a new one.</summary>
    [Fact]
    public async Task To_the_giving_up_of_the_leader_key_leaves_no_hold_on_a_key_that_is_taken_anew()
    {
        var before = await _agent.AcquireAsync();
        _proxy.LoseAnswers();
        Assert.Equal(WriteOutcome.Unknown, await _agent.Dcs.ReleaseAsync(_agent.NotAfter, TestAgent.Stop));
        _proxy.HealNewConnections();
        var again = await _agent.AcquireAsync();
        Assert.Equal(LeaseOutcome.Held, again.Outcome);
        Assert.NotEqual(before.LeaseId, again.LeaseId);

        // Simulate the deletion arriving only now.
        using var late = Late();
        const string Leader = "/service/batman/leader";
        var write = await late.TransactAsync(
            EtcdPath.Lease,
            Leader,
            EtcdTransactions.DeleteIfHolds(Leader, "a", before.LeaseId),
            EtcdEffort.UntilDeadline,
            _ => false,
            _agent.NotAfter,
            TestAgent.Stop
        );
        Assert.Equal(WriteOutcome.Refused, write.Outcome);
        Assert.Equal(again.LeaseId, write.Key?.Lease);
    }

    [Fact]
    public async Task To_the_write_of_a_leader_is_read_back()
    {
        await _agent.AcquireAsync();
        _proxy.LoseAnswers();
        var writing = _agent.Dcs.WriteWhileLeadingAsync(
            DcsRecord.Sync,
            """{"leader":"a"}""",
            DcsVersion.Absent,
            _agent.NotAfter,
            TestAgent.Stop
        );
        await Eventually.HoldsAsync(
            "the write to arrive",
            TestAgent.Soon,
            () => _witness.View.Sync.IsActive,
            TestAgent.Stop
        );
        _proxy.HealNewConnections();
        Assert.Equal(WriteOutcome.Written, await writing);
    }

    /// <summary>
    /// The delayed write must fail even if the same agent leads again on the same lease and the key is unchanged,
    /// because the leader in between has relied on the old value.
    /// </summary>
    [Fact]
    public async Task Leaves_no_write_of_a_leader_under_way_that_counts_after_another_has_led()
    {
        const string Sync = "/service/batman/sync";
        const string Leader = "/service/batman/leader";
        var before = await _agent.AcquireAsync();
        var term = new LeaderTerm(
            before.LeaseId,
            ((DcsReading.Answered)await _witness.Dcs.ReadFreshAsync(_witness.NotAfter, TestAgent.Stop))
                .Cluster
                .Leader!
                .CreateRevision
        );
        await _agent.ReleaseAsync();
        Assert.Equal(LeaseOutcome.Held, (await _witness.AcquireAsync()).Outcome);
        using var late = Late();
        Assert.Equal(WriteOutcome.Refused, await WriteAsync(term));

        await _witness.ReleaseAsync();
        Assert.Equal(before.LeaseId, (await _agent.AcquireAsync()).LeaseId);
        Assert.Equal(WriteOutcome.Refused, await WriteAsync(term));
        var now = ((DcsReading.Answered)await _witness.Dcs.ReadFreshAsync(_witness.NotAfter, TestAgent.Stop))
            .Cluster
            .Leader!;
        Assert.Equal(WriteOutcome.Written, await WriteAsync(new LeaderTerm(now.LeaseId, now.CreateRevision)));

        async Task<WriteOutcome> WriteAsync(LeaderTerm of) =>
            (
                await late.TransactAsync(
                    EtcdPath.Bulk,
                    Sync,
                    EtcdTransactions.SetWhileLeading(Sync, "{}", 0, Leader, "a", of),
                    EtcdEffort.Once,
                    _ => false,
                    _agent.NotAfter,
                    TestAgent.Stop
                )
            ).Outcome;
    }

    [Fact]
    public async Task To_a_keepalive_confirms_nothing_but_the_next_one_does()
    {
        await _agent.AcquireAsync();
        var endpoint = _agent.Connection.Endpoints.Current;
        var channel = endpoint.Channel(EtcdPath.Lease);
        _proxy.LoseAnswers();
        var before = Instant.Now(TimeProvider.System);
        var renewing = _agent.RenewAsync();
        await Eventually.HoldsAsync(
            "the first attempt to time out",
            TestAgent.Soon,
            () => endpoint.Channel(EtcdPath.Lease) != channel,
            TestAgent.Stop
        );
        _proxy.HealNewConnections();
        var renewed = await renewing;
        Assert.Equal(LeaseOutcome.Held, renewed.Outcome);
        // The first attempt times out after 2 of the 6 seconds. The lease must count from the retry.
        Assert.True(
            renewed.SentAt - before > TimeSpan.FromSeconds(1.5),
            $"counted from {renewed.SentAt - before} after the start"
        );
    }

    [Fact]
    public async Task To_a_configuration_write_is_read_back()
    {
        await _agent.WriteAsync(DcsRecord.Config, """{"ttl":30}""");
        await Eventually.HoldsAsync(
            "the first configuration",
            TestAgent.Soon,
            () => _witness.View.Config is not null,
            TestAgent.Stop
        );
        _proxy.LoseAnswers();
        var writing = _agent.WriteAsync(DcsRecord.Config, """{"ttl":20}""", _witness.View.Config!.Version);
        await Eventually.HoldsAsync(
            "the write to arrive",
            TestAgent.Soon,
            () => _witness.View.Config!.Json.Contains("20", StringComparison.Ordinal),
            TestAgent.Stop
        );
        _proxy.HealNewConnections();
        Assert.Equal(WriteOutcome.Written, await writing);
    }

    [Fact]
    public async Task To_the_claim_of_a_bootstrap_tells_the_claimant_that_it_is_theirs()
    {
        await _agent.WriteMemberAsync("""{"state":"stopped","role":"uninitialized"}""");
        _proxy.LoseAnswers();
        var claiming = _agent.Dcs.CreateAsync(DcsRecord.Initialize, "", _agent.NotAfter, TestAgent.Stop);
        await Eventually.HoldsAsync(
            "the claim to arrive",
            TestAgent.Soon,
            () => _witness.View.Initialize is not null,
            TestAgent.Stop
        );
        _proxy.HealNewConnections();
        Assert.Equal(WriteOutcome.Written, await claiming);
    }

    [Fact]
    public async Task To_a_claim_that_another_made_first_is_not_taken_for_ours()
    {
        await _agent.WriteMemberAsync("""{"state":"stopped","role":"uninitialized"}""");
        await _witness.Dcs.CreateAsync(DcsRecord.Initialize, "", _witness.NotAfter, TestAgent.Stop);
        var endpoint = _agent.Connection.Endpoints.Current;
        var channel = endpoint.Channel(EtcdPath.Bulk);
        _proxy.LoseAnswers();
        var claiming = _agent.Dcs.CreateAsync(DcsRecord.Initialize, "", _agent.NotAfter, TestAgent.Stop);
        await Eventually.HoldsAsync(
            "the first attempt to time out",
            TestAgent.Soon,
            () => endpoint.Channel(EtcdPath.Bulk) != channel,
            TestAgent.Stop
        );
        _proxy.HealNewConnections();
        Assert.NotEqual(WriteOutcome.Written, await claiming);
    }

    [Fact]
    public async Task Of_a_watch_does_not_keep_an_old_picture_alive()
    {
        await using var agent = await TestAgent.StartReadyAsync(
            "b",
            _proxy.Endpoint,
            new EtcdTiming(TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(3)),
            new JsonObject { ["use_proxies"] = true }
        );
        _proxy.LoseAnswers();
        await _witness.AcquireAsync();
        var silent = await Eventually.HoldsAsync(
            "the cache to expire",
            TestAgent.Soon,
            () => agent.Dcs.Latest is DcsReading.Silent,
            TestAgent.Stop
        );
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"half-open watch: cache expired after {silent.TotalSeconds:F1} s"
        );
        _proxy.HealNewConnections();
        var back = await Eventually.HoldsAsync(
            "the cache to be current again",
            TestAgent.Soon,
            () => agent.Dcs.Latest is DcsReading.Answered { Cluster.IsUnlocked: false },
            TestAgent.Stop
        );
        TestContext.Current.TestOutputHelper?.WriteLine($"cache current again after {back.TotalSeconds:F1} s");
    }

    /// <summary>
    /// Creates a client that sends the requests that are supposed to have been delayed in the network.
    /// </summary>
    private EtcdClient Late() =>
        new(
            EtcdOptions.Read(new JsonObject { ["hosts"] = _etcd.Hosts }, "batman", "service", "late"),
            Timing,
            TimeProvider.System,
            new Random(7),
            NullLogger.Instance
        );
}

using System.Diagnostics;
using System.Text.Json.Nodes;
using Etcdserverpb;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests failures of members in a three-member etcd cluster.</summary>
public sealed class EtcdClusterTests : IAsyncLifetime
{
    /// <summary>Failed members are noticed soon, and the lease outlasts every test without a renewal.</summary>
    private static readonly CacheTiming Timing = new(
        TimeSpan.FromMinutes(10),
        TimeSpan.FromSeconds(2),
        TimeSpan.FromSeconds(4)
    );

    private static readonly CacheTiming ShortLease = Timing with { Ttl = TimeSpan.FromSeconds(10) };

    private EtcdServers _etcd = null!;

    private static ITestOutputHelper? Output => TestContext.Current.TestOutputHelper;

    public async ValueTask InitializeAsync() => _etcd = await EtcdServers.StartAsync(new() { Members = 3 });

    public ValueTask DisposeAsync() => _etcd.DisposeAsync();

    [Fact]
    public async Task DiscoversAllMembersFromOneEndpoint()
    {
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", _etcd.Members[1].Endpoint, Timing);
        await Eventually.HoldsAsync(
            "three members to be known",
            EtcdTestAgent.WaitTimeout,
            () => agent.Connection.Endpoints.ServerCount == 3,
            EtcdTestAgent.Cancellation
        );
    }

    [Fact]
    [Slow]
    public async Task RefusesReloadedHost_OfAnotherCluster()
    {
        await using var other = await EtcdServers.StartAsync();
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", _etcd.Hosts, Timing);
        var reloaded = EtcdOptions.Read(new JsonObject { ["hosts"] = other.Hosts }, "batman", null, "a");
        await agent.Dcs.ReloadOptionsAsync(reloaded, EtcdTestAgent.Cancellation);

        await _etcd.KillAllAsync();
        agent.CallTimeout = Timing.RetryTimeout;

        Assert.Equal(LeaseOutcome.Unknown, (await agent.AcquireAsync()).Outcome);
        Assert.Contains(reloaded.Endpoints[0], agent.Connection.Endpoints.All);
        Assert.Empty(await other.ReadAllAsync("/"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task RenewsWithinRetryTimeout_WhenFollowerFreezes(int offsetFromLeader)
    {
        var timing = CacheTiming.Default;
        var frozen = (await FindLeaderIndexAsync() + offsetFromLeader) % 3;
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", HostsStartingWith(frozen), timing);
        Assert.Equal(LeaseOutcome.Held, (await agent.AcquireAsync()).Outcome);
        _etcd.Members[frozen].Freeze();
        agent.CallTimeout = timing.RetryTimeout;
        var renewed = await agent.RenewAsync();
        Assert.True(renewed.Outcome == LeaseOutcome.Held, $"{renewed.Outcome}: {renewed.Detail}");
        Assert.NotEqual(_etcd.Members[frozen].Endpoint, agent.Connection.Endpoints.Current.Address.Authority);
    }

    [Fact]
    public async Task RenewsWithinTtl_WhenEtcdLeaderFreezes()
    {
        var frozen = await FindLeaderIndexAsync();
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", HostsStartingWith(frozen), ShortLease);
        var held = await agent.AcquireAsync();
        Assert.Equal(LeaseOutcome.Held, held.Outcome);
        _etcd.Members[frozen].Freeze();
        agent.CallTimeout = Timing.RetryTimeout;

        // etcd must elect a new leader first. That may take longer than one retry_timeout, but not longer than the TTL.
        var renewed = await Eventually.FindAsync(
            "a renewal by another member",
            EtcdTestAgent.WaitTimeout,
            async () => await agent.RenewAsync() is { Outcome: LeaseOutcome.Held } response ? response : null,
            EtcdTestAgent.Cancellation
        );
        Assert.Equal(held.LeaseId, renewed.LeaseId);
        Assert.InRange(renewed.SentAt - held.SentAt, TimeSpan.Zero, held.GuaranteedFor);
    }

    [Fact]
    public async Task SeesNewLeader_WhenWatchedMemberFreezes()
    {
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", HostsStartingWith(0), Timing);
        await using var other = await EtcdTestAgent.StartReadyAsync("b", HostsStartingWith(1), Timing);
        _etcd.Members[0].Freeze();
        await Eventually.HoldsAsync(
            "b to lead",
            EtcdTestAgent.WaitTimeout,
            async () => (await other.AcquireAsync()).Outcome == LeaseOutcome.Held,
            EtcdTestAgent.Cancellation
        );
        var took = await Eventually.HoldsAsync(
            "a to see that b leads",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.Latest is DcsReading.Available { Cluster.IsUnlocked: false },
            EtcdTestAgent.Cancellation
        );
        Output?.WriteLine($"watched member frozen: new leader seen after {took.TotalSeconds:F2} s");
    }

    [Fact]
    public async Task KeepsRenewing_WhenMembersAreKilledOneAtATime()
    {
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", HostsStartingWith(2), Timing);
        await agent.AcquireAsync();
        await _etcd.Members[2].KillAsync();
        await Eventually.HoldsAsync(
            "a renewal without the third member",
            EtcdTestAgent.WaitTimeout,
            async () => (await agent.RenewAsync()).Outcome == LeaseOutcome.Held,
            EtcdTestAgent.Cancellation
        );
        _etcd.Members[2].Start();
        await _etcd.WaitUntilHealthyAsync();
        await _etcd.Members[0].KillAsync();
        await Eventually.HoldsAsync(
            "a renewal without the first member",
            EtcdTestAgent.WaitTimeout,
            async () => (await agent.RenewAsync()).Outcome == LeaseOutcome.Held,
            EtcdTestAgent.Cancellation
        );
        await Eventually.HoldsAsync(
            "the cache to be current",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.Latest is DcsReading.Available,
            EtcdTestAgent.Cancellation
        );
        Assert.Equal(new NodeName("a"), agent.State.LeaderName);
    }

    [Fact]
    public async Task ReportsUnknown_UntilQuorumReturns()
    {
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", HostsStartingWith(0), ShortLease);
        await agent.AcquireAsync();
        _etcd.Members[1].Freeze();
        _etcd.Members[2].Freeze();
        agent.CallTimeout = Timing.RetryTimeout;
        var stopwatch = Stopwatch.StartNew();
        var renewed = await agent.RenewAsync();
        Output?.WriteLine(
            $"no majority: {renewed.Outcome} after {stopwatch.Elapsed.TotalSeconds:F2} s ({renewed.Detail})"
        );
        Assert.Equal(LeaseOutcome.Unknown, renewed.Outcome);
        Assert.True(stopwatch.Elapsed < ShortLease.Ttl, "The renewal must end before the lease can expire.");
        await Eventually.HoldsAsync(
            "the cache to expire",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.Latest is DcsReading.Unavailable,
            EtcdTestAgent.Cancellation
        );
        Assert.Equal(WriteOutcome.Unknown, await agent.WriteAsync(DcsRecord.Status, """{"optime":1}"""));
        _etcd.Members[1].Thaw();
        _etcd.Members[2].Thaw();
        var untilAvailable = await Eventually.HoldsAsync(
            "the cache to be current again",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.Latest is DcsReading.Available,
            EtcdTestAgent.Cancellation
        );
        Output?.WriteLine($"quorum restored: cache current after {untilAvailable.TotalSeconds:F2} s");
    }

    [Fact]
    public async Task ExpiresLeaseNoEarlierThanGuaranteed()
    {
        LeaseResult held;
        await using var observer = await EtcdTestAgent.StartReadyAsync("b", HostsStartingWith(1));
        await using (var agent = await EtcdTestAgent.StartReadyAsync("a", HostsStartingWith(0), ShortLease))
        {
            await agent.AcquireAsync();
            held = await agent.RenewAsync();
            await agent.WriteMemberAsync("""{"state":"running"}""");
        }

        await Eventually.HoldsAsync(
            "a to lead",
            EtcdTestAgent.WaitTimeout,
            () => observer.State.LeaderName == new NodeName("a"),
            EtcdTestAgent.Cancellation
        );
        await Eventually.HoldsAsync(
            "the lease to expire",
            EtcdTestAgent.WaitTimeout,
            () => observer.State.IsUnlocked && observer.State.Members.IsEmpty,
            EtcdTestAgent.Cancellation
        );
        var after = Instant.Now(TimeProvider.System) - held.SentAt;
        Output?.WriteLine(
            $"lease of {held.GuaranteedFor.TotalSeconds:F0} s: expiry seen {after.TotalSeconds:F2} s after the keepalive was sent"
        );
        Assert.True(after >= held.GuaranteedFor, $"ended after {after}");
    }

    [Fact]
    public async Task RejectsResponse_WhenRaftTermIsStale()
    {
        var shifter = new RaftTermShifter();
        await using var agent = EtcdTestAgent.StartWithChannelWrapper(
            "a",
            _etcd.Hosts,
            Timing,
            shifter.Wrap,
            SectionWithoutDiscovery()
        );
        await agent.Dcs.ReadAsync(agent.Deadline, EtcdTestAgent.Cancellation);
        await agent.AcquireAsync();
        var stale = agent.Connection.Endpoints.Current;

        // Simulate a lagging member. Reads keep their term, because a lagging member cannot serve a linearizable read.
        shifter.Shift = (address, response) => address == stale.Address && response is not RangeResponse ? -1 : 0;
        var renewed = await agent.RenewAsync();
        Assert.Equal(LeaseOutcome.Held, renewed.Outcome);
        Assert.NotSame(stale, agent.Connection.Endpoints.Current);
        Assert.Equal(0, agent.State.Epoch);
    }

    [Fact]
    public async Task DoesNotConfirmRenewal_WhenRaftTermChangesBeforeRead()
    {
        var shifter = new RaftTermShifter();
        await using var agent = EtcdTestAgent.StartWithChannelWrapper(
            "a",
            _etcd.Hosts,
            Timing,
            shifter.Wrap,
            SectionWithoutDiscovery()
        );
        await agent.Dcs.ReadAsync(agent.Deadline, EtcdTestAgent.Cancellation);
        await agent.AcquireAsync();
        shifter.Shift = (_, response) => response is RangeResponse ? 1 : 0;
        agent.CallTimeout = Timing.RetryTimeout;
        Assert.Equal(LeaseOutcome.Unknown, (await agent.RenewAsync()).Outcome);
    }

    private static JsonObject SectionWithoutDiscovery() => new() { ["use_proxies"] = true };

    private async Task<int> FindLeaderIndexAsync() =>
        _etcd.Members.ToList().IndexOf((EtcdServer)await _etcd.GetLeaderAsync());

    /// <summary>Returns all endpoints, starting with the given member.</summary>
    private string HostsStartingWith(int member) =>
        string.Join(',', _etcd.Members.Select((_, i) => _etcd.Members[(member + i) % 3].Endpoint));
}

using System.Text.Json.Nodes;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Testing;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

[Slow]
public sealed class SeparateClusterTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task RefusesSeparateClusters_WithoutWritingAKey(bool haveSameId)
    {
        await using var first = await EtcdServers.StartAsync(EtcdSetup.Standalone);
        await using var second = await EtcdServers.StartAsync(haveSameId ? EtcdSetup.Standalone : null);
        var hosts = $"{first.Hosts},{second.Hosts}";

        var error = Assert.Single((await ValidateAsync(new() { ["hosts"] = hosts })).Errors);
        Assert.Contains($"{second.Hosts} do not belong to one etcd", error.Message, StringComparison.Ordinal);

        await using var agent = EtcdTestAgent.Start("a", hosts);
        await WaitUntilAsync(() => agent.Dcs.LastFailure.Contains("do not belong", StringComparison.Ordinal));
        Assert.IsType<DcsReading.Unavailable>(agent.Dcs.Latest);
        Assert.Equal((1L, 1L), (await first.GetRevisionAsync(), await second.GetRevisionAsync()));

        await second.WriteAsync("/service/batman/initialize", "42");
        await WaitUntilAsync(() => agent.Dcs.Latest is DcsReading.Available { Cluster.Initialize: "42" });
    }

    [Fact]
    public async Task ComparesAddresses_AsRestrictedUser()
    {
        await using var first = await EtcdServers.StartAsync(EtcdSetup.Standalone);
        await using var second = await EtcdServers.StartAsync(EtcdSetup.Standalone);
        await using var proxy = new ResponseDroppingProxy(first.Members[0].ClientPort);
        await Task.WhenAll(first.EnableAuthAsync("agent", "secret"), second.EnableAuthAsync("agent", "secret"));

        var hosts = $"{first.Hosts},{proxy.Endpoint},{second.Hosts},127.0.0.1:1";
        var login = new JsonObject
        {
            ["username"] = "agent",
            ["password"] = "secret",
            ["hosts"] = hosts,
        };
        Assert.StartsWith(
            $"etcd3: {first.Hosts}, {second.Hosts} do not belong",
            Assert.Single((await ValidateAsync(login)).Errors).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task AcceptsTwoAddressesOfAFullEtcd()
    {
        await using var etcd = await EtcdServers.StartAsync(new() { QuotaBytes = 64 << 10 });
        await using var proxy = new ResponseDroppingProxy(etcd.Members[0].ClientPort);
        await Assert.ThrowsAnyAsync<Exception>(() => etcd.WriteAsync("/large", new string('x', 128 << 10)));

        var result = await ValidateAsync(new() { ["hosts"] = $"{etcd.Hosts},{proxy.Endpoint}" });
        Assert.Empty(result.Errors);
        Assert.True(result.IsLocalOnly);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task NeverSwitchesToSeparateCluster_ButFollowsARebuild(bool canBeCompared)
    {
        await using var first = await EtcdServers.StartAsync(EtcdSetup.Standalone);
        await using var second = await EtcdServers.StartAsync(EtcdSetup.Standalone);
        await first.WriteAsync("/service/batman/initialize", "42");
        if (!canBeCompared)
        {
            await second.KillAllAsync();
        }

        await using var agent = await EtcdTestAgent.StartReadyAsync("a", $"{first.Hosts},{second.Hosts}");
        var other = agent.Connection.Endpoints.GetServers()[1];
        await WaitUntilAsync(() => !canBeCompared || other.Relation == EtcdRelation.Separate);
        await first.Members[0].WipeAsync();
        if (!canBeCompared)
        {
            second.StartAll();
            await second.WaitUntilHealthyAsync();
        }

        agent.CallTimeout = TimeSpan.FromSeconds(3);
        Assert.Equal(LeaseOutcome.Unknown, (await agent.AcquireAsync()).Outcome);
        Assert.Empty(await second.ReadAllAsync("/"));

        first.StartAll();
        await WaitUntilAsync(() => agent.Dcs.Latest is DcsReading.Available { Cluster.Initialize: null });
    }

    [Fact]
    public async Task RefusesFormerMember_ThatWasReinstalledAlone()
    {
        await using var etcd = await EtcdServers.StartAsync(new() { Members = 3 });
        await etcd.WriteAsync("/service/batman/initialize", "42");
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", etcd.Hosts);

        await etcd.KillAllAsync();
        await etcd.Members[0].RestartAloneAsync();

        agent.CallTimeout = TimeSpan.FromSeconds(5);
        Assert.Equal(LeaseOutcome.Unknown, (await agent.AcquireAsync()).Outcome);
    }

    [Fact]
    public async Task SwitchesToProxy_ThatCouldNotBeCompared()
    {
        await using var etcd = await EtcdServers.StartAsync();
        await using var first = new ResponseDroppingProxy(etcd.Members[0].ClientPort);
        await using var second = new ResponseDroppingProxy(etcd.Members[0].ClientPort);
        await etcd.WriteAsync("/service/batman/initialize", "42");
        second.DropResponses();
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", $"{first.Endpoint},{second.Endpoint}");
        await agent.AcquireAsync();

        first.DropResponses();
        first.CloseConnections();
        second.StopDroppingResponses();
        Assert.Equal(LeaseOutcome.Held, (await agent.RenewAsync()).Outcome);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task DistinguishesForcedClusterFromRemovals(bool isForced)
    {
        await using var etcd = await EtcdServers.StartAsync(new() { Members = 3 });
        await etcd.MoveLeaderAsync(etcd.Members[0]);
        Assert.Empty((await ValidateAsync(new() { ["hosts"] = etcd.Hosts })).Errors);
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", etcd.Hosts);
        var before = agent.State.Mark.Voters!;
        if (isForced)
        {
            await etcd.KillAllAsync();
            await etcd.Members[0].ForceNewClusterAsync();
        }
        else
        {
            await etcd.RemoveAsync(etcd.Members[2]);
            await etcd.RemoveAsync(etcd.Members[1]);
        }

        await WaitUntilAsync(() => agent.Dcs.Latest is DcsReading.Available { Cluster.Mark.Voters.Count: 1 });
        Assert.Equal(isForced, agent.State.Mark.Voters!.MayBeForcedFrom(before));
    }

    private static async Task WaitUntilAsync(Func<bool> condition) =>
        await Eventually.HoldsAsync(
            "the agent reacts",
            2 * EtcdTestAgent.WaitTimeout,
            condition,
            EtcdTestAgent.Cancellation
        );

    private static Task<DcsCheckResult> ValidateAsync(JsonObject section) =>
        DcsFactory
            .Create("etcd3", section, "batman", @namespace: null, "a")
            .CheckServersAsync(TimeProvider.System, EtcdTestAgent.Cancellation);
}

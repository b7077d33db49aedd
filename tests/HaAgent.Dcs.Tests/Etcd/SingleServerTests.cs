using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Testing;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests an etcd of three members, of which one is started again as a cluster of its own.</summary>
[Slow]
public sealed class SingleServerTests : IAsyncLifetime
{
    private readonly TempDirectory _directory = TempDirectory.Create("snapshot");
    private EtcdServers _etcd = null!;

    private string Snapshot => Path.Combine(_directory.Path, "snapshot");

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdServers.StartAsync(new() { Members = 3 });
        await _etcd.WriteAsync("/service/batman/initialize", "42");
        await _etcd.SaveSnapshotAsync(Snapshot);
    }

    public async ValueTask DisposeAsync()
    {
        await _etcd.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task UsesRestoredServer_UntilTheOthersHaveAQuorum()
    {
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", _etcd.Hosts);
        var known = agent.State.Mark.ClusterId;
        await _etcd.KillAllAsync();
        await _etcd.Members[0].RestartAloneAsync(Snapshot);
        var single = await WaitForVotersAsync(agent, 1);
        await using var restarted = EtcdTestAgent.StartWithRecord("b", _etcd.Hosts, single, previousId: known);
        await WaitForVotersAsync(restarted, 1);

        await StartOthersAsync();
        Assert.Equal(known, await WaitForVotersAsync(agent, 3));
        Assert.Equal(known, await WaitForVotersAsync(restarted, 3));

        // The single server is now proven to be separate.
        await Task.WhenAll(_etcd.Members.Skip(1).Select(member => member.KillAsync()));
        agent.CallTimeout = TimeSpan.FromSeconds(5);
        Assert.Equal(LeaseOutcome.Unknown, (await agent.AcquireAsync()).Outcome);
    }

    [Fact]
    public async Task UsesRestoredServer_WhenTheLastReadWasDuringTheBootstrap()
    {
        await _etcd.WriteAsync("/service/batman/initialize", "");
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", _etcd.Hosts);
        await _etcd.KillAllAsync();

        await _etcd.Members[0].RestartAloneAsync(Snapshot);

        await WaitForVotersAsync(agent, 1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task StartsWithTheKnownEtcd_UnlessARecoveryHasAbandonedIt(bool isAbandoned)
    {
        await using var first = await EtcdTestAgent.StartReadyAsync("a", _etcd.Hosts);
        var known = first.State.Mark.ClusterId;
        await _etcd.Members[0].RestartAloneAsync(Snapshot);
        await _etcd.WaitUntilHealthyAsync();
        if (isAbandoned)
        {
            await _etcd.WriteAsync("/service/batman/haagent/recovery", RecoveryRecord.Write(new(known, [])));
        }

        await using var agent = EtcdTestAgent.StartWithRecord("b", _etcd.Hosts, known);
        await agent.Dcs.ReadAsync(agent.Deadline, EtcdTestAgent.Cancellation);
        Assert.Equal(isAbandoned ? 1 : 3, agent.State.Mark.Voters?.Count);
    }

    [Fact]
    public async Task RefusesTwoRestoredServers_UntilOneIsStopped()
    {
        await using var first = await EtcdTestAgent.StartReadyAsync("a", _etcd.Members[2].Endpoint);
        var known = first.State.Mark.ClusterId;
        await _etcd.KillAllAsync();
        await Task.WhenAll(_etcd.Members.Take(2).Select(member => member.RestartAloneAsync(Snapshot)));

        await using var agent = EtcdTestAgent.StartWithRecord("b", _etcd.Hosts, known);
        agent.CallTimeout = TimeSpan.FromSeconds(5);
        Assert.Equal(LeaseOutcome.Unknown, (await agent.AcquireAsync()).Outcome);

        await _etcd.Members[0].KillAsync();
        await WaitForVotersAsync(agent, 1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task KeepsItsLock_WhenLoadBalancerAlsoLeadsToTheSingleServer(bool isRestored)
    {
        await using var balancer = new ResponseDroppingProxy([.. _etcd.Members.Select(member => member.ClientPort)]);
        await using var agent = await EtcdTestAgent.StartReadyAsync(
            "a",
            balancer.Endpoint,
            section: new() { ["use_proxies"] = true }
        );
        await agent.AcquireAsync();
        await _etcd.Members[0].RestartAloneAsync(isRestored ? Snapshot : null);
        await _etcd.WaitUntilHealthyAsync();

        for (var round = 0; round < 12; round++)
        {
            balancer.CloseConnections();
            Assert.Equal(LeaseOutcome.Held, (await agent.RenewAsync()).Outcome);
        }

        Assert.Equal(0, agent.Connection.TermTracker.Epoch);
    }

    private async Task StartOthersAsync()
    {
        _etcd.Members[1].Start();
        _etcd.Members[2].Start();
        await _etcd.WaitUntilHealthyAsync();
    }

    /// <summary>Waits until the agent uses an etcd of that size, and returns its cluster ID.</summary>
    private static async Task<ulong> WaitForVotersAsync(EtcdTestAgent agent, int count)
    {
        await Eventually.HoldsAsync(
            $"the agent uses an etcd of {count}",
            2 * EtcdTestAgent.WaitTimeout,
            () => (agent.Dcs.Latest as DcsReading.Available)?.Cluster.Mark.Voters?.Count == count,
            EtcdTestAgent.Cancellation
        );
        return agent.State.Mark.ClusterId;
    }
}

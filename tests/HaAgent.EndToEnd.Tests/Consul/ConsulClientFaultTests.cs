using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Consul;

namespace HaAgent.EndToEnd.Tests.Consul;

/// <summary>Tests faults of the Consul client agent on the primary's host.</summary>
public class ConsulClientFaultTests : FaultTestBase
{
    [Fact]
    public async Task KeepsOneWriterAndAllRows_WhenLocalAgentFails()
    {
        await PrepareConsulAsync();
        await Cluster.StartAgentsAsync();

        await RunFaultAsync("the local agent is killed and restarted", KillAndRestartAsync);
        await RunFaultAsync("the local agent is stopped with SIGTERM and restarted", StopAndRestartAsync);
        await RunFaultAsync("the local agent is killed", KillAsync);
        await RunFaultAsync("the local agent is frozen", FreezeAsync);
    }

    private async Task KillAndRestartAsync(TestNode leader)
    {
        var key = await Cluster.ReadLeaderKeyAsync();
        await GetClient(leader).KillAsync();
        await WaitForOutageCauseAsync(leader, "agent is unreachable");
        GetClient(leader).Start();
        await WaitForNewLogAsync(leader, LogId.DcsOutageEnd);
        await AssertStaysWritableAsync(leader);
        Assert.Equal(key.Lease, (await Cluster.ReadLeaderKeyAsync()).Lease);
    }

    /// <summary>On SIGTERM, a client agent leaves the datacenter, and the servers destroy its sessions.</summary>
    private async Task StopAndRestartAsync(TestNode leader)
    {
        await GetClient(leader).StopAsync();
        GetClient(leader).Start();
        await WaitForNewLogAsync(leader, LogId.SessionDestroyed, "leave_on_terminate");
        await Eventually.HoldsAsync("the events report the fence with its cause", ReactionTimeout, async () =>
            Regex.IsMatch((await Cluster.Ctl.RunAsync(["events"])).Out, $"{leader.Name} +fence .*ended the lease")
        );
    }

    private async Task KillAsync(TestNode leader)
    {
        await GetClient(leader).KillAsync();
        await WaitForFailoverAsync(leader);
        await WaitForOutageCauseAsync(leader, "agent is unreachable");
        GetClient(leader).Start();
    }

    private async Task FreezeAsync(TestNode leader)
    {
        GetClient(leader).Freeze();
        await WaitForFailoverAsync(leader);
        await WaitForOutageCauseAsync(leader, "frozen");
        GetClient(leader).Thaw();
    }

    private ConsulServer GetClient(TestNode node) => Cluster.Consul.Clients[node.Name];
}

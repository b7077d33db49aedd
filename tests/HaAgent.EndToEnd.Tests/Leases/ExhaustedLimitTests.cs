using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Leases;

public class ExhaustedLimitTests : ClusterTestBase
{
    /// <summary>Longer than the lease, and than the 20 s after which the runtime's idle threads would exit.</summary>
    private static readonly TimeSpan ShortageDuration = TimeSpan.FromSeconds(25);

    private static readonly ClusterOptions TwoNodes = new() { Nodes = 2, UseWitness = false };

    [Fact]
    public async Task KeepsServingAndStopsCleanly_WhenNoProcessCanStart()
    {
        var leader = await StartAsync(TwoNodes);
        var replica = Cluster.Nodes.Single(node => node != leader);
        await ExhaustProcessesAsync(leader);
        var replicaLimit = await ExhaustProcessesAsync(replica);

        leader.Agent.Send(Signal.Hangup);
        await Eventually.AssertHoldsForAsync("both members are healthy", ShortageDuration, async () =>
            await IsHealthyAsync(leader, "/primary") && await IsHealthyAsync(replica, "/replica")
        );

        await replicaLimit.RestoreAsync();
        Assert.Equal(0, await leader.StopAsync(LongTimeout));
        Assert.Empty(leader.GetPostgresProcesses());
        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: leader);
        await AssertWritableAsync(replica.Name);
    }

    [Fact]
    public async Task ReplacesBlockedWorkers_AfterNoThreadCouldStart()
    {
        var leader = await StartAsync(TwoNodes with { Nodes = 1, CanBlockAgents = true });
        var limit = await ExhaustedLimit.OfProcessesAsync(leader.Agent.Pid);

        var blocking = leader.Blocker.BlockPoolThreadsAsync(AgentStress.BlockedThreads);
        await Eventually.AssertHoldsForAsync("the agent runs without new workers", TimeSpan.FromSeconds(2), () =>
            Task.FromResult(leader.IsRunning && !blocking.IsCompleted)
        );

        await limit.RestoreAsync();
        await blocking;
        await Eventually.HoldsAsync("the primary is healthy", LongTimeout, () => IsHealthyAsync(leader, "/primary"));
    }

    [Fact]
    public async Task GuardStopsPrimary_WhenNoDescriptorIsLeft()
    {
        var leader = await StartAsync(TwoNodes with { Nodes = 1 });
        await ExhaustedLimit.OfDescriptorsAsync(Assert.Single(leader.FindGuards()).Pid);

        await leader.KillAgentAsync();

        await Eventually.HoldsAsync("PostgreSQL has exited", LongTimeout, () => leader.GetPostgresProcesses() is []);
    }

    private static Task<ExhaustedLimit> ExhaustProcessesAsync(TestNode node) =>
        ExhaustedLimit.OfProcessesAsync(node.Agent.Pid, node.FindPostmasterPid()!.Value);

    private static async Task<bool> IsHealthyAsync(TestNode node, string path) =>
        await node.Rest.GetStatusAsync() is not null && await node.Rest.CheckHealthAsync(path) == 200;
}

using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Replication;

public class CascadeCycleTests : ClusterTestBase
{
    [Fact]
    public async Task FollowsLeaderAndReportsCycle_WhenTagsNameEachOther()
    {
        // Without member_slots_ttl, the leader has slots only for the members that stream from it.
        var leader = await StartAsync(
            new ClusterOptions
            {
                UseWitness = false,
                LoopWaitSeconds = 1,
                DcsOverrides = new()
                {
                    ["member_slots_ttl"] = 0,
                    ["synchronous_mode"] = true,
                    ["synchronous_node_count"] = 2,
                },
            }
        );
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var replicas = Cluster.Nodes.Where(node => node != leader).ToList();

        SetSource(replicas[0], replicas[1]);
        await WaitForSynchronousStandbysAsync(leader, 1);
        SetSource(replicas[1], replicas[0]);

        await Eventually.HoldsAsync("list reports the cycle", LongTimeout, async () =>
            (await Cluster.Ctl.RunAsync(["list"])).Out.Contains("[cascade_cycle]", StringComparison.Ordinal)
        );
        await WaitForSynchronousStandbysAsync(leader, 2);
    }

    private static void SetSource(TestNode node, TestNode source)
    {
        node.WriteConfiguration(node.Configuration.WithSetting("tags.replicatefrom", source.Name));
        Assert.True(node.Agent.Send(Signal.Hangup));
    }

    private static Task WaitForSynchronousStandbysAsync(TestNode leader, int count) =>
        Eventually.HoldsAsync($"the leader has {count} standbys, all synchronous", LongTimeout, async () =>
            await leader.QueryAsync(
                $"SELECT count(*) = {count} AND bool_and(sync_state = 'sync') FROM pg_stat_replication"
            ) == "t"
        );
}

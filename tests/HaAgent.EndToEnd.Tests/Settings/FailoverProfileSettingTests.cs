using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Settings;

/// <summary>Tests how operators select the fast failover profile, and what they see of it.</summary>
public class FailoverProfileSettingTests : ClusterTestBase
{
    [Fact]
    public async Task FollowsEditConfigAgentRestartAndPatroniMember()
    {
        var leader = await StartAsync(
            ClusterOptions.FastProfile with
            {
                Dcs = TestDcsKind.Etcd,
                Nodes = 2,
                DcsOverrides = [],
            }
        );
        var refused = await Cluster.Ctl.RunAsync(["edit-config", "--force", "-s", "haagent.failover_profile=quick"]);
        Assert.NotEqual(0, refused.ExitCode);
        Assert.Contains("must be default or fast", refused.Err, StringComparison.Ordinal);

        (await Cluster.Ctl.RunAsync(["edit-config", "--force", "-s", "haagent.failover_profile=fast"])).EnsureSuccess();
        await Cluster.WaitForTtlAsync(5, ShortTimeout);
        await AssertListedAsync("is in force (ttl=5, loop_wait=1, retry_timeout=2, failsafe_mode=on)");
        await WaitForFailsafeMembersAsync(2);

        // The restart may outlast the lease on a busy machine, so either member may lead afterwards.
        await leader.KillAgentAsync();
        leader.Start();
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        await Cluster.WaitForTtlAsync(5, ShortTimeout);
        Assert.InRange((await Cluster.Dcs.GetRemainingTtlAsync(await Cluster.ReadLeaderKeyAsync())).TotalSeconds, 0, 5);

        await Cluster.Dcs.WriteAsync(
            $"/service/{Cluster.Scope}/members/peer1",
            """{"role":"replica","state":"stopped","version":"4.1.4"}"""
        );
        await Cluster.WaitForTtlAsync(30, ShortTimeout);
        await AssertListedAsync("is not in force, because member peer1 is not known to run HaAgent");
        await WaitForFailsafeMembersAsync(0);
        Assert.Equal("1", await GetMetricAsync(leader, "haagent_short_timing_blocked"));
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task WarnsAboutStallOfReplica()
    {
        var leader = await StartAsync(ClusterOptions.FastProfile with { Dcs = TestDcsKind.Etcd, Nodes = 2 });
        await Cluster.WaitForTtlAsync(5, ShortTimeout);
        var replica = Cluster.Nodes.Single(node => node != leader);
        var before = await GetStallCountAsync(replica);

        replica.Agent.Send(Signal.Stop);
        await Eventually.WaitUntilElapsedAsync(TimeProvider.System.GetTimestamp(), TimeSpan.FromSeconds(2));
        replica.Agent.Send(Signal.Continue);

        await Eventually.HoldsAsync("the stall is counted", ShortTimeout, async () =>
            await GetStallCountAsync(replica) != before
        );

        // On a busy machine, the listed warning may be that of a slow renewal.
        await WaitForListedProblemAsync(replica, "the ");
        replica.AssertLogged(LogId.TimingMarginIsSmall, "loop was stalled");
    }

    private static async Task<string> GetStallCountAsync(TestNode node) =>
        (await node.Rest.GetAsync("/metrics"))
            .Body.Split('\n')
            .Single(line => line.Contains("cause=\"scheduling\"", StringComparison.Ordinal));

    private async Task AssertListedAsync(string status) =>
        Assert.Contains(
            $" Timing: failover profile \"fast\" {status}",
            (await Cluster.Ctl.RunAsync(["list"])).EnsureSuccess().Out,
            StringComparison.Ordinal
        );

    private Task WaitForFailsafeMembersAsync(int count) =>
        Eventually.HoldsAsync($"/failsafe lists {count} members", ShortTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("failsafe") is { } key && JsonNode.Parse(key.Value)!.AsObject().Count == count
        );
}

using HaAgent.EndToEnd.Tests.Doctor;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Versions;

/// <summary>Upgrades a cluster whose files the earlier build accepted, although they have a repeated key.</summary>
public class RepeatedKeyUpgradeTests : DoctorTestBase
{
    [Fact]
    public async Task KeepsTheSettingsOfTheEarlierBuild_AndReportsTheMistake()
    {
        var directory = AgentBinaries.FindEarlierBuild();
        Assert.SkipWhen(directory is null, "HAAGENT_TEST_EARLIER_BUILD is not set. ./build.sh e2e sets it.");
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 2,
                TtlSeconds = 30,
                LoopWaitSeconds = 2,
            }
        );
        foreach (var node in Cluster.Nodes)
        {
            AgentInstaller.Install(node, Path.Join(directory, "haagent"));
            await File.AppendAllTextAsync(
                node.ConfigurationFile,
                "tags:\n  rack: first\ntags:\n  rack: second\n",
                TestContext.Current.CancellationToken
            );
        }

        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        var replica = Cluster.Nodes.Single(node => node != leader);
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        var postmaster = leader.FindPostmasterPid();
        await using var writer = Cluster.StartWriter(TimeSpan.FromMilliseconds(20));
        await writer.WaitForCommitAsync(LongTimeout);

        // The replica is stopped and started. The leader's agent restarts in place, as after a package upgrade.
        await replica.StopAsync(LongTimeout);
        AgentInstaller.Install(replica, AgentBinaries.Agent);
        replica.Start();
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        AgentInstaller.Install(leader, AgentBinaries.Agent);
        Assert.True(leader.Agent.Send(Signal.User2));
        await leader.WaitForLogAsync(LongTimeout, LogId.FileMistake);

        await WaitForAsync(report =>
            report.Problems.Count(line => line.Contains("agent_file_mistake", StringComparison.Ordinal)) == 2
                ? []
                : ["agent_file_mistake on both members"]
        );
        foreach (var node in Cluster.Nodes)
        {
            Assert.Equal("second", (string?)(await node.Rest.GetStatusAsync())!["tags"]!["rack"]);
        }

        await writer.WaitForCommitAsync(LongTimeout);
        Assert.Equal(postmaster, leader.FindPostmasterPid());
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }
}

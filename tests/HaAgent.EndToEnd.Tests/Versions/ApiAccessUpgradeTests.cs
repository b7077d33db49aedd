using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;

namespace HaAgent.EndToEnd.Tests.Versions;

/// <summary>Upgrades clusters whose REST API has no password, or no CA, one member at a time.</summary>
public sealed class ApiAccessUpgradeTests : FailsafeTestBase
{
    [Fact]
    public Task KeepsFailsafeMode_WithAnUnprotectedApi() =>
        UpgradeAsync(
            Pair with
            {
                LocalOverrides = new() { ["restapi"] = new JsonObject { ["authentication"] = null } },
            }
        );

    [Fact]
    public async Task KeepsFailsafeMode_WithoutACa()
    {
        using var directory = TempDirectory.Create("tls");
        await UpgradeAsync(WithoutCa(TestCertificates.Create(directory.Path)));
    }

    private async Task UpgradeAsync(ClusterOptions options)
    {
        var directory = AgentBinaries.FindEarlierBuild();
        Assert.SkipWhen(directory is null, "HAAGENT_TEST_EARLIER_BUILD is not set. ./build.sh e2e sets it.");
        var first = await StartAsync(options with { AgentProgram = Path.Join(directory, "haagent") });
        var second = Cluster.Nodes.Single(node => node != first);
        await using var writer = Cluster.StartWriter(TimeSpan.FromMilliseconds(20));

        // Each version is once the leader of the other one.
        await ReplaceAgentAsync(second);
        await AssertSurvivesDcsOutageAsync(first, writer);
        await SwitchOverAsync(second);
        await AssertSurvivesDcsOutageAsync(second, writer);
        await ReplaceAgentAsync(first);
        await SwitchOverAsync(first);

        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    private async Task ReplaceAgentAsync(TestNode replica)
    {
        await replica.StopAsync(LongTimeout);
        replica.AgentProgram = null;
        replica.Start();
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
    }

    private async Task SwitchOverAsync(TestNode candidate)
    {
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        (await Cluster.Ctl.RunAsync(["switchover", "--candidate", candidate.Name, "--force"])).EnsureSuccess();
        await Cluster.WaitForLeaderAsync(candidate, LongTimeout);
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
    }
}

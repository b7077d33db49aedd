using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Operations;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.StandbyClusters;

/// <summary>Tests the <c>application_name</c> with which a standby leader connects to its source.</summary>
public class StandbyLeaderNameTests : ClusterTestBase
{
    [Fact]
    public async Task StrictSourceKeepsCommitting_WhenMemberNamesAreEqual()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
            }
        );
        await WaitForSyncStandbysAsync(1);
        var successor = Cluster.Nodes.Single(node => node != leader);
        await StartStandbyClusterAsync(leader.Name, successor);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(LongTimeout);

        await Cluster.SwitchOverAsync(LongTimeout);
        await Cluster.WaitForCyclesAsync(2, LongTimeout);
        await writer.WaitForCommitAsync(LongTimeout);

        await WaitForSendersAsync(successor, $"{leader.Name} sync,west/{leader.Name} async");
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        TestArtifacts.RecordMeasurement(
            "write gap of a switchover with equal names in a standby cluster",
            writer.GetLongestInterruption().Duration,
            "none"
        );
    }

    [Fact]
    public async Task UsesTheMemberName_WhileTheSourceCanNameItAsSynchronous()
    {
        var source = await StartAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        await StartStandbyClusterAsync("x", source);

        await Cluster.Ctl.ExpectAsync("edit-config --force -p synchronous_standby_names=x");
        await WaitForSendersAsync(source, "x sync");

        await Cluster.Ctl.ExpectAsync("edit-config --force -s synchronous_mode=true");
        await WaitForSendersAsync(source, "west/x async");

        await Cluster.Ctl.ExpectAsync("edit-config --force -s synchronous_mode=false");
        await WaitForSendersAsync(source, "x sync");
    }

    private static Task WaitForSendersAsync(TestNode node, string expected) =>
        Eventually.HoldsAsync($"the standbys of {node.Name} are {expected}", LongTimeout, async () =>
            await node.QueryAsync(
                "SELECT string_agg(application_name || ' ' || sync_state, ',' ORDER BY application_name) FROM pg_stat_replication"
            ) == expected
        );

    private async Task StartStandbyClusterAsync(string name, TestNode source)
    {
        var section = new JsonObject
        {
            ["host"] = source.Configuration.Address,
            ["port"] = source.Configuration.PostgresPort,
        };
        var west = await PrepareAsync(
            new ClusterOptions
            {
                Scope = "west",
                Nodes = 1,
                Names = [name],
                SharedDcs = Cluster.Dcs,
                UseWitness = false,
                DcsOverrides = new() { ["standby_cluster"] = section },
            }
        );
        west[name].Start();
        await Eventually.HoldsAsync("the standby leader streams", LongTimeout, async () =>
            await west[name].QueryAsync("SELECT status FROM pg_stat_wal_receiver") == "streaming"
        );
    }
}

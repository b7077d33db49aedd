using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>Tests that an asynchronous cluster loses no commit when its leader is stopped cleanly.</summary>
public class CleanStopTests : DataLossTestBase
{
    [Fact]
    public async Task KeepsRows_WhenTheReplicaStartsFirstAfterAShutdown()
    {
        var leader = await StartAsync(TwoNodes);
        var replica = GetOtherNode(leader);
        await using var writer = WriterClient.Start([leader.ConnectionString], WriteInterval);
        await replica.StopAsync(LongTimeout);
        await writer.WaitForRowsAsync(writer.AcknowledgedRows.Count + Rows, LongTimeout);
        await leader.StopAsync(LongTimeout);

        replica.Start();
        await WaitUntilAcceptingConnectionsAsync(replica);
        Assert.False(await BecomesWritableAsync(replica));
        await WaitForListedProblemAsync(replica, $"not joining the election: {leader.Name} was shut down cleanly");
        var why = await Cluster.Ctl.RunAsync(["why"]);
        Assert.Contains($"where {leader.Name} was shut down cleanly", why.Out, StringComparison.Ordinal);

        leader.Start();
        Assert.Same(leader, await AssertLeaderHasAllRowsAsync(writer));
        await Eventually.HoldsAsync("the new primary has erased the flag", LongTimeout, async () =>
            !await Cluster.DcsKeyContainsAsync("status", "haagent_clean_stop")
        );
    }

    /// <param name="archiveCommand">With a slow command, the postmaster still runs during the transfer.</param>
    [Theory]
    [InlineData("")]
    [InlineData("sleep 8")]
    public async Task SendsMissingWal_WhenTheReplicaCannotStream(string archiveCommand)
    {
        var parameters = new JsonObject
        {
            ["archive_mode"] = archiveCommand.Length > 0 ? "on" : "off",
            ["archive_command"] = archiveCommand,
        };
        var leader = await StartAsync(
            TwoNodes with
            {
                DcsOverrides = new() { ["postgresql"] = new JsonObject { ["parameters"] = parameters } },
            }
        );
        var replica = GetOtherNode(leader);
        await using var writer = WriterClient.Start([leader.ConnectionString], WriteInterval);
        await StopStreamingAsync(leader, replica);
        await writer.WaitForRowsAsync(writer.AcknowledgedRows.Count + Rows, LongTimeout);

        Assert.Equal(0, await leader.StopAsync(RecoveryTimeout));

        Assert.Same(replica, await AssertLeaderHasAllRowsAsync(writer));
        leader.AssertDecided("H15");
        leader.AssertDecided("H30");
    }

    [Fact]
    public async Task ReplaysMissingWal_WhileTheReplicaStillWaitsForItsConnection()
    {
        var parameters = new JsonObject { ["wal_receiver_timeout"] = 0, ["wal_sender_timeout"] = 0 };
        var leader = await StartAsync(
            TwoNodes with
            {
                DcsOverrides = new() { ["postgresql"] = new JsonObject { ["parameters"] = parameters } },
            }
        );
        var replica = GetOtherNode(leader);
        await using var writer = WriterClient.Start([leader.ConnectionString], WriteInterval);
        using var sender = SuspendedProcess.SuspendWalSender(leader);
        await writer.WaitForRowsAsync(writer.AcknowledgedRows.Count + Rows, LongTimeout);

        Assert.Equal(0, await leader.StopAsync(RecoveryTimeout));

        Assert.Same(replica, await AssertLeaderHasAllRowsAsync(writer));
    }
}

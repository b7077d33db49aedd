using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Restore;

/// <summary>
/// Tests what happens when the leader's machine is reverted to a disk snapshot and returns before the leader's lease
/// expires.
/// </summary>
public class RevertedDiskTests : DataLossTestBase
{
    [Fact]
    public async Task PromotesStandby_WhenTheLeaderReturnsWithARevertedDisk()
    {
        var reverted = await StartAsync(
            TwoNodes with
            {
                TtlSeconds = 60,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );
        var standby = GetOtherNode(reverted);
        await WaitForSynchronousStandbyAsync(reverted);
        using var snapshot = await NodeDiskSnapshot.TakeAsync(reverted);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);
        await WaitUntilLsnIsPublishedAsync(reverted);

        await reverted.KillHostAsync();
        await snapshot.RevertDiskAsync();
        Assert.Equal(reverted.Name, (await Cluster.ReadLeaderKeyAsync()).Value);
        reverted.Start();
        var firstWritable = await Eventually.FindAsync("a server is writable", RecoveryTimeout, async () =>
            await Cluster.GetWritableNodesAsync() is { Count: > 0 } names ? names : null
        );
        await writer.WaitForCommitAsync(RecoveryTimeout);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.Equal([standby.Name], firstWritable);
        Assert.Equal(standby.Name, leader.Name);
        await Cluster.WaitUntilStreamingAsync(reverted, RecoveryTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        reverted.AssertLogged(LogId.Decided, "refusing to become primary");
    }
}

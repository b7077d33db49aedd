using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>The leader's machine is reverted to a snapshot and is back before its lease expires.</summary>
public class RevertedDiskTests : DataLossTest
{
    [Fact]
    public async Task PromotesStandby_WhenTheLeaderReturnsWithARevertedDisk()
    {
        var reverted = await StartAsync(
            TwoNodes with
            {
                TtlSeconds = 60,
                MoreDcs = new() { ["synchronous_mode"] = true },
            }
        );
        var standby = OtherThan(reverted);
        await WaitForSynchronousStandbyAsync(reverted);
        using var snapshot = await DiskSnapshot.TakeAsync(reverted);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.WaitForRowsAsync(Rows, Patience);
        await WaitUntilLsnIsPublishedAsync(reverted);

        await reverted.LoseHostAsync();
        await snapshot.RevertDiskAsync();
        Assert.Equal(reverted.Name, (await Cluster.LeaderKeyAsync()).Value);
        reverted.Start();
        var firstWritable = await Eventually.YieldsAsync("a server is writable", RecoveryTimeout, async () =>
            await Cluster.WritableAsync() is { Count: > 0 } names ? names : null
        );
        await writer.NextAcknowledgementAsync(RecoveryTimeout);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.Equal([standby.Name], firstWritable);
        Assert.Equal(standby.Name, leader.Name);
        await Cluster.WaitUntilStreamingAsync(reverted, RecoveryTimeout);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        AssertLogged("refusing to become primary", reverted);
    }
}

using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Restore;

/// <summary>
/// Tests what happens when etcd is restored from a snapshot whose leader key names a former leader, and that node then
/// starts.
/// </summary>
public class DcsRestoreTests : DataLossTestBase
{
    [Fact]
    public async Task KeepsRows_WhenRestoredLeaderKeyNamesTheFormerLeader()
    {
        var former = await StartClusterAsync();
        await using var writer = Cluster.StartWriter(WriteInterval);
        await SaveSnapshotAndFailOverAsync(former, writer);

        await Cluster.Dcs.RestoreSnapshotAsync(SnapshotFile);
        former.Start();

        await AssertNewerTimelineSurvivesAsync(writer, former);
    }

    /// <summary>
    /// The primary's agent is suspended while its server stays writable. Only the third node, a replica, can report the
    /// newer timeline to the former leader.
    /// </summary>
    [Fact]
    public async Task KeepsOneWritableServer_WhenPrimaryNoticesTheRestoreLate()
    {
        var former = await StartClusterAsync();
        await using var writer = Cluster.StartWriter(WriteInterval);
        var successor = await SaveSnapshotAndFailOverAsync(former, writer);

        successor.Agent.Send(Signal.Stop);
        await Cluster.Dcs.RestoreSnapshotAsync(SnapshotFile);
        former.Start();
        var wasWritable = await BecomesWritableAsync(former);
        successor.Agent.Send(Signal.Continue);

        await AssertNewerTimelineSurvivesAsync(writer, former);
        Assert.False(wasWritable, $"{former.Name} started as primary.");
    }

    private string SnapshotFile => Path.Combine(Cluster.RootDirectory, "dcs.snapshot");

    private Task<TestNode> StartClusterAsync() =>
        StartAsync(
            TwoNodes with
            {
                Nodes = 3,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );

    /// <summary>Saves an etcd snapshot, stops the leader, and writes rows on the new leader.</summary>
    /// <returns>The new leader.</returns>
    private async Task<TestNode> SaveSnapshotAndFailOverAsync(TestNode former, WriterClient writer)
    {
        await WaitForSynchronousStandbyAsync(former);
        await Cluster.Dcs.SaveSnapshotAsync(SnapshotFile);
        Assert.Equal(0, await former.StopAsync(LongTimeout));
        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: former);
        await WaitForSynchronousStandbyAsync(successor);
        await writer.WaitForRowsAsync(Rows, LongTimeout);
        await WaitUntilLsnIsPublishedAsync(successor);
        return successor;
    }

    private async Task AssertNewerTimelineSurvivesAsync(WriterClient writer, TestNode former)
    {
        await Cluster.WaitForReplicasAsync(2, RecoveryTimeout);
        await writer.WaitForCommitAsync(LongTimeout);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.NotEqual(former.Name, leader.Name);
        Assert.InRange(await GetTimelineAsync(leader), 2, int.MaxValue);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        Assert.Contains(Cluster.Nodes, node => node.HasLogged(LogId.DcsRolledBack));
    }
}

using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>etcd is restored from a snapshot whose leader key names a former leader, which then starts.</summary>
public class DcsRestoreTests : DataLossTest
{
    [Fact]
    public async Task KeepsRows_WhenRestoredLeaderKeyNamesTheFormerLeader()
    {
        var former = await StartClusterAsync();
        await using var writer = Cluster.StartWriter(Pace);
        await SaveSnapshotAndFailOverAsync(former, writer);

        await Cluster.Store.RestoreSnapshotAsync(SnapshotFile);
        former.Start();

        await AssertNewerTimelineSurvivesAsync(writer, former);
    }

    /// <summary>The primary stays writable, and only the other replica can report the newer timeline.</summary>
    [Fact]
    public async Task KeepsOneWriter_WhenThePrimaryNoticesTheRestoreLate()
    {
        var former = await StartClusterAsync();
        await using var writer = Cluster.StartWriter(Pace);
        var successor = await SaveSnapshotAndFailOverAsync(former, writer);

        successor.Agent.Send(Signal.Stop);
        await Cluster.Store.RestoreSnapshotAsync(SnapshotFile);
        former.Start();
        var wasWritable = await BecomesWritableAsync(former);
        successor.Agent.Send(Signal.Continue);

        await AssertNewerTimelineSurvivesAsync(writer, former);
        Assert.False(wasWritable, $"{former.Name} started as primary.");
    }

    private string SnapshotFile => Path.Combine(Cluster.Folder, "etcd.snapshot");

    private Task<AgentProcess> StartClusterAsync() =>
        StartAsync(
            TwoNodes with
            {
                Nodes = 3,
                MoreDcs = new() { ["synchronous_mode"] = true },
            }
        );

    /// <summary>Saves an etcd snapshot, stops the leader, and writes rows on the new leader.</summary>
    /// <returns>The new leader.</returns>
    private async Task<AgentProcess> SaveSnapshotAndFailOverAsync(AgentProcess former, WriterClient writer)
    {
        await WaitForSynchronousStandbyAsync(former);
        await Cluster.Store.SaveSnapshotAsync(SnapshotFile);
        Assert.Equal(0, await former.StopAsync(Patience));
        var successor = await Cluster.WaitForLeaderAsync(Patience, otherThan: former);
        await WaitForSynchronousStandbyAsync(successor);
        await writer.WaitForRowsAsync(Rows, Patience);
        await WaitUntilLsnIsPublishedAsync(successor);
        return successor;
    }

    private async Task AssertNewerTimelineSurvivesAsync(WriterClient writer, AgentProcess former)
    {
        await Cluster.WaitForReplicasAsync(2, RecoveryTimeout);
        await writer.NextAcknowledgementAsync(Patience);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.NotEqual(former.Name, leader.Name);
        Assert.InRange(await TimelineAsync(leader), 2, int.MaxValue);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        AssertLogged("the DCS went back", Cluster.Nodes);
    }
}

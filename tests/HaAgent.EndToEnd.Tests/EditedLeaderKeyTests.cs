using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>An operator writes the name of a replica into the leader key, as <c>etcdctl put</c> does.</summary>
public class EditedLeaderKeyTests : DataLossTest
{
    [Fact]
    public async Task KeepsRows_WhenTheKeyNamesALaggingReplica()
    {
        var primary = await StartAsync(TwoNodes);
        var replica = OtherThan(primary);
        await using var writer = Cluster.StartWriter(Pace);
        await primary.QueryAsync("ALTER ROLE replicator NOLOGIN");
        await primary.QueryAsync("SELECT pg_terminate_backend(pid) FROM pg_stat_replication");
        await writer.WaitForRowsAsync(Rows, Patience);
        await WaitUntilLsnIsPublishedAsync(primary);

        await WriteLeaderKeyAsync(replica);
        var wasPromoted = await BecomesWritableAsync(replica);
        await WaitUntilKeyHasALeaseAsync();
        await writer.NextAcknowledgementAsync(RecoveryTimeout);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.False(wasPromoted, $"{replica.Name} was promoted although it lags.");
        await leader.QueryAsync("ALTER ROLE replicator LOGIN");
        await AssertNothingLostAsync(writer, Cluster.Nodes);
    }

    [Fact]
    public async Task KeepsOneWriter_WhenThePrimaryNoticesTheKeyLate()
    {
        var primary = await StartAsync(TwoNodes);
        var replica = OtherThan(primary);
        await using var writer = WriterClient.Start([primary.ConnectionString], Pace);
        await writer.WaitForRowsAsync(Rows, Patience);

        primary.Agent.Send(Signal.Stop);
        await WriteLeaderKeyAsync(replica);
        var wasPromoted = await BecomesWritableAsync(replica);

        // Replication is asynchronous, so fencing the primary could lose the rows that are in transit.
        await writer.StopAsync();
        await TestCluster.WaitUntilCaughtUpAsync(primary, wasPromoted ? [] : [replica], Patience);
        primary.Agent.Send(Signal.Continue);
        await WaitUntilKeyHasALeaseAsync();
        await Cluster.WaitForReplicasAsync(1, RecoveryTimeout);

        await AssertLeaderHasAllRowsAsync(writer);
        Assert.False(wasPromoted, $"{replica.Name} was promoted while {primary.Name} was writable.");
        await AssertNothingLostAsync(writer, Cluster.Nodes);
    }

    private Task WriteLeaderKeyAsync(AgentProcess node) =>
        Cluster.Store.WriteAsync($"/service/{Cluster.Scope}/leader", node.Name);

    private Task WaitUntilKeyHasALeaseAsync() =>
        Eventually.HoldsAsync("a primary holds the leader key with a lease", RecoveryTimeout, async () =>
            await Cluster.ReadStoreAsync("leader") is { Lease: not 0 } key && await Cluster[key.Value].IsWritableAsync()
        );
}

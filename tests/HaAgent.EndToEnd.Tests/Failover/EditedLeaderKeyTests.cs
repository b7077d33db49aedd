using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>
/// Tests what happens when an operator writes the name of a replica into the leader key with <c>etcdctl put</c>.
/// </summary>
public class EditedLeaderKeyTests : DataLossTestBase
{
    [Fact]
    public async Task KeepsRows_WhenLeaderKeyNamesLaggingReplica()
    {
        var primary = await StartAsync(TwoNodes);
        var replica = GetOtherNode(primary);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await primary.QueryAsync("ALTER ROLE replicator NOLOGIN");
        await primary.QueryAsync("SELECT pg_terminate_backend(pid) FROM pg_stat_replication");
        await writer.WaitForRowsAsync(Rows, LongTimeout);
        await WaitUntilLsnIsPublishedAsync(primary);

        await WriteLeaderKeyAsync(replica);
        var wasPromoted = await BecomesWritableAsync(replica);
        await WaitUntilLeaderKeyHasLeaseAsync();
        await writer.WaitForCommitAsync(RecoveryTimeout);

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        Assert.False(wasPromoted, $"{replica.Name} was promoted although it lags.");
        await leader.QueryAsync("ALTER ROLE replicator LOGIN");
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
    }

    [Fact]
    public async Task KeepsOneWritableServer_WhenPrimaryNoticesTheEditLate()
    {
        var primary = await StartAsync(TwoNodes);
        var replica = GetOtherNode(primary);
        await using var writer = WriterClient.Start([primary.ConnectionString], WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);

        primary.Agent.Send(Signal.Stop);
        await WriteLeaderKeyAsync(replica);
        var wasPromoted = await BecomesWritableAsync(replica);

        // Let the replica catch up first. Replication is asynchronous, so fencing the primary could lose the rows that
        // are in transit.
        await writer.StopAsync();
        await TestCluster.WaitUntilCaughtUpAsync(primary, wasPromoted ? [] : [replica], LongTimeout);
        primary.Agent.Send(Signal.Continue);
        await WaitUntilLeaderKeyHasLeaseAsync();
        await Cluster.WaitForReplicasAsync(1, RecoveryTimeout);

        await AssertLeaderHasAllRowsAsync(writer);
        Assert.False(wasPromoted, $"{replica.Name} was promoted while {primary.Name} was writable.");
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
    }

    private Task WriteLeaderKeyAsync(TestNode node) =>
        Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/leader", node.Name);

    private Task WaitUntilLeaderKeyHasLeaseAsync() =>
        Eventually.HoldsAsync("a primary holds the leader key with a lease", RecoveryTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("leader") is { Lease: not null } key
            && await Cluster[key.Value].IsWritableAsync()
        );
}

using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.DcsFailures;

public class FailsafeDcsOutageTests : ClusterTestBase
{
    private static readonly ClusterOptions Options = new()
    {
        DcsMembers = 3,
        DcsOverrides = new() { ["failsafe_mode"] = true },
    };

    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(Options.TtlSeconds);

    [Fact]
    public async Task KeepsPrimaryWritable_OnlyWhileAllMembersAcknowledge()
    {
        var leader = await StartAsync(Options);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        var postmaster = leader.FindPostmasterPid();
        await Eventually.HoldsAsync("the failsafe key lists all members", ShortTimeout, async () =>
            (await leader.Rest.GetAsync("/failsafe")) is { StatusCode: 200, Json: var list }
            && list.AsObject().Count == Cluster.Nodes.Count
        );

        await Cluster.Dcs.KillAllAsync();
        var lsnBeforeOutage = await leader.QueryAsync("SELECT pg_current_wal_insert_lsn()");
        var outageStart = TimeProvider.System.GetTimestamp();
        await Eventually.AssertHoldsForAsync("the leader accepts writes during the outage", 2.5 * Ttl, async () =>
            (await Cluster.GetWritableNodesAsync()).SequenceEqual([leader.Name])
        );
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal(200, await leader.Rest.CheckHealthAsync("/primary"));
        foreach (var replica in Cluster.Nodes.Where(node => node != leader))
        {
            Assert.Equal(
                "2",
                await replica.QueryAsync(
                    $"SELECT count(*) FROM pg_replication_slots WHERE restart_lsn > '{lsnBeforeOutage}'"
                )
            );
        }

        foreach (var node in Cluster.Nodes)
        {
            Assert.Equal(
                "true",
                (await node.Rest.GetAsync("/patroni")).Json["failsafe_mode_is_active"]?.ToJsonString()
            );
        }

        Cluster.Dcs.StartAll();
        await Cluster.Dcs.WaitUntilHealthyAsync();
        await Cluster.Dcs.WaitForRenewalAsync(await Cluster.ReadLeaderKeyAsync(), LongTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        TestArtifacts.RecordMeasurement(
            "longest write interruption in failsafe mode",
            writer.GetLongestInterruption(outageStart).Duration,
            $"ttl = {Ttl.TotalSeconds} s"
        );
        Assert.Equal("", writer.FirstFailure);
        Assert.Equal(postmaster, leader.FindPostmasterPid());

        // Kill the agent of a replica. PostgreSQL keeps running there, but the leader can no longer rule out that this
        // replica has been promoted.
        var unreachable = Cluster.Nodes.First(node => node != leader);
        await unreachable.KillAgentAsync();
        await Cluster.Dcs.KillAllAsync();
        outageStart = TimeProvider.System.GetTimestamp();
        await Eventually.HoldsAsync("no node is writable", LongTimeout, async () =>
            (await Cluster.GetWritableNodesAsync()).Count == 0
        );
        var writableFor = TimeProvider.System.GetElapsedTime(outageStart);
        TestArtifacts.RecordMeasurement(
            "time from losing the DCS and a member until no node is writable",
            writableFor,
            $"ttl = {Ttl.TotalSeconds} s"
        );
        Assert.True(
            writableFor < Ttl,
            $"The primary stayed writable for {writableFor} without the DCS and one member."
        );

        Cluster.Dcs.StartAll();
        await Cluster.Dcs.WaitUntilHealthyAsync();
        unreachable.Start();
        await Cluster.WaitForLeaderAsync(LongTimeout);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }
}

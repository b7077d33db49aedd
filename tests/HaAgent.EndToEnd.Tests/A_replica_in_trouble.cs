using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

public class A_replica_in_trouble : ClusterTest
{
    [Fact]
    public async Task Says_that_its_WAL_is_gone_and_that_a_copy_does_not_fit_and_streams_when_there_is_room()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                VolumeMebibytes = 400,
                Witness = false,
                MoreDcs = new()
                {
                    ["postgresql"] = new JsonObject
                    {
                        ["use_slots"] = false,
                        ["parameters"] = new JsonObject { ["wal_keep_size"] = "16MB" },
                    },
                },
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);
        await replica.StopAsync(Patience);
        await leader.QueryAsync(
            "CREATE TABLE large WITH (fillfactor = 10) AS SELECT repeat('x', 1000) FROM generate_series(1, 12000)"
        ); // one page per row, 94 MB in total
        for (var file = 0; file < 3; file++)
        {
            await WalSegments.SwitchAsync(leader);
            await leader.QueryAsync("CHECKPOINT");
        }

        replica.Start();
        await ListSaysAsync("no WAL has arrived after");

        // Removing the old data directory frees enough space to start the base backup, but not to finish it. The test
        // keeps the lock files open, because otherwise the shutdown of PostgreSQL would free a little space before the
        // old data directory is removed.
        using var pidFile = File.OpenRead(Path.Combine(replica.DataDirectory, "postmaster.pid"));
        using var socketLock = File.OpenRead(
            Directory.GetFiles(replica.Configuration.RunFolder, ".s.PGSQL.*.lock").Single()
        );
        Cluster.VolumeOf(replica).Fill();
        Assert.Equal(200, (await replica.Rest.PostAsync("/reinitialize", new() { ["force"] = true })).Code);
        await ListSaysAsync("no copy of the cluster could be made");

        Cluster.VolumeOf(replica).Free();
        await Cluster.WaitUntilStreamingAsync(replica, Patience);
        Assert.Equal("12000", await replica.QueryAsync("SELECT count(*) FROM large"));

        async Task ListSaysAsync(string words) =>
            await Eventually.HoldsAsync($"the REST API and haagentctl list report '{words}'", Patience, async () =>
                (await replica.Rest.GetAsync("/patroni")).Body.Contains(words, StringComparison.Ordinal)
                && (await Cluster.Ctl.RunAsync(["list"])).Out.Contains(words, StringComparison.Ordinal)
            );
    }
}

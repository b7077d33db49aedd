using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// A former primary returns with a table that its successor does not have, and pg_rewind fails or is disabled.
/// </summary>
public class The_steps_of_a_repair : ClusterTest
{
    [Theory]
    [InlineData(true, "pg_rewind has failed", "remove_data_directory_on_rewind_failure")]
    [InlineData(false, "its data has left the history of the leader", "remove_data_directory_on_diverged_timelines")]
    public async Task End_in_quarantine_until_a_setting_allows_a_new_copy(
        bool usesRewind,
        string trouble,
        string setting
    )
    {
        var old = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                MoreDcs = new() { ["postgresql"] = new JsonObject { ["use_pg_rewind"] = usesRewind } },
                MoreLocal = new()
                {
                    ["postgresql"] = new JsonObject
                    {
                        ["rewind"] = new JsonArray("no-such-option"),
                        ["create_replica_methods"] = new JsonArray("broken", "basebackup"),
                        ["broken"] = new JsonObject { ["command"] = "/bin/false" },
                        ["basebackup"] = new JsonObject { ["checkpoint"] = "fast" },
                    },
                },
            }
        );
        var successor = await DivergeAsync(old);
        await Cluster.WaitForLeaderAsync(successor, Patience);

        old.Start();
        await Eventually.HoldsAsync(
            $"{old.Name} reports the problem without ever passing its health check",
            Patience,
            async () =>
            {
                Assert.NotEqual(200, await old.Rest.CheckAsync("/replica"));
                return await old.Rest.StatusAsync() is { } status
                    && (string?)status["state"] is "diverged" or "start failed"
                    && status.ToJsonString().Contains(trouble, StringComparison.Ordinal);
            }
        );
        await Eventually.HoldsAsync("haagentctl list and the metrics report the problem", Patience, async () =>
            (await Cluster.Ctl.RunAsync(["list"])).Out.Contains(trouble, StringComparison.Ordinal)
            && (await old.Rest.GetAsync("/metrics"))
                .Body.Split('\n')
                .Any(line =>
                    line.StartsWith("haagent_in_trouble", StringComparison.Ordinal)
                    && line.EndsWith(" 1", StringComparison.Ordinal)
                )
        );
        if (usesRewind)
        {
            // The crash recovery before the rewind wrote a checkpoint after the fork point. Once PostgreSQL has the new
            // timeline's history file, it refuses to start from that checkpoint.
            await Eventually.HoldsAsync("the node has fetched the new history file", Patience, () =>
                File.Exists(Path.Combine(old.DataDirectory, "pg_wal", "00000002.history"))
            );
            await old.StopAsync(Patience);
            old.Start();
            await Eventually.HoldsAsync(
                "the node reports the problem although PostgreSQL does not start",
                Patience,
                async () =>
                    await old.Rest.StatusAsync() is { } status
                    && (string?)status["state"] == "start failed"
                    && status.ToJsonString().Contains(trouble, StringComparison.Ordinal)
            );
        }
        else
        {
            Assert.Equal("only here", await old.QueryAsync("SELECT what FROM private"));
        }

        Assert.Equal(
            200,
            (await successor.Rest.PatchConfigAsync(new() { ["postgresql"] = new JsonObject { [setting] = true } })).Code
        );
        await Cluster.WaitUntilStreamingAsync(old, Patience);
        Assert.Equal("t", await old.QueryAsync("SELECT to_regclass('private') IS NULL"));
        Assert.Contains(
            "Error creating replica using method broken",
            await File.ReadAllTextAsync(old.LogFile),
            StringComparison.Ordinal
        );
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task Begin_without_readers_while_the_successor_is_being_promoted()
    {
        var old = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                LoopWaitSeconds = 1,
                MoreDcs = new() { ["postgresql"] = new JsonObject { ["use_pg_rewind"] = false } },
                MoreLocal = new() { ["postgresql"] = new JsonObject { ["pre_promote"] = "/bin/sleep infinity" } },
            }
        );
        await DivergeAsync(old);

        old.Start();
        await Eventually.HoldsAsync($"{old.Name} runs as a replica", Patience, async () =>
            await old.Rest.StatusAsync() is { } status
            && (string?)status["state"] == "running"
            && (string?)status["role"] == "replica"
        );

        Assert.Equal("only here", await old.QueryAsync("SELECT what FROM private"));
        Assert.Equal(503, await old.Rest.CheckAsync("/replica"));
        Assert.Equal(503, await old.Rest.CheckAsync("/read-only"));

        await Cluster.Store.KillAllAsync();
        await Eventually.HoldsAsync("the node reports that the DCS is unavailable", Patience, async () =>
            (await old.ReasonAsync())?.Contains("DCS is not accessible", StringComparison.Ordinal) == true
        );
        Assert.Equal(503, await old.Rest.CheckAsync("/replica"));
    }

    /// <summary>
    /// Writes a table that only <paramref name="old"/> has, kills its host, and lets the other member take over.
    /// </summary>
    /// <returns>The member that now holds the leader lock.</returns>
    private async Task<AgentProcess> DivergeAsync(AgentProcess old)
    {
        var successor = Cluster.Nodes.Single(node => node != old);
        await successor.StopAsync(Patience);
        await old.QueryAsync("CREATE TABLE private AS SELECT 'only here' AS what");
        await Cluster.LoseHostAndLeaseAsync(old);
        successor.Start();
        await Eventually.HoldsAsync($"{successor.Name} has the leader key", Patience, async () =>
            (await Cluster.ReadStoreAsync("leader"))?.Value == successor.Name
        );
        return successor;
    }
}

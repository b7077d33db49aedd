using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// With synchronous replication, the next primary has every acknowledged commit, whichever nodes fail.
/// </summary>
public class Synchronous_replication : ClusterTest
{
    [Fact]
    [Quick]
    public async Task Lets_the_synchronous_standby_lead_next_even_if_another_one_is_ahead()
    {
        var old = await StartAsync(new ClusterOptions());
        await Cluster.RequireOneReplicaAsync(); // this value must apply again at the end
        await using var writer = Cluster.StartWriter(Pace);
        await ConfigureAsync(new() { ["synchronous_mode"] = true });
        var (standby, other) = await SynchronousAndOtherAsync(old);
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal(standby.Name, await old.QueryAsync("SHOW synchronous_standby_names"));
        var refused = await old.Rest.PostAsync(
            "/switchover",
            new() { ["leader"] = old.Name, ["candidate"] = other.Name }
        );
        Assert.Equal((412, "candidate name does not match with sync_standby"), (refused.Code, refused.Body));

        // The asynchronous replica receives a commit that is never acknowledged.
        await StopSendingAsync(old, standby);
        await Eventually.HoldsAsync($"{other.Name} is ahead of {standby.Name}", Soon, async () =>
            await ReceivedAsync(other) > await ReceivedAsync(standby)
        );
        await old.LoseHostAsync();
        await Cluster.WaitForLeaderAsync(standby, Patience);
        await writer.NextAcknowledgementAsync(Soon);

        old.Start();
        await Cluster.WaitForReplicasAsync(2, Patience);
        await ConfigureAsync(new() { ["synchronous_mode"] = null });
        await Eventually.HoldsAsync("the mode is off, and the operator's own value applies", Patience, async () =>
            await Cluster.ReadStoreAsync("sync") is null
            && await standby.QueryAsync("SHOW synchronous_standby_names") == "ANY 1 (*)"
        );
        await writer.NextAcknowledgementAsync(Soon);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    [Quick]
    public async Task By_quorum_lets_nobody_lead_who_may_lack_a_row()
    {
        var old = await StartAsync(new ClusterOptions { MoreDcs = new() { ["synchronous_mode"] = "quorum" } });
        var (complete, behind) = (Cluster.Nodes.First(n => n != old), Cluster.Nodes.Last(n => n != old));
        await using var writer = Cluster.StartWriter(Pace);
        await Eventually.HoldsAsync("both standbys are in the quorum", Patience, async () =>
            await old.QueryAsync("SHOW synchronous_standby_names") == $"ANY 1 ({complete.Name},{behind.Name})"
        );
        await Eventually.HoldsAsync("both standbys are eligible for promotion", Soon, async () =>
            await RoleAsync(complete) == "Quorum Standby" && await RoleAsync(behind) == "Quorum Standby"
        );
        Assert.Equal((200, 503), (await behind.Rest.CheckAsync("/quorum"), await behind.Rest.CheckAsync("/async")));
        Assert.Equal("1", await MetricAsync(behind, "patroni_quorum_standby"));

        await StopSendingAsync(old, behind);
        await writer.NextAcknowledgementAsync(Soon); // one standby is enough for a commit
        await Task.WhenAll(old.LoseHostAsync(), complete.LoseHostAsync());
        await Eventually.HoldsAsync($"{behind.Name} waits for another standby", Patience, async () =>
            (await behind.ReasonAsync())?.Contains("1 more of the synchronous standbys", StringComparison.Ordinal)
            == true
        );
        Assert.Empty(await Cluster.WritableAsync());

        complete.Start();
        await Cluster.WaitForLeaderAsync(complete, Patience);
        old.Start();
        await Cluster.WaitForReplicasAsync(2, Patience);
        await writer.NextAcknowledgementAsync(Soon);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task That_is_strict_acknowledges_nothing_while_no_standby_is_left()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Names = ["node-1", "node-2", "node-3"], // they need quotes in synchronous_standby_names
                LoopWaitSeconds = 1,
                MoreDcs = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
            }
        );
        var standbys = Cluster.Nodes.Where(n => n != leader).ToList();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        await Task.WhenAll(standbys.Select(standby => standby.LoseHostAsync()));
        await ClientWaitsAsync(leader);
        var rows = writer.Acknowledged.Count;
        await Cluster.WaitForCyclesAsync(3, Patience);
        await Eventually.HoldsAsync("the metric reports delayed commits", Soon, async () =>
            await MetricAsync(leader, "haagent_commits_delayed") == "1"
        );

        // If the wait is canceled, PostgreSQL reports success with a warning.
        var connected = await ClientWaitsAsync(leader);
        await leader.QueryAsync(
            "SELECT bool_and(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
        );
        await ClientWaitsAsync(leader, connectedAfter: connected);
        Assert.Equal(rows, writer.Acknowledged.Count);

        standbys[1].Start();
        await writer.NextAcknowledgementAsync(Patience);
        Assert.Equal($"\"{standbys[1].Name}\"", await leader.QueryAsync("SHOW synchronous_standby_names"));

        // Turning strict mode off unblocks commits when no standby is left.
        await standbys[1].LoseHostAsync();
        await ClientWaitsAsync(leader);
        await ConfigureAsync(new() { ["synchronous_mode_strict"] = false });
        await writer.NextAcknowledgementAsync(Patience);
        await AssertNothingLostAsync(writer, leader);
        await AssertOneWriterAtMostAsync();
    }

    [Fact]
    public async Task Goes_on_and_says_what_is_wrong_after_bad_luck_and_bad_input()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                LoopWaitSeconds = 1,
                MoreDcs = new() { ["synchronous_mode"] = true },
            }
        );
        await using var writer = Cluster.StartWriter(Pace);
        await SynchronousAndOtherAsync(leader);

        await Cluster.Store.WriteAsync($"/service/{Cluster.Scope}/sync", "nonsense");
        await LogSaysAsync(leader, "Somebody else has changed /sync");
        var (hanging, other) = await SynchronousAndOtherAsync(leader);

        var receiver = int.Parse(
            (await hanging.QueryAsync("SELECT pid FROM pg_stat_wal_receiver"))!,
            CultureInfo.InvariantCulture
        );
        Assert.True(LinuxProcesses.Send(receiver, Signal.Stop));
        await LogSaysAsync(leader, $"The synchronous standby {hanging.Name} is connected and has confirmed nothing");
        await Eventually.HoldsAsync($"{other.Name} is the synchronous standby", Patience, async () =>
            await RoleAsync(other) == "Sync Standby"
        );
        await writer.NextAcknowledgementAsync(Soon);
        Assert.True(LinuxProcesses.Send(receiver, Signal.Continue));

        await ConfigureAsync(new() { ["pause"] = true });
        await ConfigureAsync(new() { ["synchronous_mode"] = "quorum", ["synchronous_node_count"] = 5 });
        await Eventually.HoldsAsync("both standbys must confirm", Patience, async () =>
            (await leader.QueryAsync("SHOW synchronous_standby_names"))?.StartsWith("ANY 2 (", StringComparison.Ordinal)
            == true
        );
        await ListSaysAsync(leader, "synchronous_node_count is 5, but only 2");
        await LogSaysAsync(leader, "synchronous_node_count is 5, but only 2");
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Single(File.ReadLines(leader.LogFile), line =>
            line.Contains("Somebody else has changed /sync", StringComparison.Ordinal)
        );
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }

    private static Task LogSaysAsync(AgentProcess node, string text) =>
        Eventually.HoldsAsync($"the log of {node.Name} contains: {text}", Patience, () =>
            node.LastLog(int.MaxValue).Contains(text, StringComparison.Ordinal)
        );

    private async Task ConfigureAsync(JsonObject change)
    {
        var leader = await Cluster.WaitForLeaderAsync(Soon);
        var answer = await leader.Rest.PatchConfigAsync(change);
        Assert.True(answer.Code == 200, answer.Body);
    }

    private async Task<(AgentProcess Synchronous, AgentProcess Other)> SynchronousAndOtherAsync(AgentProcess leader)
    {
        var standbys = Cluster.Nodes.Where(n => n != leader).ToList();
        var synchronous = await Eventually.YieldsAsync("one standby is synchronous", Patience, async () =>
        {
            foreach (var standby in standbys)
            {
                if (await RoleAsync(standby) == "Sync Standby")
                {
                    return standby;
                }
            }

            return null;
        });
        var other = standbys.Single(standby => standby != synchronous);
        Assert.Equal("Replica", await RoleAsync(other));
        await Eventually.HoldsAsync("the health checks of both standbys reflect /sync", Soon, async () =>
            (await synchronous.Rest.CheckAsync("/sync"), await other.Rest.CheckAsync("/sync")) == (200, 503)
        );
        Assert.Equal("1", await MetricAsync(synchronous, "patroni_sync_standby"));
        return (synchronous, other);
    }

    /// <summary>Returns the role that <c>haagentctl list</c> shows for a node.</summary>
    private async Task<string?> RoleAsync(AgentProcess node)
    {
        var members = JsonNode.Parse((await Cluster.Ctl.RunAsync(["list", "-f", "json"])).OrThrow().Out)!.AsArray();
        return (string?)members.Single(member => (string?)member!["Member"] == node.Name)!["Role"];
    }

    /// <summary>Stops the WAL stream to a standby without closing its connection.</summary>
    private static async Task StopSendingAsync(AgentProcess leader, AgentProcess standby)
    {
        var sender = await leader.QueryAsync(
            $"SELECT pid FROM pg_stat_replication WHERE application_name = '{standby.Name}'"
        );
        Assert.True(LinuxProcesses.Send(int.Parse(sender!, CultureInfo.InvariantCulture), Signal.Stop));
    }

    private static async Task<long> ReceivedAsync(AgentProcess standby) =>
        long.Parse(
            (await standby.QueryAsync("SELECT (pg_last_wal_receive_lsn() - '0/0')::bigint"))!,
            CultureInfo.InvariantCulture
        );

    /// <summary>Waits until a commit of the writer is waiting for a synchronous standby.</summary>
    /// <returns>The start time of the writer's backend.</returns>
    private static Task<string> ClientWaitsAsync(AgentProcess leader, string connectedAfter = "-infinity") =>
        Eventually.YieldsAsync("a commit waits for a standby", Soon, () => leader.QueryAsync(
                $"""
                SELECT max(backend_start) FROM pg_stat_activity
                WHERE wait_event = 'SyncRep' AND query LIKE '%{WriterClient.Table}%'
                  AND backend_start > '{connectedAfter}'
                """
            ));
}

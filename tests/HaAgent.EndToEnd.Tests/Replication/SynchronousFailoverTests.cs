using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Replication;

/// <summary>
/// Tests that with synchronous replication, the next primary has every acknowledged commit, no matter which nodes fail.
/// </summary>
public class SynchronousFailoverTests : ClusterTestBase
{
    [Fact]
    [Extended]
    public async Task PromotesSynchronousStandby_WhenAnotherReplicaIsAhead()
    {
        var oldLeader = await StartAsync(new ClusterOptions());
        await Cluster.EnableQuorumCommitAsync(); // sets ANY 1 (*), which must apply again at the end
        await using var writer = Cluster.StartWriter(WriteInterval);
        await PatchConfigAsync(new() { ["synchronous_mode"] = true });
        var (standby, other) = await WaitForSynchronousStandbyAsync(oldLeader);
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal(standby.Name, await oldLeader.QueryAsync("SHOW synchronous_standby_names"));
        var refused = await oldLeader.Rest.PostAsync(
            "/switchover",
            new() { ["leader"] = oldLeader.Name, ["candidate"] = other.Name }
        );
        Assert.Equal((412, "candidate name does not match with sync_standby"), (refused.StatusCode, refused.Body));

        // The asynchronous replica receives a commit that is never acknowledged. A running agent would make it
        // the synchronous standby.
        LinuxProcesses.Suspend(oldLeader.Agent.Pid);
        await SuspendWalSenderAsync(oldLeader, standby);
        await Eventually.HoldsAsync($"{other.Name} is ahead of {standby.Name}", ShortTimeout, async () =>
            await GetReceivedLsnAsync(other) > await GetReceivedLsnAsync(standby)
        );
        await oldLeader.KillHostAsync();
        await Cluster.WaitForLeaderAsync(standby, LongTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);

        oldLeader.Start();
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await PatchConfigAsync(new() { ["synchronous_mode"] = null });
        await Eventually.HoldsAsync("the mode is off, and the operator's own value applies", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("sync") is null
            && await standby.QueryAsync("SHOW synchronous_standby_names") == "ANY 1 (*)"
        );
        await writer.WaitForCommitAsync(ShortTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    [Slow]
    public async Task ReplacesHungStandby_WhenFirstCommitComesLater()
    {
        var leader = await StartAsync(new ClusterOptions { DcsOverrides = new() { ["synchronous_mode"] = true } });
        var (hanging, other) = await WaitForSynchronousStandbyAsync(leader);
        using var receiver = SuspendedProcess.SuspendWalReceiver(hanging);

        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(LongTimeout);

        await leader.WaitForLogAsync(ShortTimeout, LogId.StandbyStalled, $" {hanging.Name} ");
        Assert.Same(other, (await WaitForSynchronousStandbyAsync(leader)).Synchronous);
        await leader.KillHostAsync();
        receiver.Dispose();
        await Cluster.WaitForLeaderAsync(other, LongTimeout);
        await writer.WaitForCommitAsync(LongTimeout);
        await AssertNoRowsLostAsync(writer, other);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task DoesNotPromoteQuorumStandby_WhenItMayLackCommits()
    {
        var oldLeader = await StartAsync(
            new ClusterOptions { DcsOverrides = new() { ["synchronous_mode"] = "quorum" } }
        );
        var upToDate = Cluster.Nodes.First(n => n != oldLeader);
        var behind = Cluster.Nodes.Last(n => n != oldLeader);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await Eventually.HoldsAsync("both standbys are in the quorum", LongTimeout, async () =>
            await oldLeader.QueryAsync("SHOW synchronous_standby_names") == $"ANY 1 ({upToDate.Name},{behind.Name})"
        );
        await Eventually.HoldsAsync("both standbys are eligible for promotion", ShortTimeout, async () =>
            await GetListedRoleAsync(upToDate) == "Quorum Standby"
            && await GetListedRoleAsync(behind) == "Quorum Standby"
        );
        Assert.Equal(
            (200, 503),
            (await behind.Rest.CheckHealthAsync("/quorum"), await behind.Rest.CheckHealthAsync("/async"))
        );
        Assert.Equal("1", await GetMetricAsync(behind, "patroni_quorum_standby"));

        await SuspendWalSenderAsync(oldLeader, behind);
        await writer.WaitForCommitAsync(ShortTimeout); // one standby is enough for a commit
        await Task.WhenAll(oldLeader.KillHostAsync(), upToDate.KillHostAsync());
        await Eventually.HoldsAsync($"{behind.Name} waits for another standby", LongTimeout, async () =>
            await behind.DecisionReasonContainsAsync("1 more of the synchronous standbys")
        );
        Assert.Empty(await Cluster.GetWritableNodesAsync());

        upToDate.Start();
        await Cluster.WaitForLeaderAsync(upToDate, LongTimeout);
        oldLeader.Start();
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task BlocksCommits_WhenStrictAndNoStandbyIsLeft()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Names = ["node-1", "node-2", "node-3"], // these names need quotes in synchronous_standby_names
                LoopWaitSeconds = 1,
                DcsOverrides = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
            }
        );
        var standbys = Cluster.Nodes.Where(n => n != leader).ToList();
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        await Task.WhenAll(standbys.Select(standby => standby.KillHostAsync()));
        await WaitForBlockedCommitAsync(leader);
        var rows = writer.AcknowledgedRows.Count;
        await Cluster.WaitForCyclesAsync(3, LongTimeout);
        await Eventually.HoldsAsync("the metric reports delayed commits", ShortTimeout, async () =>
            await GetMetricAsync(leader, "haagent_commits_delayed") == "1"
        );

        // If the wait for a standby is canceled, PostgreSQL reports success with a warning. The writer must not count
        // such a commit as acknowledged.
        var connectedAt = await WaitForBlockedCommitAsync(leader);
        await leader.QueryAsync(
            "SELECT bool_and(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
        );
        await WaitForBlockedCommitAsync(leader, connectedAfter: connectedAt);
        Assert.Equal(rows, writer.AcknowledgedRows.Count);

        standbys[1].Start();
        await writer.WaitForCommitAsync(LongTimeout);
        Assert.Equal($"\"{standbys[1].Name}\"", await leader.QueryAsync("SHOW synchronous_standby_names"));

        // Turning strict mode off unblocks commits when no standby is left.
        await standbys[1].KillHostAsync();
        await WaitForBlockedCommitAsync(leader);
        await PatchConfigAsync(new() { ["synchronous_mode_strict"] = false });
        await writer.WaitForCommitAsync(LongTimeout);
        await AssertNoRowsLostAsync(writer, leader);
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task RecoversAndReports_WhenSyncKeyIsCorruptStandbyHangsOrCountIsTooHigh()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                LoopWaitSeconds = 1,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );
        await using var writer = Cluster.StartWriter(WriteInterval);
        await WaitForSynchronousStandbyAsync(leader);

        await Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/sync", "nonsense");
        await leader.WaitForLogAsync(LongTimeout, LogId.SyncEditedExternally);
        var (hanging, other) = await WaitForSynchronousStandbyAsync(leader);

        var receiver = int.Parse(
            (await hanging.QueryAsync("SELECT pid FROM pg_stat_wal_receiver"))!,
            CultureInfo.InvariantCulture
        );

        // Suspend the agent too. It would report the fault before the leader notices the stall.
        LinuxProcesses.Suspend(hanging.Agent.Pid);
        Assert.True(LinuxProcesses.Send(receiver, Signal.Stop));
        await leader.WaitForLogAsync(LongTimeout, LogId.StandbyStalled, $" {hanging.Name} ");
        await Eventually.HoldsAsync($"{other.Name} is the synchronous standby", LongTimeout, async () =>
            await GetListedRoleAsync(other) == "Sync Standby"
        );
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.True(LinuxProcesses.Send(receiver, Signal.Continue));
        LinuxProcesses.Send(hanging.Agent.Pid, Signal.Continue);

        await PatchConfigAsync(new() { ["pause"] = true });
        await PatchConfigAsync(new() { ["synchronous_mode"] = "quorum", ["synchronous_node_count"] = 5 });
        await Eventually.HoldsAsync("both standbys must confirm", LongTimeout, async () =>
            (await leader.QueryAsync("SHOW synchronous_standby_names"))?.StartsWith("ANY 2 (", StringComparison.Ordinal)
            == true
        );
        await WaitForListedProblemAsync(leader, "synchronous_node_count is 5, but only 2");
        await leader.WaitForLogAsync(LongTimeout, LogId.TooFewStandbys, "synchronous_node_count is 5, but only 2");
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal(1, leader.CountLogged(LogId.SyncEditedExternally));
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }

    private async Task PatchConfigAsync(JsonObject change)
    {
        var leader = await Cluster.WaitForLeaderAsync(ShortTimeout);
        var response = await leader.Rest.PatchConfigAsync(change);
        Assert.True(response.StatusCode == 200, response.Body);
    }

    private async Task<(TestNode Synchronous, TestNode Other)> WaitForSynchronousStandbyAsync(TestNode leader)
    {
        var standbys = Cluster.Nodes.Where(n => n != leader).ToList();
        var synchronous = await Eventually.FindAsync("one standby is synchronous", LongTimeout, async () =>
        {
            foreach (var standby in standbys)
            {
                if (await GetListedRoleAsync(standby) == "Sync Standby")
                {
                    return standby;
                }
            }

            return null;
        });
        var other = standbys.Single(standby => standby != synchronous);
        Assert.Equal("Replica", await GetListedRoleAsync(other));
        await Eventually.HoldsAsync("the health checks of both standbys reflect /sync", ShortTimeout, async () =>
            (await synchronous.Rest.CheckHealthAsync("/sync"), await other.Rest.CheckHealthAsync("/sync")) == (200, 503)
        );
        Assert.Equal("1", await GetMetricAsync(synchronous, "patroni_sync_standby"));
        return (synchronous, other);
    }

    /// <summary>Returns the role that <c>haagentctl list</c> shows for a node.</summary>
    private async Task<string?> GetListedRoleAsync(TestNode node)
    {
        var members = JsonNode
            .Parse((await Cluster.Ctl.RunAsync(["list", "-f", "json"])).EnsureSuccess().Out)!
            .AsArray();
        return (string?)members.Single(member => (string?)member!["Member"] == node.Name)!["Role"];
    }

    /// <summary>Stops the WAL stream to a standby without closing its connection.</summary>
    private static async Task SuspendWalSenderAsync(TestNode leader, TestNode standby) =>
        Assert.True(LinuxProcesses.Send(await leader.GetWalSenderPidAsync(standby), Signal.Stop));

    private static async Task<long> GetReceivedLsnAsync(TestNode standby) =>
        long.Parse(
            (await standby.QueryAsync("SELECT (pg_last_wal_receive_lsn() - '0/0')::bigint"))!,
            CultureInfo.InvariantCulture
        );

    /// <summary>Waits until a commit of the writer is waiting for a synchronous standby.</summary>
    /// <returns>The start time of the writer's backend.</returns>
    private static Task<string> WaitForBlockedCommitAsync(TestNode leader, string connectedAfter = "-infinity") =>
        Eventually.FindAsync("a commit waits for a standby", ShortTimeout, () => leader.QueryAsync(
                $"""
                SELECT max(backend_start) FROM pg_stat_activity
                WHERE wait_event = 'SyncRep' AND query LIKE '%{WriterClient.Table}%'
                  AND backend_start > '{connectedAfter}'
                """
            ));
}

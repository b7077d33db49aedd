using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Availability;

/// <summary>Tests elections while the previous leader's agent stays down, or a candidate has a fault.</summary>
public class ObstructedElectionTests : WriteGapTestBase
{
    [Fact]
    public async Task ElectsLeader_WhenFormerPrimaryRunsAsStandbyWithoutAgent()
    {
        var former = await StartAsync(new());
        await using var writer = await StartWriterAsync();
        await Cluster.Dcs.KillAllAsync();
        await Eventually.HoldsAsync("the replicas stream from the demoted primary", LongTimeout, async () =>
            await former.QueryAsync("SELECT count(*) FROM pg_stat_replication WHERE pg_is_in_recovery()") == "2"
        );

        await former.KillAgentAsync();
        Cluster.Dcs.StartAll();
        await WaitUntilWritesResumeAsync();

        var leader = await AssertLeaderHasAllRowsAsync(writer);
        leader.AssertLogged(LogId.PeerStatus, "its PostgreSQL is in recovery");
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task ElectsLeader_WhenWalReceiverHangs(int nodes)
    {
        var former = await StartAsync(new() { Nodes = nodes });
        var hung = Cluster.Nodes.First(node => node != former);
        using var suspended = SuspendedProcess.SuspendWalReceiver(hung);

        await former.KillHostAsync();
        await WaitUntilWritesResumeAsync();

        await Cluster.WaitForReplicasAsync(nodes - 2, LongTimeout);
        hung.AssertDecided("K50", "in place");
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task ElectsLeader_WhenPostmasterOfSynchronousStandbyHangs()
    {
        var former = await StartAsync(new() { DcsOverrides = new() { ["synchronous_mode"] = true } });
        var hung = (await WaitForSyncStandbysAsync(1))[0];
        await using var writer = await StartWriterAsync();
        LinuxProcesses.Suspend(hung.FindPostmasterPid()!.Value);
        await Eventually.HoldsAsync("the healthy standby is synchronous", LongTimeout, async () =>
            (await WaitForSyncStandbysAsync(1))[0] != hung
        );

        await former.KillHostAsync();
        await WaitUntilWritesResumeAsync();

        Assert.NotSame(hung, await AssertLeaderHasAllRowsAsync(writer));
        await Cluster.WaitUntilStreamingAsync(hung, LongTimeout);
    }

    [Fact]
    public async Task ElectsLeader_WhenStandbyHasReplayedCatalogLock()
    {
        var former = await StartAsync(
            new()
            {
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );
        await WaitForSyncStandbysAsync(1);
        await using var holder = await former.ConnectAsync();
        await using var takeLock = new NpgsqlCommand(
            "BEGIN; LOCK pg_class; SELECT pg_switch_wal()::text, pg_sleep(1)::text",
            holder
        );
        await takeLock.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);

        await former.KillHostAsync();

        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: former);
    }

    [Fact]
    public async Task ElectsFormerLeader_WhenSuccessorCrashesAndCannotStart()
    {
        var slowPromotion = new JsonObject { ["pre_promote"] = "sleep 2" };
        var first = await StartAsync(
            new()
            {
                Nodes = 2,
                LocalOverrides = new() { ["postgresql"] = slowPromotion },
                DcsOverrides = new() { ["primary_start_timeout"] = 0 },
            }
        );
        var second = GetOtherNode(first);
        await using var writer = await StartWriterAsync();

        second.PreventPostgresStart();
        first.KillPostgres();
        await Eventually.HoldsAsync($"{second.Name} holds the lock", LongTimeout, async () =>
            (await Cluster.ReadDcsKeyAsync("leader"))?.Value == second.Name
        );
        second.KillPostgres();
        await WaitUntilWritesResumeAsync();

        Assert.Same(first, await AssertLeaderHasAllRowsAsync(writer));
    }

    [Fact]
    public async Task ListsCommandThatEndsTheWait_WhenOnlyAsynchronousStandbyRemains()
    {
        var former = await StartAsync(new() { DcsOverrides = new() { ["synchronous_mode"] = true } });
        var synchronous = (await WaitForSyncStandbysAsync(1))[0];
        var remaining = Cluster.Nodes.Except([former, synchronous]).Single();
        await former.KillHostAsync();
        await synchronous.KillHostAsync();

        var command = $"failover {Cluster.Scope} --candidate {remaining.Name}";
        await Eventually.HoldsAsync("list prints the command", LongTimeout, async () =>
            (await Cluster.Ctl.RunAsync(["list"])).Out.Contains($"haagentctl {command}", StringComparison.Ordinal)
        );
        await RunCtlAsync(Cluster, [.. command.Split(' '), "--force"]);

        await Cluster.WaitForLeaderAsync(remaining, LongTimeout);
    }
}

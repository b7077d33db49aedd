using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>Tests the failover to a synchronous standby that has confirmed more WAL than it has replayed.</summary>
public class DamagedWalTests : DataLossTestBase
{
    private const int PageSize = 8192;

    /// <summary>Offsets in a WAL page: inside a record, and in the header's flags, which no checksum covers.</summary>
    private const int RecordByte = 1000;
    private const int HeaderByte = 3;

    [Theory]
    [InlineData(2, RecordByte)] // The other synchronous standby takes over.
    [InlineData(2, HeaderByte)]
    [InlineData(1, RecordByte)] // The standby fetches the WAL from the asynchronous one.
    public async Task KeepsAcknowledgedRows_WhenUnreplayedWalIsDamaged(int syncStandbys, int offset)
    {
        var (leader, preferred) = await StartClusterAsync(syncStandbys);
        await using var report = await BlockReplayAsync(leader, preferred);
        await DamageNewWalAsync(leader, preferred, offset);
        await using var writer = await WriteRowsAsync(leader);

        var lostAt = Stopwatch.GetTimestamp();
        await Cluster.KillHostAndRevokeLeaseAsync(leader);

        var successor = await AssertSuccessorHasAllRowsAsync(writer);
        TestArtifacts.RecordMeasurement(
            $"failover with damaged WAL ({syncStandbys} synchronous, byte {offset}), from the end of the lease",
            Stopwatch.GetElapsedTime(lostAt),
            "none"
        );

        // The node finds the damage either before the election, or when it replays its WAL for the promotion.
        Assert.Contains(preferred.ReadLog(), entry =>
            entry.Is(LogId.Decided, "WAL is damaged") || entry.Is(LogId.JobFailed, "WAL is damaged")
        );
        await TestCluster.WaitUntilCaughtUpAsync(successor, Cluster.Nodes.Except([leader, successor]), LongTimeout);
    }

    /// <summary>After a restart, PostgreSQL no longer reports how much WAL it had received.</summary>
    [Fact]
    public async Task KeepsAcknowledgedRows_WhenDamagedStandbyIsRebooted()
    {
        var (leader, standby) = await StartClusterAsync(syncStandbys: 1);
        await standby.QueryAsync("SELECT pg_wal_replay_pause()");
        await DamageNewWalAsync(leader, standby, RecordByte);
        await Cluster.WaitForCyclesAsync(3, LongTimeout);
        await using var writer = await WriteRowsAsync(leader);

        await leader.KillHostAsync();
        await standby.KillHostAsync();
        standby.Start();

        await Cluster.WaitForLeaderAsync(standby, RecoveryTimeout);
        await AssertNoRowsLostAsync(writer, standby);
    }

    [Fact]
    public async Task KeepsIntactStandby_WhenOperatorPromotesTheDamagedOne()
    {
        var (leader, damaged) = await StartClusterAsync(syncStandbys: 2);
        var intact = Cluster.Nodes.Except([leader, damaged]).Single();
        await RunCtlAsync(Cluster, "pause", "--wait");
        await damaged.QueryAsync("SELECT pg_wal_replay_pause()");
        await DamageNewWalAsync(leader, damaged, RecordByte);
        await using var writer = await WriteRowsAsync(leader);
        await Cluster.KillHostAndRevokeLeaseAsync(leader);
        await Cluster.WaitForCyclesAsync(3, LongTimeout);

        await damaged.RunPgCtlAsync("promote");
        await Cluster.WaitForLeaderAsync(damaged, LongTimeout);
        await RunCtlAsync(Cluster, "resume");

        await WaitForListedProblemAsync(intact, "the local history may be newer");
        await Cluster.WaitForCyclesAsync(3, LongTimeout);
        await using var connection = await intact.ConnectAsync();
        Assert.Empty((await writer.CompareAsync(connection)).LostIds);
    }

    [Fact]
    public async Task PromotesStandby_WhenReplayIsPausedAndDelayed()
    {
        var (leader, standby) = await StartClusterAsync(syncStandbys: 1);
        await ReloadAsync(standby, """{"postgresql":{"recovery_conf":{"recovery_min_apply_delay":"1h"}}}""");
        await Eventually.HoldsAsync("replay is delayed", ShortTimeout, async () =>
            await standby.QueryAsync("SHOW recovery_min_apply_delay") == "1h"
        );
        await standby.QueryAsync("SELECT pg_wal_replay_pause()");
        await using var writer = await WriteRowsAsync(leader);
        var postmaster = standby.FindPostmasterPid();

        await Cluster.KillHostAndRevokeLeaseAsync(leader);

        Assert.Equal(standby, await AssertSuccessorHasAllRowsAsync(writer));
        Assert.Equal(postmaster, standby.FindPostmasterPid());
    }

    /// <summary>Replay cannot reach the received LSN here either, but no commit is missing.</summary>
    [Fact]
    public async Task PromotesStandby_WhenLastRecordIsIncomplete()
    {
        var (leader, standby) = await StartClusterAsync(syncStandbys: 1);
        await using var writer = await WriteRowsAsync(leader);

        // Without the WAL writer, the backend flushes only the segment that its record fills.
        var walWriter = await leader.QueryAsync("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'");
        LinuxProcesses.Send(int.Parse(walWriter!, CultureInfo.InvariantCulture), Signal.Stop);
        await leader.QueryAsync("SELECT pg_logical_emit_message(false, '', repeat('x', 40000000))");

        // Such a flush does not wake the WAL senders, so the standby would appear to have stalled.
        await leader.QueryAsync("SELECT pg_reload_conf()::text");
        await Eventually.HoldsAsync("the standby has part of the record", LongTimeout, async () =>
            await standby.QueryAsync("SELECT pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() > 1e6") == "t"
        );
        await Cluster.KillHostAndRevokeLeaseAsync(leader);

        Assert.Equal(standby, await AssertSuccessorHasAllRowsAsync(writer));
        Assert.Equal(0, CountLogLines(standby, "damaged"));
    }

    private async Task<(TestNode Leader, TestNode Preferred)> StartClusterAsync(int syncStandbys)
    {
        var parameters = new JsonObject { ["max_standby_streaming_delay"] = -1 };
        var leader = await StartAsync(
            new ClusterOptions
            {
                LoopWaitSeconds = 2,
                UseWitness = false,
                DcsOverrides = new()
                {
                    ["synchronous_mode"] = true,
                    ["synchronous_node_count"] = syncStandbys,
                    ["postgresql"] = new JsonObject { ["parameters"] = parameters },
                },
            }
        );
        var preferred = (await WaitForSyncStandbysAsync(syncStandbys))[0];
        await ReloadAsync(preferred, """{"tags":{"failover_priority":5}}""");
        return (leader, preferred);
    }

    private Task ReloadAsync(TestNode node, string settings)
    {
        node.WriteConfiguration(node.Configuration with { LocalOverrides = JsonNode.Parse(settings)!.AsObject() });
        return RunCtlAsync(Cluster, "reload", Cluster.Scope, node.Name, "--force");
    }

    /// <summary>Writes rows, and waits until both standbys have received them, so that the priority decides.</summary>
    private async Task<WriterClient> WriteRowsAsync(TestNode leader)
    {
        var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForRowsAsync(Rows, LongTimeout);
        await writer.StopAsync();
        await Eventually.HoldsAsync("the standbys have all WAL", LongTimeout, async () =>
            await leader.QueryAsync("SELECT count(*) FROM pg_stat_replication WHERE flush_lsn = pg_current_wal_lsn()")
            == "2"
        );
        return writer;
    }

    private async Task<TestNode> AssertSuccessorHasAllRowsAsync(WriterClient writer)
    {
        var successor = await Cluster.WaitForLeaderAsync(RecoveryTimeout);
        await AssertNoRowsLostAsync(writer, successor);
        return successor;
    }

    private static async Task<NpgsqlConnection> BlockReplayAsync(TestNode leader, TestNode standby)
    {
        await leader.QueryAsync("CREATE TABLE report ()");
        await TestCluster.WaitUntilCaughtUpAsync(leader, [standby], LongTimeout);
        var session = await standby.ConnectAsync();
        await using var query = new NpgsqlCommand("BEGIN; TABLE report", session);
        await query.ExecuteNonQueryAsync();
        await leader.QueryAsync("DROP TABLE report");
        return session;
    }

    /// <summary>Writes more WAL than PostgreSQL reads ahead, and inverts a byte near its end on the standby.</summary>
    private static async Task DamageNewWalAsync(TestNode leader, TestNode standby, int offsetInPage)
    {
        var end = await leader.QueryAsync(
            "SELECT max(pg_logical_emit_message(true, '', repeat('x', 100000))) FROM generate_series(1, 20)"
        );
        var place = $"pg_walfile_name_offset('{end}'::pg_lsn - 50000)";
        var name = await leader.QueryAsync($"SELECT file_name FROM {place}");
        var page = await leader.QueryAsync($"SELECT file_offset / {PageSize} FROM {place}");

        await using var file = File.Open(Path.Join(standby.DataDirectory, "pg_wal", name), FileMode.Open);
        file.Position = (long.Parse(page!, CultureInfo.InvariantCulture) * PageSize) + offsetInPage;
        var original = file.ReadByte();
        file.Position--;
        file.WriteByte((byte)~original);
    }
}

using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Rejoin;
using HaAgent.Testing;
using static HaAgent.Postgres.Tests.Histories;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// A server that has not seen the last leader's timeline must not reuse its ID. See ADR 15 in docs/adr.
/// </summary>
public class A_timeline_number_that_was_used
{
    [Fact]
    public async Task Is_passed_over_so_that_who_used_it_can_be_rewound()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await ShareARowAsync(a, b);
        await a.StopAsync();
        await PromoteAsync(b);
        await b.AskAsync("INSERT INTO t VALUES ('only b had it')");
        b.Server.Kill();
        Assert.True(await b.Server.WaitForExitAsync(TestServer.In(10), TestServer.Stop));

        await a.StartAsync(asPrimary: false, follow: null);
        await PromoteAsync(a, next: new(3));
        Assert.Equal("00000003", await a.AskAsync("SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"));
        Assert.Equal(
            new Timeline(1),
            Assert.Single((await a.Server.ReadHistoryAsync(new(3), TestServer.Stop))!.Lines).ParentTimeline
        );
        await a.AskAsync("INSERT INTO t VALUES ('of the cluster')");

        var rewound = await b.Server.RewindAsync(a.Upstream, TestServer.Stop);
        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await FollowAsync(b, a);
        Assert.Equal("of the cluster,shared", await b.AskAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    [Fact]
    public async Task Does_not_keep_a_standby_from_starting_that_was_not_promoted_after_all()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await ShareARowAsync(a, b);
        var late = await b.Server.PromoteAsync(new(4), TestServer.In(-0.001), TestServer.Stop);
        Assert.False(late.Done);
        Assert.Empty(HistoryFiles(b));

        // Simulate an agent that was killed just before the promotion.
        var left = TakenTimelines.PassOver(b.Options.DataDirectory, current: new(1), next: new(4));
        Assert.Equal((2, 2), (left, HistoryFiles(b).Length));
        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Empty(HistoryFiles(b));
        Assert.Equal("shared", await b.AskAsync("SELECT x FROM t"));
    }

    /// <summary>Both replicas were promoted outside the agent, so each has its own timeline 2.</summary>
    [Theory]
    [InlineData(false, true)] // The first records of the timelines differ.
    [InlineData(true, true)] // The first segment was recycled, so the WAL before the local end is compared.
    [InlineData(true, false)] // Nothing can be compared, but a standby is never ahead of its primary.
    public async Task By_two_servers_is_told_by_what_they_wrote(bool isRecycled, bool isLeaderFurther)
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await using var c = await a.ReplicaAsync("c");
        await ShareARowAsync(a, b);
        await CaughtUpAsync(c, a);
        await a.StopAsync();
        await PromoteAsync(b);
        await PromoteAsync(c);
        await WriteAsync(b);
        await WriteAsync(c);
        if (isLeaderFurther)
        {
            await WriteAsync(c); // PostgreSQL would let b stream from it
        }
        else
        {
            await WriteAsync(b);
            await WriteAsync(b);
        }

        if (isRecycled)
        {
            await b.AskAsync("SELECT pg_switch_wal()");
            await WriteAsync(b);
            RemoveFirstFile(b);
            await c.AskAsync("SELECT pg_switch_wal()");
            await WriteAsync(c);
            await WriteAsync(isLeaderFurther ? c : b);
        }

        await b.StopAsync();
        var facts = await b.Server.CompareAsync(c.Upstream, TestServer.Stop);
        Assert.Equal(
            (2u, 2u, "", false),
            (facts.Local.Timeline.Value, facts.LeaderTimeline.Value, facts.Unknown, facts.IsSameTimeline)
        );
    }

    [Fact]
    public async Task By_one_server_is_the_same_for_its_replica()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await using var c = await b.ReplicaAsync("c");
        await ShareARowAsync(a, b);
        await a.StopAsync();
        await PromoteAsync(b);
        await WriteAsync(b);
        await CaughtUpAsync(c, b);

        Assert.True((await c.Server.CompareAsync(b.Upstream, TestServer.Stop)).IsSameTimeline);
        await b.AskAsync("SELECT pg_switch_wal()");
        await WriteAsync(b);
        await CaughtUpAsync(c, b);
        RemoveFirstFile(c);
        Assert.True((await c.Server.CompareAsync(b.Upstream, TestServer.Stop)).IsSameTimeline);
    }

    /// <summary>
    /// An old primary has WAL beyond the fork point. Its timeline is still the one in the leader's history, so it can
    /// be rewound.
    /// </summary>
    [Fact]
    public async Task By_an_old_primary_is_the_same_up_to_where_the_cluster_left_it()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await using var c = await b.ReplicaAsync("c");
        await ShareARowAsync(a, b);
        await a.StopAsync();
        await PromoteAsync(b);
        await b.AskAsync("SELECT pg_switch_wal()");
        await WriteAsync(b);
        await CaughtUpAsync(c, b);
        await PromoteAsync(c);
        await WriteAsync(c);
        await WriteAsync(b); // b no longer has a replica.
        RemoveFirstFile(b);
        await b.StopAsync();

        var facts = await b.Server.CompareAsync(c.Upstream, TestServer.Stop);

        Assert.Equal(
            (2u, 3u, "", true),
            (facts.Local.Timeline.Value, facts.LeaderTimeline.Value, facts.Unknown, facts.IsSameTimeline)
        );
        Assert.True(facts.Local.Lsn > facts.LeaderHistory[^1].SwitchPoint);
    }

    private static Task CaughtUpAsync(TestServer replica, TestServer primary) =>
        Eventually.HoldsAsync(
            $"{replica.Options.Name} has caught up with {primary.Options.Name}",
            TestServer.Soon,
            async () => (await replica.ProbeAsync()).Replayed >= (await primary.ProbeAsync()).Flushed,
            TestServer.Stop
        );

    private static Task<string?> WriteAsync(TestServer server) =>
        server.AskAsync("INSERT INTO t SELECT md5(i::text) FROM generate_series(1, 1000) i");

    /// <summary>Simulates a checkpoint that recycles the first segment of timeline 2.</summary>
    private static void RemoveFirstFile(TestServer server) =>
        File.Delete(
            Directory
                .GetFiles(Path.Combine(server.Options.DataDirectory, "pg_wal"), "00000002????????????????")
                .Order(StringComparer.Ordinal)
                .First()
        );

    private static string[] HistoryFiles(TestServer server) =>
        Directory.GetFiles(Path.Combine(server.Options.DataDirectory, "pg_wal"), "*.history");
}

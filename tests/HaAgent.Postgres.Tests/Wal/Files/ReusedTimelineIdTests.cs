using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Wal.Files;
using HaAgent.Shared.Servers;
using static HaAgent.Shared.Servers.DivergenceSetup;

namespace HaAgent.Postgres.Tests.Wal.Files;

/// <summary>
/// A promoted server must not reuse the ID of a timeline that an earlier leader created, even if the server has never
/// seen that timeline. See docs/develop/adr/0015-timeline-numbers-are-used-once.md.
/// </summary>
public class ReusedTimelineIdTests
{
    [Fact]
    [Slow]
    public async Task SkipsUsedTimelineSoThatOldLeaderCanBeRewound()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await ReplicateRowAsync(a, b);
        await a.StopAsync();
        await PromoteAsync(b);
        await b.QueryAsync("INSERT INTO t VALUES ('only b had it')");
        b.Server.Kill();
        Assert.True(await b.Server.WaitForExitAsync(TestServer.DeadlineIn(10), TestServer.Cancellation));

        await a.StartAsync(asPrimary: false, follow: null);
        await PromoteAsync(a, nextTimeline: new(3));
        Assert.Equal("00000003", await a.QueryAsync("SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"));
        Assert.Equal(
            new Timeline(1),
            Assert.Single((await a.Server.ReadHistoryAsync(new(3), TestServer.Cancellation))!.Lines).ParentTimeline
        );
        await a.QueryAsync("INSERT INTO t VALUES ('of the cluster')");

        var rewound = await b.Server.RewindAsync(a.Upstream, TestServer.Cancellation);
        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await FollowAsync(b, a);
        Assert.Equal("of the cluster,shared", await b.QueryAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    [Fact]
    public async Task RemovesPlaceholderHistoryFiles_WhenPromotionDidNotHappen()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await ReplicateRowAsync(a, b);
        var late = await b.Server.PromoteAsync(new(4), TestServer.DeadlineIn(-0.001), TestServer.Cancellation);
        Assert.False(late.Succeeded);
        Assert.Empty(ListHistoryFiles(b));

        // Simulate an agent that was killed just before the promotion.
        var placeholders = TimelinePlaceholders.SkipTo(b.Options.DataDirectory, current: new(1), next: new(4));
        Assert.Equal((2, 2), (placeholders, ListHistoryFiles(b).Length));
        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Empty(ListHistoryFiles(b));
        Assert.Equal("shared", await b.QueryAsync("SELECT x FROM t"));
    }

    /// <summary>Both replicas were promoted outside the agent, so each has its own timeline 2.</summary>
    [Theory]
    [InlineData(false, true)] // The first records of the timelines differ.
    [InlineData(true, true)] // The first segment was recycled, so the WAL before the local end is compared.
    [InlineData(true, false)] // Nothing can be compared, but a standby is never ahead of its primary.
    [Slow]
    public async Task DetectsDifferentTimelinesWithSameId(bool isRecycled, bool isLeaderAhead)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await using var c = await a.StartReplicaAsync("c");
        await ReplicateRowAsync(a, b);
        await WaitForCatchUpAsync(c, a);
        await a.StopAsync();
        await PromoteAsync(b);
        await PromoteAsync(c);
        await WriteAsync(b);
        await WriteAsync(c);
        if (isLeaderAhead)
        {
            await WriteAsync(c); // c is now ahead, so PostgreSQL would let b stream from c.
        }
        else
        {
            await WriteAsync(b);
            await WriteAsync(b);
        }

        if (isRecycled)
        {
            await b.QueryAsync("SELECT pg_switch_wal()");
            await WriteAsync(b);
            RemoveFirstSegment(b);
            await c.QueryAsync("SELECT pg_switch_wal()");
            await WriteAsync(c);
            await WriteAsync(isLeaderAhead ? c : b);
        }

        await b.StopAsync();
        var facts = await b.Server.CollectDivergenceFactsAsync(c.Upstream, TestServer.Cancellation);
        Assert.Equal(
            (2u, 2u, "", false),
            (facts.Local.Timeline.Value, facts.LeaderTimeline.Value, facts.Error, facts.IsSameTimeline)
        );
    }

    [Fact]
    [Slow]
    public async Task DetectsDifferentTimelines_BeyondTheControlFileOfACrashedStandby()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await using var c = await b.StartReplicaAsync("c");
        await ReplicateRowAsync(a, b);
        await a.StopAsync();
        await PromoteAsync(b);
        await b.QueryAsync("INSERT INTO t VALUES ('only on the first timeline 2')");
        await WaitForCatchUpAsync(c, b);
        c.Server.Kill();
        Assert.True(await c.Server.WaitForExitAsync(TestServer.DeadlineIn(10), TestServer.Cancellation));
        await a.StartAsync(asPrimary: false, follow: null);
        await PromoteAsync(a);
        await WriteAsync(a);

        var same = await c.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation);
        var other = await c.Server.CollectDivergenceFactsAsync(a.Upstream, TestServer.Cancellation);

        Assert.Equal((1u, null), (same.Local.Timeline.Value, same.IsSameTimeline));
        Assert.Equal((2u, false), (other.Local.Timeline.Value, other.IsSameTimeline));
    }

    [Fact]
    public async Task DetectsSameTimelineOnReplica()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await using var c = await b.StartReplicaAsync("c");
        await ReplicateRowAsync(a, b);
        await a.StopAsync();
        await PromoteAsync(b);
        await WriteAsync(b);
        await WaitForCatchUpAsync(c, b);

        Assert.True((await c.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation)).IsSameTimeline);
        await b.QueryAsync("SELECT pg_switch_wal()");
        await WriteAsync(b);
        await WaitForCatchUpAsync(c, b);
        RemoveFirstSegment(c);
        Assert.True((await c.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation)).IsSameTimeline);
    }

    [Fact]
    [Slow]
    public async Task DrawsNoConclusion_WhenWalIsEncrypted()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await using var c = await b.StartReplicaAsync("c");
        await ReplicateRowAsync(a, b);
        await a.StopAsync();
        await PromoteAsync(b);
        await WriteAsync(b);
        await WaitForCatchUpAsync(c, b);
        await c.StopAsync();
        foreach (var path in Directory.GetFiles(Path.Combine(c.Options.DataDirectory, "pg_wal"), "000000020*"))
        {
            File.WriteAllBytes(path, Array.ConvertAll(File.ReadAllBytes(path), value => (byte)~value));
        }

        var facts = await c.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation);

        Assert.Equal((2u, null), (facts.Local.Timeline.Value, facts.IsSameTimeline));
    }

    /// <summary>
    /// An old primary has WAL beyond the fork point. Its timeline is still the one in the leader's history, so the old
    /// primary can be rewound.
    /// </summary>
    [Fact]
    public async Task DetectsSameTimeline_WhenOldPrimaryIsPastForkPoint()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await using var c = await b.StartReplicaAsync("c");
        await ReplicateRowAsync(a, b);
        await a.StopAsync();
        await PromoteAsync(b);
        await b.QueryAsync("SELECT pg_switch_wal()");
        await WriteAsync(b);
        await WaitForCatchUpAsync(c, b);
        await PromoteAsync(c);
        await WriteAsync(c);
        await WriteAsync(b); // b no longer has a replica.
        RemoveFirstSegment(b);
        await b.StopAsync();

        var facts = await b.Server.CollectDivergenceFactsAsync(c.Upstream, TestServer.Cancellation);

        Assert.Equal(
            (2u, 3u, "", true),
            (facts.Local.Timeline.Value, facts.LeaderTimeline.Value, facts.Error, facts.IsSameTimeline)
        );
        Assert.True(facts.Local.Lsn > facts.LeaderHistory[^1].SwitchPoint);
    }

    private static Task<string?> WriteAsync(TestServer server) =>
        server.QueryAsync("INSERT INTO t SELECT md5(i::text) FROM generate_series(1, 1000) i");

    /// <summary>Simulates a checkpoint that recycles the first segment of timeline 2.</summary>
    private static void RemoveFirstSegment(TestServer server) =>
        File.Delete(
            Directory
                .GetFiles(Path.Combine(server.Options.DataDirectory, "pg_wal"), "00000002????????????????")
                .Order(StringComparer.Ordinal)
                .First()
        );

    private static string[] ListHistoryFiles(TestServer server) =>
        Directory.GetFiles(Path.Combine(server.Options.DataDirectory, "pg_wal"), "*.history");
}

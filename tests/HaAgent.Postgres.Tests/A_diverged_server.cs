using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using static HaAgent.Postgres.Tests.Histories;

namespace HaAgent.Postgres.Tests;

public class A_diverged_server
{
    [Fact]
    public async Task Is_told_by_facts_and_rewound()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await ShareARowAsync(a, b);
        await PromoteAsync(b);
        await a.AskAsync("INSERT INTO t VALUES ('lost')"); // This write does not reach b.
        await b.AskAsync("INSERT INTO t VALUES ('kept')");
        await a.StopAsync();

        var facts = await a.Server.CompareAsync(b.Upstream, TestServer.Stop);
        Assert.Equal("", facts.Unknown);
        Assert.Equal((1u, 2u), (facts.Local.Timeline.Value, facts.LeaderTimeline.Value));
        Assert.False(facts.LocalInRecovery);
        Assert.False(facts.LeaderInRecovery);
        Assert.Equal(
            Assert.IsType<DataDirectory.Initialized>(a.Server.Latest.Directory).SystemIdentifier,
            facts.LeaderSystemIdentifier
        );
        var line = Assert.Single(facts.LeaderHistory);
        Assert.Equal(1u, line.ParentTimeline.Value);
        Assert.True(facts.Local.Lsn > line.SwitchPoint);
        Assert.True(facts.LocalEndOfCheckpoint > facts.Local.Lsn);
        var history = await b.Server.ReadHistoryAsync(new(2), TestServer.Stop);
        Assert.Equal(line, Assert.Single(history!.Lines));
        Assert.Null(await b.Server.ReadHistoryAsync(new(3), TestServer.Stop));

        var own = await File.ReadAllTextAsync(
            Path.Combine(a.Options.DataDirectory, "postgresql.base.conf"),
            TestServer.Stop
        );
        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);
        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        // The reading must already be current, because the next decision depends on it.
        Assert.False(Assert.IsType<DataDirectory.Initialized>(a.Server.Latest.Directory).Damaged);
        Assert.Equal(
            own,
            await File.ReadAllTextAsync(Path.Combine(a.Options.DataDirectory, "postgresql.base.conf"), TestServer.Stop)
        );

        await FollowAsync(a, b);
        Assert.Equal("kept,shared", await a.AskAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
        Assert.Equal(
            a.Options.Port.ToString(System.Globalization.CultureInfo.InvariantCulture),
            await a.AskAsync("SHOW port")
        );
    }

    [Fact]
    public async Task That_was_killed_is_recovered_first_and_then_rewound()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await ShareARowAsync(a, b);
        await PromoteAsync(b);
        await a.AskAsync("INSERT INTO t VALUES ('lost')");
        a.Server.Kill();
        Assert.True(await a.Server.WaitForExitAsync(TestServer.In(10), TestServer.Stop));

        var unknown = await a.Server.CompareAsync(b.Upstream, TestServer.Stop);
        Assert.NotEqual("", unknown.Unknown);
        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);

        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await FollowAsync(a, b);
        Assert.Equal("shared", await a.AskAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    [Fact]
    public async Task That_was_started_as_a_standby_tells_where_it_stands()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await PromoteAsync(b);
        await a.AskAsync("CREATE TABLE lost()");
        await a.StopAsync(StopMode.Immediate);
        await a.StartAsync(asPrimary: false, b.Upstream);

        var running = await a.Server.CompareAsync(b.Upstream, TestServer.Stop);
        Assert.Equal("", running.Unknown);
        Assert.True(running.LocalInRecovery);
        Assert.Equal(1u, running.Local.Timeline.Value);
        Assert.True(running.Local.Lsn > Assert.Single(running.LeaderHistory).SwitchPoint);

        await a.StopAsync();
        var stopped = await a.Server.CompareAsync(b.Upstream, TestServer.Stop);
        Assert.Equal("", stopped.Unknown);
        Assert.True(stopped.LocalInRecovery);
        Assert.Equal(running.Local, stopped.Local);
        Assert.Equal(RewindOutcome.Done, (await a.Server.RewindAsync(b.Upstream, TestServer.Stop)).Outcome);
        await FollowAsync(a, b);
    }

    [Fact]
    public async Task That_was_promoted_and_ended_before_its_first_checkpoint_is_rewound_all_the_same()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await ShareARowAsync(a, b);
        await PromoteAsync(b, checkpoint: false);
        await b.AskAsync("INSERT INTO t VALUES ('lost')");
        await b.StopAsync(StopMode.Immediate);
        await b.StartAsync(asPrimary: false, a.Upstream);
        await b.StopAsync();

        // The last checkpoint is still on the old timeline, and pg_rewind before version 16 reads only that timeline.
        var control = await b.Server.ReadControlAsync(TestServer.Stop);
        Assert.Equal((1u, 2u), (control!.Checkpoint.Timeline.Value, control.MinimumRecoveryEnd.Timeline.Value));

        var rewound = await b.Server.RewindAsync(a.Upstream, TestServer.Stop);
        Assert.True(rewound.Outcome == RewindOutcome.Done, $"{rewound.Outcome} {rewound.Detail}");
        await FollowAsync(b, a);
        Assert.Equal("shared", await b.AskAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    [Fact]
    public async Task That_was_a_standby_ahead_of_the_new_primary_and_missed_two_promotions_is_rewound()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await using var ahead = await a.ReplicaAsync("c");
        await ShareARowAsync(a, b);
        await PromoteAsync(b);
        await b.StopAsync();
        await b.StartAsync(asPrimary: false);
        await PromoteAsync(b);
        await a.AskAsync("INSERT INTO t VALUES ('lost')");
        await Eventually.HoldsAsync(
            "c has the row",
            TestServer.Soon,
            async () => await ahead.AskAsync("SELECT count(*) FROM t") == "2",
            TestServer.Stop
        );

        var facts = await ahead.Server.CompareAsync(b.Upstream, TestServer.Stop);
        Assert.Equal((3u, true), (facts.LeaderTimeline.Value, Divergence.Judge(facts)));
        await ahead.StopAsync();
        Assert.Equal(RewindOutcome.Done, (await ahead.Server.RewindAsync(b.Upstream, TestServer.Stop)).Outcome);

        await FollowAsync(ahead, b);
        Assert.Equal("shared", await ahead.AskAsync("SELECT string_agg(x, ',') FROM t"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Gets_the_WAL_that_its_rewind_needs_by_the_restore_command(bool ranAsStandby)
    {
        await using var a = await TestServer.PrimaryAsync(change: configuration =>
        {
            var section = configuration["postgresql"]!;
            var prefix = ShellText.Quote((string)section["data_dir"]!);
            section["recovery_conf"] = new JsonObject { ["restore_command"] = $"mv {prefix}.%f \"%p\"" };
            section["rewind"] = new JsonArray("no-sync");
        });
        await using var b = await a.ReplicaAsync("b");
        await ShareARowAsync(a, b);
        await PromoteAsync(b);
        await a.AskAsync("INSERT INTO t VALUES ('lost')");
        var file = (await a.AskAsync("SELECT pg_walfile_name(pg_switch_wal())"))!;
        await a.StopAsync();
        if (ranAsStandby)
        {
            await a.StartAsync(asPrimary: false);
            await a.StopAsync();
        }

        File.Move(Path.Combine(a.Options.DataDirectory, "pg_wal", file), $"{a.Options.DataDirectory}.{file}");

        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);

        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await FollowAsync(a, b);
        Assert.Equal("shared", await a.AskAsync("SELECT string_agg(x, ',') FROM t"));
    }

    /// <summary>
    /// A primary that is lost right after a segment switch has not sent all the padding. On the standby, that space
    /// contains old WAL from a recycled segment.
    /// </summary>
    [Fact]
    public async Task Is_told_by_the_last_records_of_a_WAL_file_and_not_by_its_unused_end()
    {
        await using var a = await TestServer.PrimaryAsync();
        await a.StopAsync();
        await a.StartAsync(asPrimary: false);
        await PromoteAsync(a);
        await using var b = await a.ReplicaAsync("b");
        await ShareARowAsync(a, b);
        var switched = (
            await a.AskAsync("SELECT file_name || ' ' || file_offset FROM pg_walfile_name_offset(pg_switch_wal())")
        )!.Split(' ');
        var end = (await a.ProbeAsync()).Flushed;
        await Eventually.HoldsAsync(
            "b has the whole file",
            TestServer.Soon,
            async () => await b.ProbeAsync() is var sql && sql.Received >= end && sql.Replayed >= end,
            TestServer.Stop
        );
        using var wal = File.OpenHandle(
            Path.Combine(b.Options.DataDirectory, "pg_wal", switched[0]),
            access: FileAccess.Write,
            share: FileShare.ReadWrite
        );

        RandomAccess.Write(wal, "old WAL"u8, RandomAccess.GetLength(wal) - 100);
        Assert.True((await b.Server.CompareAsync(a.Upstream, TestServer.Stop)).IsSameTimeline);

        RandomAccess.Write(
            wal,
            "another"u8,
            long.Parse(switched[1], System.Globalization.CultureInfo.InvariantCulture) - 8
        );
        Assert.False((await b.Server.CompareAsync(a.Upstream, TestServer.Stop)).IsSameTimeline);
    }

    [Fact]
    public async Task Cannot_be_compared_or_rewound_while_the_leader_is_away()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await PromoteAsync(b);
        await a.StopAsync();
        await b.StopAsync();

        Assert.NotEqual("", (await a.Server.CompareAsync(b.Upstream, TestServer.Stop)).Unknown);
        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);

        Assert.Equal(RewindOutcome.NotBegun, rewound.Outcome);
        Assert.IsType<DataDirectory.Initialized>(a.Server.Latest.Directory);
    }

    [Fact]
    public async Task That_is_no_different_needs_no_rewind()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await b.StopAsync();

        Assert.Equal(RewindOutcome.NotNeeded, (await b.Server.RewindAsync(a.Upstream, TestServer.Stop)).Outcome);

        await FollowAsync(b, a);
    }

    [Fact]
    public async Task Is_discarded_when_asked_and_only_then()
    {
        await using var a = await TestServer.PrimaryAsync();
        var refused = await a.Server.DiscardDataDirectoryAsync(DiscardReason.RewindFailed, TestServer.Stop);
        Assert.False(refused.Done); // The server is still running.
        Assert.False((await a.Server.InitializeAsync(TestServer.Stop)).Done);
        await a.StopAsync();
        // The directory is not empty and has no creation marker.
        Assert.False((await a.Server.InitializeAsync(TestServer.Stop)).Done);

        TestServer.Succeeds(await a.Server.DiscardDataDirectoryAsync(DiscardReason.CreationFailed, TestServer.Stop));

        // The server has accepted connections, so the directory is moved aside.
        Assert.True(File.Exists(Path.Combine(a.Options.DataDirectory + ".failed", "PG_VERSION")));
        await Eventually.HoldsAsync(
            "the directory is empty",
            TestServer.Soon,
            () => a.Server.Latest.Directory is DataDirectory.Empty,
            TestServer.Stop
        );
    }
}

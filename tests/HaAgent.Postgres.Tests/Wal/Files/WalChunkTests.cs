using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Wal.Files;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Wal.Files;

/// <summary>Copies the last WAL of a crashed primary to a running standby.</summary>
public sealed class WalChunkTests
{
    [Fact]
    public async Task StandbyReplaysChunks_ButRejectsThoseThatDoNotContinueItsWal()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.StopAsync();
        await b.StartAsync(asPrimary: false);
        await a.QueryAsync("SELECT pg_logical_emit_message(false, 'p', repeat('x', 20000000))::text");
        await a.QueryAsync("CREATE TABLE last_commit AS SELECT 42 AS answer");
        a.Server.Kill();
        var final = (await WaitForCrashedWalAsync(a)).Final;
        var start = await Eventually.FindAsync(
            "the standby has replayed its local WAL",
            TestServer.WaitTimeout,
            async () => await b.ProbeAsync() is { IsReplayingLocalWal: false } sql ? sql : null,
            TestServer.Cancellation
        );

        var first = await ReadAsync(a, start.Position, final);
        byte[] foreign = [(byte)~first.Content.Span[0], .. first.Content.Span[1..]];
        await AssertRejectedAsync(b, first with { Content = foreign });
        await AssertRejectedAsync(b, first with { Start = new(new(2), first.Start.Lsn) });
        await AssertRejectedAsync(b, await ReadAsync(a, first.End, final));
        await AssertRejectedAsync(a, first);

        for (var position = start.Position; position < final.Lsn; )
        {
            var chunk = await ReadAsync(a, position, final);
            TestServer.AssertSucceeded(await b.Server.AppendWalAsync(chunk, TestServer.Cancellation));
            position = chunk.End;
        }

        await Eventually.HoldsAsync(
            "the standby has replayed the chunks",
            TestServer.WaitTimeout,
            async () => (await b.ProbeAsync()).Position == final.Lsn,
            TestServer.Cancellation
        );
        Assert.Equal("42", await b.QueryAsync("SELECT answer FROM last_commit"));

        // A promoted server would archive a complete segment that has no status, and thus create a duplicate.
        var completed = $"00000001{0:X8}{(final.Lsn.Value >> 24) - 1:X8}.done";
        Assert.True(File.Exists(Path.Combine(b.Options.DataDirectory, "pg_wal", "archive_status", completed)));
    }

    [Fact]
    [Slow]
    public async Task FormerPrimaryFollowsIdleLeader_WhenItsWalEndsWithIncompleteRecordAtSegmentBoundary()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await a.QueryAsync("CREATE TABLE last_commit AS SELECT 42 AS answer");
        await b.StopAsync();
        await b.StartAsync(asPrimary: false);
        await a.QueryAsync("SELECT pg_logical_emit_message(true, 'p', repeat('x', 20000000))::text");
        var lastSegment = await a.QueryAsync("SELECT pg_walfile_name(pg_current_wal_lsn())");
        a.Server.Kill();
        await WaitForCrashedWalAsync(a);

        // A full disk leaves the same files: the segment for the rest of the message could not be created.
        var walDirectory = Path.Combine(a.Options.DataDirectory, "pg_wal");
        File.Delete(Path.Combine(walDirectory, lastSegment!));
        var wal = WalPageReader.FindLast(walDirectory, await ReadSystemIdentifierAsync(b))!;
        var final = CrashedWalReader.Read(a.Options.DataDirectory, await ReadSystemIdentifierAsync(b), default)!.Final;
        for (var position = (await b.ProbeAsync()).Replayed; position < final.Lsn; )
        {
            var chunk = await ReadAsync(a, position, final);
            TestServer.AssertSucceeded(await b.Server.AppendWalAsync(chunk, TestServer.Cancellation));
            position = chunk.End;
        }

        await DivergenceSetup.PromoteAsync(b);
        await b.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("a")], TestServer.Cancellation);
        await a.StartAsync(asPrimary: false, b.Upstream);
        await Eventually.HoldsAsync(
            "the former primary waits for the next segment",
            TestServer.WaitTimeout,
            async () => (await a.ProbeAsync()).Received.Value == wal.Start + wal.Size,
            TestServer.Cancellation
        );
        Assert.Equal(final.Lsn, (await a.ProbeAsync()).Replayed);

        var facts = await a.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation);
        Assert.True(facts.IsTimelineSwitchPrepared, $"{facts}\n{a.Log}");
        await a.StopAsync();
        await a.StartAsync(asPrimary: false, b.Upstream);

        await Eventually.HoldsAsync(
            "the former primary replays the new timeline",
            TestServer.WaitTimeout,
            async () => await a.ProbeAsync() is { IsStreaming: true } sql && sql.Replayed > final.Lsn,
            TestServer.Cancellation
        );
        Assert.Equal("42", await a.QueryAsync("SELECT answer FROM last_commit"));
    }

    private static async Task<string> ReadSystemIdentifierAsync(TestServer server) =>
        (await server.QueryAsync("SELECT system_identifier::text FROM pg_control_system()"))!;

    private static Task<CrashedWal> WaitForCrashedWalAsync(TestServer server) =>
        Eventually.FindAsync(
            "the WAL of the crashed primary has been read",
            TestServer.WaitTimeout,
            () =>
                Task.FromResult(
                    server.Server.Latest.Directory is DataDirectory.Initialized { WalEnd: not null } stopped
                        ? stopped.CrashedWal
                        : null
                ),
            TestServer.Cancellation
        );

    private static async Task<WalChunk> ReadAsync(TestServer server, Lsn start, WalPosition final) =>
        Assert.IsType<WalChunk>(
            await server.Server.ReadWalAsync(new(final.Timeline, start), final.Lsn, TestServer.Cancellation)
        );

    private static async Task AssertRejectedAsync(TestServer server, WalChunk chunk) =>
        Assert.False((await server.Server.AppendWalAsync(chunk, TestServer.Cancellation)).Succeeded);
}

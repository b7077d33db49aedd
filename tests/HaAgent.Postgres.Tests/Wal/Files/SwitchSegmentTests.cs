using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Wal.Files;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using static HaAgent.Shared.Servers.DivergenceSetup;

namespace HaAgent.Postgres.Tests.Wal.Files;

public class SwitchSegmentTests
{
    private const string Parent = "000000010000000000000003";
    private const string Child = "000000020000000000000003";
    private const string Rows = "SELECT string_agg(x, ',' ORDER BY x) FROM t";
    private const int SegmentBytes = 1 << 20;

    private static readonly Lsn SwitchPoint = new((3 * SegmentBytes) + 16);

    /// <param name="receivedBytes">How much of the new timeline's segment the WAL receiver had written.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(8192)]
    public async Task FollowsNewTimeline_WhenKilledBeforeTheSwitchPoint(int receivedBytes)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await using var c = await a.StartReplicaAsync("c");
        await StopAfterReplicationAsync(a, b, c);
        var reached = (await c.ProbeAsync()).Replayed;
        c.Server.Kill();
        Assert.True(await c.Server.WaitForExitAsync(TestServer.DeadlineIn(10), TestServer.Cancellation));
        await PromoteAndSendAsync(b, c, receivedBytes);

        var identifier = await b.QueryAsync("SELECT system_identifier::text FROM pg_control_system()");
        Assert.Equal(reached, WalEndReader.Read(c.Options.DataDirectory, identifier!).Lsn);
        await FollowAsync(c, b);

        Assert.Equal("new,shared", await c.QueryAsync(Rows));
    }

    /// <summary>The member that is behind needs the segment of the empty timeline 2 from the new leader.</summary>
    [Fact]
    public async Task IsPromotedAndFollowed_WhenItsUpstreamIsLostBeforeTheSwitchPoint()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await using var c = await a.StartReplicaAsync("c");
        await using var behind = await a.StartReplicaAsync("behind");
        await behind.StopAsync();
        await StopAfterReplicationAsync(a, b, c);
        await PromoteAndSendAsync(b, c, receivedBytes: 8192);
        await Eventually.HoldsAsync(
            "c has chosen the new timeline",
            TestServer.WaitTimeout,
            () => File.ReadAllText(c.Options.PostmasterLog).Contains("timeline is 2", StringComparison.Ordinal),
            TestServer.Cancellation
        );

        await PromoteAsync(c, checkpoint: false);
        await c.QueryAsync("INSERT INTO t VALUES ('of c')");
        await FollowAsync(behind, c);

        Assert.Equal("of c,shared", await behind.QueryAsync(Rows));
    }

    /// <summary>The switch point is at byte 16. The parent has WAL beyond it, which recovery must not reach.</summary>
    [Theory]
    [InlineData("", "0123456789abcdef")]
    [InlineData("01234567", "0123456789abcdef")]
    [InlineData("01\0\04567", "0123456789abcdef")]
    [InlineData("01\0\0456789abcdef", "0123456789abcdef")]
    [InlineData("01\0\0XXXX", null)]
    [InlineData("0123456789abcdef", null)]
    [InlineData("0123456789abcdefNEW", null)]
    [InlineData("0123XXXX", null)]
    [InlineData("01234567\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0NEW", null)]
    public void CompletesOnlyAPartialCopyOfTheParent(string content, string? completed)
    {
        using var data = CreateData((Parent, "0123456789abcdefABANDONED"), (Child, content));

        var segment = SwitchSegment.FindIncomplete(data.Path);
        segment?.Complete();

        Assert.Equal(completed is null, segment is null);
        Assert.Equal(completed ?? content, File.ReadAllText(Path.Join(data.Path, "pg_wal", Child)).TrimEnd('\0'));
    }

    [Fact]
    public void SkipsAnEmptyParentTimeline()
    {
        using var data = CreateData((Parent, "0123456789abcdef"), ("000000030000000000000003", "0123"));
        var history = $"1\t{SwitchPoint}\tpromoted\n2\t{SwitchPoint}\tpromoted\n";
        File.WriteAllText(Path.Join(data.Path, "pg_wal", "00000003.history"), history);

        Assert.Equal(new WalPosition(new(3), SwitchPoint), SwitchSegment.FindIncomplete(data.Path)?.End);
    }

    [Fact]
    public void FindsNothing_WhenTheParentIsMissing()
    {
        using var data = CreateData((Child, "01234567"));

        Assert.Null(SwitchSegment.FindIncomplete(data.Path));
    }

    /// <summary>Leaves both standbys at the same position, more than a page into a segment.</summary>
    private static async Task StopAfterReplicationAsync(TestServer primary, TestServer first, TestServer second)
    {
        await primary.QueryAsync("CREATE TABLE filler AS SELECT generate_series(1, 1000)");
        await ReplicateRowAsync(primary, first);
        await primary.StopAsync();
        await Eventually.HoldsAsync(
            "the standbys have replayed the shutdown checkpoint",
            TestServer.WaitTimeout,
            async () =>
                await first.ProbeAsync() is var one
                && await second.ProbeAsync() is var other
                && one.Replayed == other.Replayed
                && one.Replayed > PgControlFile.Read(primary.Options.DataDirectory).Checkpoint.Lsn,
            TestServer.Cancellation
        );
    }

    /// <summary>Gives the follower the files that its WAL receiver would have written so far.</summary>
    private static async Task PromoteAndSendAsync(TestServer leader, TestServer follower, int receivedBytes)
    {
        await PromoteAsync(leader);
        await leader.QueryAsync("INSERT INTO t VALUES ('new')");
        var name = await leader.QueryAsync("SELECT pg_walfile_name(pg_current_wal_lsn())");
        var (source, target) = (GetWalDirectory(leader), GetWalDirectory(follower));
        var content = await File.ReadAllBytesAsync(Path.Join(source, name));
        content.AsSpan(receivedBytes).Clear();
        await File.WriteAllBytesAsync(Path.Join(target, name), content);
        ServiceUser.TakeOwnership(Path.Join(target, name));

        // A running standby reads the history file as soon as it exists.
        var history = Path.Join(target, "00000002.history");
        File.Copy(Path.Join(source, "00000002.history"), history + ".new");
        ServiceUser.TakeOwnership(history + ".new");
        File.Move(history + ".new", history);
    }

    private static string GetWalDirectory(TestServer server) => Path.Join(server.Options.DataDirectory, "pg_wal");

    private static TempDirectory CreateData(params (string Name, string Content)[] segments)
    {
        var data = TempDirectory.Create("data");
        var wal = Directory.CreateDirectory(Path.Join(data.Path, "pg_wal")).FullName;
        File.WriteAllText(Path.Join(wal, "00000002.history"), $"1\t{SwitchPoint}\tpromoted\n");
        foreach (var (name, content) in segments)
        {
            File.WriteAllText(Path.Join(wal, name), content.PadRight(SegmentBytes, '\0'));
        }

        return data;
    }
}

using HaAgent.Model.Values;
using HaAgent.Postgres.Wal.Files;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using static HaAgent.Shared.Servers.DivergenceSetup;

namespace HaAgent.Postgres.Tests.Wal.Files;

public class SwitchSegmentTests
{
    private const string Parent = "000000010000000000000003";
    private const string Child = "000000020000000000000003";
    private const int SegmentBytes = 1 << 20;

    /// <param name="receivedBytes">How much of the new timeline's segment the WAL receiver had written.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(8192)]
    public async Task FollowsNewTimeline_WhenKilledBeforeTheSwitchPoint(int receivedBytes)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await using var c = await a.StartReplicaAsync("c");
        await a.QueryAsync("CREATE TABLE filler AS SELECT generate_series(1, 1000)");
        await ReplicateRowAsync(a, b);
        await WaitForCatchUpAsync(c, a);
        c.Server.Kill();
        Assert.True(await c.Server.WaitForExitAsync(TestServer.DeadlineIn(10), TestServer.Cancellation));
        await PromoteAsync(b);
        await b.QueryAsync("INSERT INTO t VALUES ('new')");
        var name = await b.QueryAsync("SELECT pg_walfile_name(pg_current_wal_lsn())");
        var (source, target) = (GetWalDirectory(b), GetWalDirectory(c));
        var content = await File.ReadAllBytesAsync(Path.Join(source, name));
        content.AsSpan(receivedBytes).Clear();
        await File.WriteAllBytesAsync(Path.Join(target, name), content);
        File.Copy(Path.Join(source, "00000002.history"), Path.Join(target, "00000002.history"));
        ServiceUser.TakeOwnership(target);

        await FollowAsync(c, b);

        Assert.Equal("new,shared", await c.QueryAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    /// <summary>The switch point is at byte 16. The parent has WAL beyond it, which recovery must not reach.</summary>
    [Theory]
    [InlineData("", true)]
    [InlineData("01234567", true)]
    [InlineData("0123456789abcdef", false)]
    [InlineData("0123456789abcdefNEW", false)]
    [InlineData("0123XXXX", false)]
    [InlineData("01234567\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0NEW", false)]
    public void RemovesOnlyAShortCopyOfTheParent(string content, bool isRemoved)
    {
        using var data = CreateData((Parent, "0123456789abcdefABANDONED"), (Child, content));

        Assert.Equal(isRemoved ? Child : null, SwitchSegment.RemoveIfIncomplete(data.Path));
        Assert.Equal(!isRemoved, File.Exists(Path.Join(data.Path, "pg_wal", Child)));
        Assert.True(File.Exists(Path.Join(data.Path, "pg_wal", Parent)));
    }

    [Fact]
    public void KeepsTheSegment_WhenTheParentIsMissing()
    {
        using var data = CreateData((Child, "01234567"));

        Assert.Null(SwitchSegment.RemoveIfIncomplete(data.Path));
    }

    private static string GetWalDirectory(TestServer server) => Path.Join(server.Options.DataDirectory, "pg_wal");

    private static TempDirectory CreateData(params (string Name, string Content)[] segments)
    {
        var data = TempDirectory.Create("data");
        var wal = Directory.CreateDirectory(Path.Join(data.Path, "pg_wal")).FullName;
        File.WriteAllText(Path.Join(wal, "00000002.history"), $"1\t{new Lsn((3 * SegmentBytes) + 16)}\tpromoted\n");
        foreach (var (name, content) in segments)
        {
            File.WriteAllText(Path.Join(wal, name), content.PadRight(SegmentBytes, '\0'));
        }

        return data;
    }
}

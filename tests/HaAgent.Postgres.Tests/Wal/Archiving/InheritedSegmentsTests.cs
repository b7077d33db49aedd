using System.Text.Json.Nodes;
using HaAgent.Model.Values;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using static HaAgent.Shared.Servers.TestServer;

namespace HaAgent.Postgres.Tests.Wal.Archiving;

/// <summary>Tests which of the segments of the lost primary a the promoted standby b may archive.</summary>
public class InheritedSegmentsTests
{
    private const int PageSize = 8192;
    private const int LastPage = (16 << 20) - PageSize;

    [Fact]
    public async Task ArchivesOnlyIntactSegmentsBeforeSwitchPoint()
    {
        await using var a = await StartPrimaryAsync();
        await using var b = await StartArchivingStandbyAsync(a);
        var intact = await UnarchivedWalTests.WriteAsync(a);
        var (stale, _) = await UnarchivedWalTests.WriteAsync(a);
        var (truncated, _) = await UnarchivedWalTests.WriteAsync(a);
        var spanned = await WriteLongRecordAsync(a);
        var damaged = await WriteLongRecordAsync(a);
        await DivergenceSetup.ReplicateRowAsync(a, b);
        await DivergenceSetup.PromoteAsync(b, checkpoint: false);
        await b.ProbeAsync();
        Overwrite(b, stale, LastPage, [1]);
        Overwrite(b, truncated, 64, new byte[PageSize]);
        Overwrite(b, damaged, LastPage + 100, [1]);

        var inherited = b.Server.InheritedSegments.List(after: Lsn.Unknown);
        await b.Server.InheritedSegments.AddToBacklogAsync(inherited, Cancellation);

        await Eventually.HoldsAsync(
            "the backlog is empty",
            WaitTimeout,
            () => UnarchivedWalTests.GetBacklog(b) == 0,
            Cancellation
        );
        Assert.Equal(damaged, inherited[^1]);
        var archived = inherited
            .SkipWhile(name => name != intact.Name)
            .Where(name => File.Exists(GetArchivePath(b, name)));
        Assert.Equal([intact.Name, spanned], archived);
        Assert.Equal(File.ReadAllBytes(GetWalPath(a, spanned)), File.ReadAllBytes(GetArchivePath(b, spanned)));
    }

    [Fact]
    public async Task OffersNothing_WhileArchivingIsSuspended()
    {
        await using var a = await StartPrimaryAsync();
        await using var b = await StartArchivingStandbyAsync(a);
        var (segment, _) = await UnarchivedWalTests.WriteAsync(a);
        await DivergenceSetup.ReplicateRowAsync(a, b);
        await DivergenceSetup.PromoteAsync(b);
        await b.ProbeAsync();
        Assert.Contains(segment, b.Server.InheritedSegments.List(after: Lsn.Unknown));

        b.Server.Configure(b.Options, new() { ["haagent"] = new JsonObject { ["suspend_archiving"] = true } });

        Assert.Empty(b.Server.InheritedSegments.List(after: Lsn.Unknown));
        Assert.Empty(await b.Server.InheritedSegments.AddToBacklogAsync([segment], Cancellation));
    }

    private static Task<TestServer> StartArchivingStandbyAsync(TestServer primary)
    {
        Directory.CreateDirectory(GetArchivePath(primary, ""));
        return primary.StartReplicaAsync("b", configuration =>
        {
            var parameters = configuration["postgresql"]!["parameters"]!;
            parameters["archive_mode"] = true;
            parameters["archive_command"] = "cp %p ../archive/%f";
        });
    }

    /// <summary>Writes a record that ends in the next segment, and returns the segment in which it begins.</summary>
    private static async Task<string> WriteLongRecordAsync(TestServer primary)
    {
        await primary.QueryAsync("SELECT pg_logical_emit_message(true, 'p', 'x')::text");
        var segment = await primary.QueryAsync("SELECT pg_walfile_name(pg_current_wal_insert_lsn())");
        await primary.QueryAsync("SELECT pg_logical_emit_message(true, 'p', repeat('x', 16 << 20))::text");
        return segment!;
    }

    private static void Overwrite(TestServer server, string segment, int offset, byte[] bytes)
    {
        using var file = File.OpenHandle(
            GetWalPath(server, segment),
            access: FileAccess.Write,
            share: FileShare.ReadWrite
        );
        RandomAccess.Write(file, bytes, offset);
    }

    private static string GetWalPath(TestServer server, string name) =>
        Path.Combine(server.Options.DataDirectory, "pg_wal", name);

    private static string GetArchivePath(TestServer server, string name) =>
        Path.Combine(server.RootDirectory, "archive", name);
}

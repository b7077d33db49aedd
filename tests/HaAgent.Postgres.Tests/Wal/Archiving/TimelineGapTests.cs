using System.Text.Json.Nodes;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using static HaAgent.Shared.Servers.TestServer;

namespace HaAgent.Postgres.Tests.Wal.Archiving;

/// <summary>Tests the archive of the standby b after its promotion to timeline 4.</summary>
[Slow]
public class TimelineGapTests
{
    private const string Overwrite = "cp %p ../archive/%f";
    private const string RefuseToOverwrite = "test ! -e ../archive/%f && " + Overwrite;
    private const string Restore = "test ! -e ../outage && cp ../archive/%f %p";
    private const string RealHistory = "1\t0/1000028\tanother promotion\n";

    [Theory]
    [InlineData(Overwrite, Restore)]
    [InlineData(RefuseToOverwrite, null)]
    public async Task PlainRecoveryReachesNewTimeline(string archiveCommand, string? restoreCommand)
    {
        Assert.SkipWhen(PostgresInstallation.Major < 14, "A reload changes restore_command only from PostgreSQL 14 on");
        await using var a = await StartPrimaryAsync();
        await using var b = await StartStandbyAsync(a, archiveCommand, restoreCommand);
        await using var backup = await a.StartReplicaAsync("backup");
        await DivergenceSetup.ReplicateRowAsync(a, backup);
        await a.StopAsync();

        await DivergenceSetup.PromoteAsync(b, nextTimeline: new(4));

        await b.QueryAsync("INSERT INTO t VALUES ('new')");
        await UnarchivedWalTests.WriteAsync(b);
        await WaitForThirdTimelineAsync(b);
        await backup.QueryAsync($"ALTER SYSTEM SET restore_command = 'cp {GetArchivePath(b, "%f")} %p'");
        await backup.QueryAsync("SELECT pg_reload_conf()::text");
        await Eventually.HoldsAsync(
            "the recovery has reached the new row",
            WaitTimeout,
            async () => await backup.QueryAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t") == "new,shared",
            Cancellation
        );
    }

    [Fact]
    public async Task KeepsRealHistoryFile_WhileArchiveCannotBeRead()
    {
        await using var a = await StartPrimaryAsync();
        await using var b = await StartStandbyAsync(a, Overwrite, "touch ../asked-%f; " + Restore);
        var outage = Path.Combine(b.RootDirectory, "outage");
        File.WriteAllText(outage, "");

        await DivergenceSetup.PromoteAsync(b, nextTimeline: new(4));

        await Eventually.HoldsAsync(
            "the agent has tried to read the archive",
            WaitTimeout,
            async () =>
            {
                await b.ProbeAsync();
                return File.Exists(Path.Combine(b.RootDirectory, "asked-00000002.history"));
            },
            Cancellation
        );

        // No event shows that the agent has refrained from archiving, so give it time to make that mistake.
        await Task.Delay(TimeSpan.FromSeconds(1), Cancellation);
        Assert.False(File.Exists(GetArchivePath(b, "00000003.history")));
        File.Delete(outage);
        await WaitForThirdTimelineAsync(b);
    }

    [Fact]
    public async Task StreamedPlaceholderDoesNotBlockStandbysArchiver()
    {
        await using var a = await StartPrimaryAsync();
        await using var b = await StartStandbyAsync(a, RefuseToOverwrite, restoreCommand: null);
        await using var c = await b.StartReplicaAsync("c", configuration =>
        {
            var parameters = configuration["postgresql"]!["parameters"]!;
            parameters["archive_mode"] = "always";
            parameters["archive_command"] = "test %f != 00000002.history && touch ../archive/c-%f";
        });

        await DivergenceSetup.PromoteAsync(b, nextTimeline: new(4));

        await Eventually.HoldsAsync(
            "c archives the new timeline",
            WaitTimeout,
            async () =>
            {
                await c.ProbeAsync();

                // In PostgreSQL 13, a reload does not wake the archiver, but a completed segment does.
                await UnarchivedWalTests.WriteAsync(b);
                await Task.Delay(TimeSpan.FromSeconds(1), Cancellation);
                return File.Exists(GetArchivePath(c, "c-00000004.history"));
            },
            Cancellation
        );
    }

    [Fact]
    public async Task ArchivesHistoryFileOfLostPrimary_WithoutRestoreCommand()
    {
        await using var a = await StartPrimaryAsync();
        await a.StopAsync();
        await a.StartAsync(asPrimary: false, follow: null);
        await DivergenceSetup.PromoteAsync(a, nextTimeline: new(3));
        await using var b = await StartStandbyAsync(a, RefuseToOverwrite, restoreCommand: null);

        await DivergenceSetup.PromoteAsync(b, nextTimeline: new(4));

        await WaitForThirdTimelineAsync(b);
        Assert.StartsWith("1\t", File.ReadAllText(GetArchivePath(b, "00000003.history")), StringComparison.Ordinal);
    }

    private static async Task<TestServer> StartStandbyAsync(
        TestServer primary,
        string archiveCommand,
        string? restoreCommand
    )
    {
        Directory.CreateDirectory(GetArchivePath(primary, ""));
        File.WriteAllText(GetArchivePath(primary, "00000002.history"), RealHistory);
        return await primary.StartReplicaAsync("b", configuration =>
        {
            var postgresql = configuration["postgresql"]!;
            postgresql["parameters"]!["archive_mode"] = true;
            postgresql["parameters"]!["archive_command"] = archiveCommand;
            if (restoreCommand is not null)
            {
                postgresql["recovery_conf"] = new JsonObject { ["restore_command"] = restoreCommand };
            }
        });
    }

    private static async Task WaitForThirdTimelineAsync(TestServer primary)
    {
        await Eventually.HoldsAsync(
            "the archive has a file for timeline 3",
            WaitTimeout,
            async () =>
            {
                await primary.ProbeAsync();
                return File.Exists(GetArchivePath(primary, "00000003.history"))
                    && UnarchivedWalTests.GetBacklog(primary) == 0;
            },
            Cancellation
        );
        Assert.Equal(RealHistory, File.ReadAllText(GetArchivePath(primary, "00000002.history")));
    }

    private static string GetArchivePath(TestServer server, string name) =>
        Path.Combine(server.RootDirectory, "archive", name);
}

using HaAgent.EndToEnd.Tests.Doctor;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Platform.FileSystem;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Operations;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operations;

/// <summary>Tests pgBackRest's repository after the loss of a primary with unarchived segments.</summary>
public class ArchiveGapTests : DoctorTestBase
{
    private const int UnarchivedSegments = 5;

    private static readonly TimeSpan RepairTimeout = 3 * LongTimeout;

    private PgBackRestRepository Repository => new(Cluster, InstalledPrograms.PgBackRest);

    private string[] Backups => Directory.GetDirectories(Path.Join(Repository.RootDirectory, "backup", "demo"), "2*");

    [Theory]
    [InlineData("n"), InlineData("y")]
    public async Task PlainRestorePassesFailover_AfterRepositoryOutage(string archiveAsync)
    {
        var (primary, standby) = await StartWithBackupAsync();
        AddOption(standby, $"archive-async={archiveAsync}");
        var segments = await WriteUnarchivedWalAsync(primary, standby);
        var away = Repository.RootDirectory + ".away";
        Directory.Move(Repository.RootDirectory, away);

        await FailOverAsync(primary, standby);
        await standby.QueryAsync("CHECKPOINT");
        Assert.False(File.Exists(GetWalPath(standby, segments[0])), "the checkpoint has not recycled the segment");
        for (var i = 0; i < 2 * UnarchivedSegments; i++)
        {
            // The server writes over the recycled files before the repository is back.
            await WaitUntilNextSegmentIsCopiedAsync(standby);
            await standby.QueryAsync("SELECT pg_logical_emit_message(true, 'p', 'x'), pg_switch_wal()");
        }

        Directory.Move(away, Repository.RootDirectory);

        await Eventually.HoldsAsync("the segments are archived", RepairTimeout, () => segments.TrueForAll(IsArchived));
        Assert.Equal(UnarchivedSegments + 1, await CountRestoredRowsAsync(standby));
        Assert.Single(Backups);

        // The repository accepts a segment again only if its content is the same.
        foreach (var segment in segments)
        {
            (
                await Repository.RunAsync(primary, "--no-archive-async", "archive-push", GetWalPath(primary, segment))
            ).EnsureSuccess();
        }
    }

    [Fact]
    public async Task TakesOneBackupWithoutExpiry_WhenSegmentIsDamaged()
    {
        // With this retention, a backup on the standby's host would expire the older one of the two.
        var (primary, standby) = await StartWithBackupAsync();
        await Cluster.Ctl.ExpectAsync("backup create --force", 0, "");
        AddOption(standby, "repo1-retention-full=1");
        var segments = await WriteUnarchivedWalAsync(primary, standby);
        using (var damaged = File.OpenHandle(GetWalPath(standby, segments[1]), access: FileAccess.Write))
        {
            RandomAccess.Write(damaged, "damage"u8, fileOffset: 64);
        }

        await FailOverAsync(primary, standby);

        await standby.WaitForLogAsync(RepairTimeout, LogId.OperationProgress, "the incr backup has finished");
        Assert.Equal([segments[1]], segments.Where(segment => !IsArchived(segment)));
        Assert.Equal(3, Backups.Length);
        Assert.Equal(UnarchivedSegments + 1, await CountRestoredRowsAsync(standby));
    }

    /// <summary>The agent copies a recycled file shortly before its reuse, which a starved agent does late.</summary>
    private static async Task WaitUntilNextSegmentIsCopiedAsync(TestNode node)
    {
        var next = await node.QueryAsync("SELECT pg_walfile_name(pg_current_wal_insert_lsn() + 16 * 1024 * 1024)");
        var file = UnixFileSystem.GetIdentity(GetWalPath(node, next!));
        await Eventually.HoldsAsync($"the agent no longer depends on {next}", LongTimeout, () =>
            !file.IsKnown
            || !Directory.GetFiles($"/proc/{node.Agent.Pid}/fd").Select(UnixFileSystem.GetIdentity).Contains(file)
        );
    }

    private static void AddOption(TestNode node, string option) =>
        File.AppendAllText(Path.Join(node.RootDirectory, "pgbackrest.conf"), $"\n{option}\n");

    private async Task<(TestNode Primary, TestNode Standby)> StartWithBackupAsync()
    {
        // Neither a slot nor wal_keep_size keeps the segments on the new primary.
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = Json(
                    """{"postgresql": {"use_slots": false, "parameters": {"wal_keep_size": "32MB"}}}"""
                ),
                LocalOverrides = Json("""{"postgresql": {"basebackup": {"checkpoint": "fast"}}}"""),
            }
        );
        Repository.ConfigureNodes();
        await Cluster.StartAgentsAsync();
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        var primary = await Cluster.WaitForLeaderAsync(LongTimeout);
        var standby = Cluster.Nodes.Single(node => node != primary);
        await primary.QueryAsync("CREATE TABLE t (n int)");
        await Cluster.Ctl.ExpectAsync("backup create --force", 0, "");
        await Cluster.Ctl.ExpectAsync("edit-config --force -s 'haagent.backup_schedule.full=0 0 29 2 *'", 0, "");
        return (primary, standby);
    }

    private static async Task<List<string>> WriteUnarchivedWalAsync(TestNode primary, TestNode standby)
    {
        var archiver = primary
            .GetPostgresProcesses()
            .Single(p => p.Title.Contains("archiver", StringComparison.Ordinal));
        LinuxProcesses.Suspend(archiver.Pid);
        var segments = new List<string>();
        for (var i = 0; i < UnarchivedSegments; i++)
        {
            await primary.QueryAsync("INSERT INTO t VALUES (1)");
            segments.Add((await primary.QueryAsync("SELECT pg_walfile_name(pg_switch_wal())"))!);
        }

        await primary.QueryAsync("CREATE TABLE last_table ()");
        await TestCluster.WaitUntilCaughtUpAsync(primary, [standby], LongTimeout);
        return segments;
    }

    private async Task FailOverAsync(TestNode primary, TestNode standby)
    {
        await Cluster.KillHostAndRevokeLeaseAsync(primary);
        await Cluster.WaitForLeaderAsync(standby, LongTimeout);
        await standby.QueryAsync("INSERT INTO t VALUES (2)");
    }

    /// <summary>Restores the latest backup, and recovers it without an agent.</summary>
    private async Task<int> CountRestoredRowsAsync(TestNode primary)
    {
        (await Repository.RunAsync(primary, "check")).EnsureSuccess(); // The check archives the current segment.
        var directory = Path.Join(primary.RootDirectory, "restored");
        (
            await Repository.RunAsync(primary, $"--pg1-path={directory}", "--archive-mode=off", "restore")
        ).EnsureSuccess();
        var result = await CommandRunner.RunAsync(
            Path.Join(PostgresInstallation.BinDirectory, "postgres"),
            ["--single", "-D", directory, "-c", $"data_directory={directory}", "postgres"],
            RepairTimeout,
            "SELECT 'restored row' FROM t\n",
            unprivileged: true
        );
        return result.EnsureSuccess().Out.Split("\"restored row\"").Length - 1;
    }

    private bool IsArchived(string segment) =>
        Directory.EnumerateFiles(Repository.ArchiveDirectory, segment + "-*.lz4", SearchOption.AllDirectories).Any();

    private static string GetWalPath(TestNode node, string segment) => Path.Join(node.DataDirectory, "pg_wal", segment);
}

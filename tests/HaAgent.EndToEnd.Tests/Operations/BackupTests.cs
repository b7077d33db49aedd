using HaAgent.EndToEnd.Tests.Doctor;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Operations;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operations;

public class BackupTests : DoctorTestBase
{
    private const string Verify = "backup verify --force";

    private PgBackRestRepository Repository => new(Cluster, InstalledPrograms.PgBackRest);

    [Fact]
    public async Task TestsARestoreAcrossALeaderChange_AndFindsAGap()
    {
        var leader = await StartWithRepositoryAsync(nodes: 2);
        await WaitForProblemsAsync("backup_missing .*no base backup");
        await RunAsync(Verify, exitCode: 1, "there is no backup");
        await RunAsync("backup create --force");
        await RunAsync(Verify, exitCode: 1, "relation \"t\" does not exist");
        await WaitForCauseAsync("restore_test_failed");

        leader = await Cluster.SwitchOverAsync(LongTimeout);
        await leader.QueryAsync("CREATE TABLE t AS SELECT true");
        await RunAsync(Verify);
        Assert.Equal("yes", (await WaitForOnlyProblemsAsync()).GetAnswer("restore"));
        Assert.Matches(
            @"restored on .* UTC from backup \S+F; no gap in the archive since",
            (await Cluster.Ctl.RunAsync(["doctor"])).Out
        );
        await RunAsync("backup list", expected: "| complete |");
        Assert.NotEmpty(await GetMetricAsync(leader, "haagent_backup_timestamp_seconds"));
        Assert.Equal(["00000002.history"], FindInArchive("*.history").Select(Path.GetFileName));

        File.Delete(FindInArchive("000000020*").Order().Last());
        await WaitForProblemsAsync("archive_gap");
        await RunAsync(Verify, exitCode: 1, "the WAL archive has a gap");
        Assert.Empty(Cluster.Nodes.SelectMany(node => Directory.GetDirectories(node.RootDirectory, "haagent-verify*")));
    }

    [Fact]
    public async Task DoesNotAnswerYes_WhenTheListingFailsOrHangsOrTheTestIsOld()
    {
        var leader = await StartWithRepositoryAsync(nodes: 1);
        await leader.QueryAsync("CREATE TABLE t AS SELECT true");
        await RunAsync("backup create --force");
        await RunAsync(Verify);
        await WaitForAnswerAsync("yes");

        var backups = Path.Join(Repository.RootDirectory, "backup");
        var mode = File.GetUnixFileMode(backups);
        File.SetUnixFileMode(backups, UnixFileMode.None);
        await AssertNoYesAsync("the listing fails");
        File.SetUnixFileMode(backups, mode);
        await WaitForAnswerAsync("yes");

        // pgBackRest blocks when it opens a FIFO that has no writer.
        var info = Path.Join(backups, "demo", "backup.info");
        File.Move(info, $"{info}.saved");
        (await CommandRunner.RunAsync("mkfifo", ["-m", "666", info], LongTimeout)).EnsureSuccess();
        await AssertNoYesAsync("the listing hangs");
        File.Move(info, $"{info}.fifo");
        File.Move($"{info}.saved", info);
        (await CommandRunner.RunAsync("sh", ["-c", "cat \"$0\" 1<>\"$0.fifo\"", info], LongTimeout)).EnsureSuccess();
        await WaitForAnswerAsync("yes");

        Reload(leader, leader.Configuration.WithSetting("haagent.backup.max_age", "1s"));
        await WaitForAnswerAsync("unknown");

        Task WaitForAnswerAsync(string answer) =>
            WaitForAsync(report => report.GetAnswer("restore") == answer ? [] : [answer]);

        async Task AssertNoYesAsync(string fault)
        {
            var report = DoctorResult.Parse(await Cluster.Ctl.RunAsync(["doctor", "-f", "json"]));
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"{fault}: {report.GetAnswer("restore")}: {report.GetReason("restore")}"
            );
            Assert.True(report.GetAnswer("restore") is "no" or "unknown", $"{fault}:\n{report}");
        }
    }

    [Fact]
    public async Task HoldsTheExpiryAfterAFailedTest_AcrossALeaderChangeAndARestart()
    {
        var leader = await StartWithRepositoryAsync(nodes: 2);
        foreach (var node in Cluster.Nodes)
        {
            File.AppendAllText(Path.Join(node.RootDirectory, "pgbackrest.conf"), "\nrepo1-retention-full=1\n");
        }

        await leader.QueryAsync("CREATE TABLE t AS SELECT true");
        await RunAsync("backup create --force");
        var backups = Path.Join(Repository.RootDirectory, "backup", "demo");
        var bundle = Path.Join(backups, "latest", "bundle", "1");
        await File.WriteAllBytesAsync(bundle, new byte[new FileInfo(bundle).Length]);
        await RunAsync(Verify, exitCode: 1, "pgbackrest has failed");

        await Cluster.SwitchOverAsync(LongTimeout);
        await leader.KillAgentAsync();
        leader.Start();
        await RunAsync("backup create --force", expected: "no backup was expired, because a restore test has failed");
        Assert.Equal(2, Directory.GetDirectories(backups, "*F").Length);

        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        await RunAsync(Verify);
        await RunAsync("backup create --force");
        Assert.Single(Directory.GetDirectories(backups, "*F"));
        await WaitForProblemsAsync("retention_low");
    }

    [Fact]
    public async Task RefusesABackup_ThatWouldFillTheRepositoryDuringAnInspection()
    {
        Assert.SkipWhen(await SmallVolume.GetUnavailableReasonAsync() is not null, "This test must mount a volume.");
        await PrepareAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        Directory.CreateDirectory(Repository.RootDirectory);
        using var volume = await SmallVolume.MountAsync(Repository.RootDirectory, mebibytes: 128);
        Repository.ConfigureNodes();
        await Cluster.StartAgentsAsync();
        await Cluster.WaitForLeaderAsync(LongTimeout);
        await RunAsync("backup create --force");
        await RunAsync("restore --force --inspect --to-end");

        // A backup still fits into what remains, but the reserve for WAL would not.
        var ballast = new byte[new DriveInfo(Repository.RootDirectory).AvailableFreeSpace - (16 << 20)];
        await File.WriteAllBytesAsync(Path.Join(Repository.RootDirectory, "ballast"), ballast);

        await RunAsync("backup create --force", exitCode: 1, "the repository is nearly full, and nothing may expire");
        await RunAsync("operation abort --force");
        await RunAsync("backup create --force");
    }

    [Fact]
    public async Task FollowsTheSchedule_AndKeepsOutOfLiveTablespaces()
    {
        var node = await StartWithRepositoryAsync(nodes: 1);
        await RunAsync("edit-config --force -s haagent.backup_schedule.incr=daily", exitCode: 1, "cron expression");
        await RunAsync("edit-config --force -s 'haagent.backup_schedule.incr=0-59 * * * *'");
        await node.WaitForLogAsync(LongTimeout * 2, LogId.OperationProgress, "back up a");
        await node.KillAgentAsync();
        await RunAsync("edit-config --force -s haagent.backup_schedule=null");
        node.Start();
        await RunAsync("operation status --wait");

        var location = Path.Join(Cluster.RootDirectory, "space");
        ServiceUser.CreateDirectory(
            location,
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        );
        await node.QueryAsync($"CREATE TABLESPACE space LOCATION '{location}'");
        await node.QueryAsync("CREATE TABLE t TABLESPACE space AS SELECT true");
        await RunAsync(Verify);
        await RunAsync("backup create --type diff --force");
        await RunAsync("backup list", expected: "| diff |");
        await RunAsync(Verify);
        Assert.Equal("1", await node.QueryAsync("SELECT count(*) FROM t"));

        node.Configuration.LocalOverrides["haagent"]!["backup"]!["create_command"] = "/bin/false %t";
        Reload(node, node.Configuration);
        await Cluster.WaitForCyclesAsync(1, LongTimeout);
        await RunAsync("backup create --force", exitCode: 1, "false has failed");
        await RunAsync(Verify);
        await WaitForProblemsAsync("backup_failed");
    }

    [Fact]
    public async Task OnlyWarns_WhenAScheduledTestHasNoScratchSpace()
    {
        var node = await StartWithRepositoryAsync(nodes: 1);
        node.Configuration.LocalOverrides["haagent"]!["backup"]!["scratch_dir"] = "/usr";
        Reload(node, node.Configuration);
        await RunAsync("backup create --force");

        await RunAsync("edit-config --force -s 'haagent.backup_schedule.verify=0-59 * * * *'");
        await Eventually.HoldsAsync("the test has been tried", LongTimeout * 3, async () =>
            (await Cluster.ReadDcsKeyAsync("haagent/backup"))!.Value.Contains("scratch_dir", StringComparison.Ordinal)
        );

        await WaitForProblemsAsync("restore_test_failed .*could not run");
        await RunAsync("edit-config --force -s haagent.backup_schedule=null");
        await WaitForOnlyProblemsAsync();
    }

    private string[] FindInArchive(string pattern) =>
        Directory.GetFiles(Repository.ArchiveDirectory, pattern, SearchOption.AllDirectories);

    private Task RunAsync(string command, int exitCode = 0, string expected = "") =>
        Cluster.Ctl.ExpectAsync(command, exitCode, expected);

    private async Task<TestNode> StartWithRepositoryAsync(int nodes)
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = nodes,
                UseWitness = false,
                TtlSeconds = 60,
                LocalOverrides = Json("""{"haagent": {"backup": {"check_query": "TABLE t"}}}"""),
            }
        );
        Repository.ConfigureNodes();
        await Cluster.StartAgentsAsync();
        await Cluster.WaitForReplicasAsync(nodes - 1, LongTimeout);
        return await Cluster.WaitForLeaderAsync(LongTimeout);
    }
}

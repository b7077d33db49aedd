using System.Text.Json.Nodes;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Features.Runbooks.Restore;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Shared.Servers;
using HaAgent.Testing.Postgres;

namespace HaAgent.Features.Tests.Runbooks.Backup;

[Slow]
public class DamagedRepositoryTests
{
    private static readonly RestoreTarget End = new(End: true);

    private enum Damage
    {
        MissingSegment,
        CorruptSegment,
        MissingHistory,
        CorruptHistory,
        MissingBackupFile,
        CorruptBackupFile,
        MissingBackup,
        UnreadableBackup,
    }

    private static CancellationToken Cancellation => TestServer.Cancellation;

    [Fact]
    public async Task NoYesOrSuccessIsFalse_AfterRandomDamage()
    {
        const int Trials = 50;
        var seed = int.TryParse(Environment.GetEnvironmentVariable("HAAGENT_TEST_SEED"), out var given) ? given : 1;
        var random = new Random(seed);
        var output = TestContext.Current.TestOutputHelper!;
        await using var sample = await SampleRepository.StartAsync();
        string[] labels =
        [
            await sample.BackUpAsync(BackupType.Full),
            await sample.BackUpAsync(BackupType.Full),
            await sample.BackUpAsync(BackupType.Incr),
        ];
        await sample.SwitchTimelineAsync();
        await sample.SwitchTimelineAsync();
        await sample.AddRowAsync();
        Assert.Equal(AnswerKind.Unknown, (await sample.AskDoctorAsync()).Answer);
        Assert.Equal(AnswerKind.Yes, await sample.TestAndAskAsync());
        Assert.Equal(sample.Rows, await sample.RestoreManuallyAsync(labels));
        var beforeDamage = sample.Record;
        Directory.Move(sample.Root, $"{sample.Root}.intact");

        var results = new List<string>();
        for (var trial = 1; trial <= Trials; trial++)
        {
            (await SampleRepository.RunAsync($"cp -a {sample.Root}.intact {sample.Root}")).EnsureSuccess();
            sample.Record = beforeDamage;
            var damages = random.GetItems(Enum.GetValues<Damage>(), random.Next(1, 3));
            var files = Array.ConvertAll(damages, damage => $"{damage} {Apply(damage, sample, random)}");
            output.WriteLine($"Trial {trial} of seed {seed}: {string.Join(", ", files)}");
            results.Add(await CompareAsync(sample, labels, damages, testsAgain: trial % 2 == 0));
            (await SampleRepository.RunAsync($"chmod -R u+rwX {sample.Root}; rm -r {sample.Root}")).EnsureSuccess();
            output.WriteLine($"  {results[^1]}");
        }

        foreach (var (result, count) in results.Order().CountBy(result => result))
        {
            output.WriteLine($"{count} trials: {result}");
        }
    }

    [Fact]
    public async Task ReportsDiscardedSegments_UntilTheNextBackup()
    {
        await using var sample = await SampleRepository.StartAsync();
        await sample.BackUpAsync(BackupType.Full);
        Assert.Null((await sample.RestoreAsync(End)).Outcome.Warning);
        await RestartWithAsync("SET archive_command = '/bin/true'");
        await sample.AddRowAsync();
        await sample.AddRowAsync();
        Assert.Equal(AnswerKind.No, (await sample.AskDoctorAsync()).Answer);
        Assert.True((await sample.RestoreAsync(End)).Outcome.NeedsInspection);

        await RestartWithAsync("RESET archive_command");
        await sample.AddRowAsync();
        Assert.StartsWith(
            "the WAL archive has a gap",
            (await sample.AskDoctorAsync()).Reason,
            StringComparison.Ordinal
        );
        Assert.Contains("--accept-loss", (await sample.RestoreAsync(End)).Outcome.Error, StringComparison.Ordinal);
        var (accepted, rows) = await sample.RestoreAsync(End with { AcceptLoss = true });
        Assert.Equal((1, false), (rows, accepted.NeedsInspection));
        Assert.Contains("has a gap", accepted.Warning, StringComparison.Ordinal);

        await sample.BackUpAsync(BackupType.Incr);
        Assert.Equal(AnswerKind.Unknown, (await sample.AskDoctorAsync()).Answer);
        Assert.Equal(AnswerKind.Yes, await sample.TestAndAskAsync());

        // Nothing shows when the archiver has processed a reload.
        async Task RestartWithAsync(string change)
        {
            await sample.Primary.QueryAsync($"ALTER SYSTEM {change}");
            await sample.Primary.StopAsync();
            await sample.Primary.StartAsync(asPrimary: true);
        }
    }

    [Theory]
    [InlineData("db-include=other", true, "as zeros")]
    [InlineData("db-exclude=app", false, "as zeros")]
    [InlineData("exclude=%f", true, "the file of orders is missing")]
    public async Task NoticesADatabase_ThatAnOptionHasLeftOut(string option, bool allowsLogins, string defect)
    {
        await using var sample = await SampleRepository.StartAsync();
        var root = sample.Primary.RootDirectory;
        await sample.Primary.QueryAsync("CREATE DATABASE app");
        await sample.Primary.QueryAsync("CREATE DATABASE other");
        var psql = $"{PostgresInstallation.BinDirectory}/psql -XAtq -h {root} -p {sample.Primary.Options.Port}";
        var file = await SampleRepository.RunAsync(
            $"{psql} app postgres -c 'CREATE TABLE orders AS SELECT 1' -c \"SELECT pg_relation_filepath('orders')\""
        );
        await sample.Primary.QueryAsync($"ALTER DATABASE app ALLOW_CONNECTIONS {allowsLogins}");
        var line = option.Replace("%f", file.Out.Trim(), StringComparison.Ordinal);
        await File.AppendAllTextAsync(Path.Join(root, "pgbackrest.conf"), $"\n{line}\n", Cancellation);
        await sample.BackUpAsync(BackupType.Full);

        var test = await sample.TestRestoreAsync();
        Assert.Contains(defect, test.Error, StringComparison.Ordinal);
        Assert.True(test.IsRestoreFailure, "The failure must hold the expiry of the older backups.");
        Assert.Equal(AnswerKind.No, (await sample.AskDoctorAsync()).Answer);
        var (restored, _) = await sample.RestoreAsync(End);
        Assert.True(restored.NeedsInspection, restored.ToString());
        Assert.Contains(defect, restored.Warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task PassesADatabase_WhoseNameIsNotUtf8()
    {
        await using var sample = await SampleRepository.StartAsync();
        await sample.Primary.QueryAsync("CREATE DATABASE latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0");
        var address = $"-h {sample.Primary.RootDirectory} -p {sample.Primary.Options.Port}";
        await SampleRepository.RunAsync(
            $"""{PostgresInstallation.BinDirectory}/psql -X {address} latin postgres -c 'CREATE DATABASE U&"b\00FCro"'"""
        );
        await sample.BackUpAsync(BackupType.Full);

        Assert.Equal(AnswerKind.Yes, await sample.TestAndAskAsync());
    }

    [Fact]
    public async Task WarnsOfARestore_ThatWouldHaveNoRoom()
    {
        await using var server = await TestServer.StartPrimaryAsync();
        var listing = new SharedListing(server.Server.Storage, TimeProvider.System);
        var check = new RestoreRoomCheck(listing, server.Server.Storage, TimeProvider.System);

        Assert.Empty(check.Judge(backupBytes: 1));
        Assert.Equal("restore_no_room", Assert.Single(check.Judge(backupBytes: 1L << 60)).Id);
    }

    [Fact]
    public async Task CreatesAMissingStanza_OnlyForTheFirstBackup()
    {
        await using var sample = await SampleRepository.StartAsync();
        Directory.Move(sample.Root, $"{sample.Root}.unmounted");
        var records = OperationRecords.None with { Backups = new(Scheduled: []) { HasSucceeded = true } };
        var tool = new BackupTool(sample.Primary.Server.Storage, []) { Records = records };

        var error = await Assert.ThrowsAsync<StepFailedException>(() =>
            tool.CreateAsync(BackupType.Full, mayExpire: false, Cancellation)
        );

        Assert.Contains("mount the repository", error.Message, StringComparison.Ordinal);
        Assert.True(await tool.IsStanzaMissingAsync(Cancellation));
        await sample.BackUpAsync(BackupType.Full);
        Assert.False(await tool.IsStanzaMissingAsync(Cancellation));
    }

    [Fact]
    public async Task IgnoresAnotherToolsBackups_FromBeforeAnUpgrade()
    {
        const string Backups = """
            [{"label": "old", "finished_at": "2030-01-01T00:00:00Z"}, {"label": "new", "finished_at": "2030-01-03T00:00:00Z"}]
            """;
        await using var server = await TestServer.StartPrimaryAsync();
        var section = new JsonObject { ["list_command"] = $"echo '{Backups}'" };
        var generation = new ClusterGeneration(1, "a", "1", 1) { UpgradedAt = new(2030, 1, 2, 0, 0, 0, TimeSpan.Zero) };
        var tool = new BackupTool(
            server.Server.Storage,
            new() { ["haagent"] = new JsonObject { ["backup"] = section } }
        )
        {
            Records = OperationRecords.None with { State = LastingState.None with { Generation = generation } },
        };

        Assert.Equal("new", Assert.Single(await tool.ListAsync(Cancellation)).Label);
    }

    [Fact]
    public async Task DoesNotConfirmArchiving_WithAPlaceholderCommand()
    {
        await using var sample = await SampleRepository.StartAsync();
        await sample.AddRowAsync();
        await sample.Primary.QueryAsync("ALTER SYSTEM SET archive_command = '/bin/true'");
        await sample.Primary.StopAsync();
        await sample.Primary.StartAsync(asPrimary: true);

        Assert.False(await sample.Tool.IsArchivingAsync(Cancellation));
        Assert.False(await sample.Tool.ArchiveWalAsync("point", Cancellation));
    }

    [Fact]
    public async Task RestoreEnds_WhenASegmentIsDamaged()
    {
        await using var sample = await SampleRepository.StartAsync();
        await sample.BackUpAsync(BackupType.Full);
        var first = (await sample.Tool.ListAsync(Cancellation))[0].Stored?.FirstSegment;

        SampleRepository.Corrupt(sample.FindFiles("archive", $"{await sample.AddRowAsync()}-*").Single(), offset: 70);
        var (outcome, rows) = await sample.RestoreAsync(End);
        Assert.Equal((1, true), (rows, outcome.NeedsInspection));
        Assert.Contains("the WAL is damaged", outcome.Warning, StringComparison.Ordinal);

        SampleRepository.Corrupt(sample.FindFiles("archive", $"{first}-*").Single(), offset: 70);
        (outcome, _) = await sample.RestoreAsync(End);
        Assert.Contains("WAL that the backup needs", outcome.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ExpiresAndRestoresBackups_ThatAStrayFileHasFlagged()
    {
        await using var sample = await SampleRepository.StartAsync("repo1-retention-full=2");
        var unflagged = await sample.BackUpAsync(BackupType.Full);
        var stray = Path.Join(sample.Primary.Options.DataDirectory, "global", "pg_password_history");
        await File.WriteAllTextAsync(stray, new string('x', 300), Cancellation);

        await sample.Tool.CreateAsync(BackupType.Full, mayExpire: true, Cancellation);
        var outcome = await sample.Tool.CreateAsync(BackupType.Full, mayExpire: true, Cancellation);
        await sample.AddRowAsync();

        Assert.Contains("page checksum errors", outcome.Warning, StringComparison.Ordinal);
        var backups = await sample.Tool.ListAsync(Cancellation);
        Assert.DoesNotContain(unflagged, backups.Select(backup => backup.Label));
        await sample.Trial.CheckAsync(Cancellation);
        var (restored, rows) = await sample.RestoreAsync(End);
        Assert.Equal((sample.Rows, false), (rows, restored.NeedsInspection));
        Assert.Contains($"errors in the backup {backups[^1].Label}", restored.Warning, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("cd archive/demo/*/; printf '1\\t0/1000000\\tcopy\\n' >00000002.history", "another server's timeline")]
    [InlineData("chmod 0 second/backup/demo/2*F", "has not checked")]
    [InlineData("rm backup/demo/backup.info*", "cannot be read")]
    [InlineData("truncate -s 0 second/backup/demo/2*F/backup.manifest*", "backup")]
    [InlineData("for f in $(find . -name '0*-*'); do cp $f ${f%-*}-0123; done", "no base backup is usable")]
    public async Task DoesNotAnswerYes_WhenAListingShowsAFault(string script, string expected)
    {
        await using var sample = await SampleRepository.StartAsync("repo2-path=%r/second\nrepo2-bundle=y");
        await sample.BackUpAsync(BackupType.Full);
        (await SampleRepository.RunAsync($"{sample.PgBackRest} --repo=2 backup")).EnsureSuccess();
        await sample.AddRowAsync();
        Assert.Equal(AnswerKind.Yes, await sample.TestAndAskAsync());

        (await SampleRepository.RunAsync($"cd {sample.Root}; {script}")).EnsureSuccess();

        var doctor = await sample.AskDoctorAsync();
        await SampleRepository.RunAsync($"chmod -R u+rwX {sample.Root}");
        Assert.NotEqual(AnswerKind.Yes, doctor.Answer);
        Assert.Contains(expected, doctor.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task PassesLaterTablespaces_WithoutUsingTheirLocations()
    {
        await using var sample = await SampleRepository.StartAsync();
        await sample.BackUpAsync(BackupType.Full);
        var live = await CreateTablespaceAsync("live");
        var dropped = await CreateTablespaceAsync("dropped");
        await sample.Primary.QueryAsync("ALTER TABLE t SET TABLESPACE dropped");
        await sample.Primary.QueryAsync("ALTER TABLE t SET TABLESPACE live");
        await sample.Primary.QueryAsync("DROP TABLESPACE dropped");
        await sample.AddRowAsync();
        await sample.Primary.QueryAsync("CHECKPOINT");
        var before = ListFiles();

        Assert.Equal(AnswerKind.Yes, await sample.TestAndAskAsync());

        Assert.Equal(before, ListFiles());
        Assert.Empty(Directory.GetFileSystemEntries(dropped));

        async Task<string> CreateTablespaceAsync(string name)
        {
            var location = Directory.CreateDirectory(Path.Join(sample.Primary.RootDirectory, name)).FullName;
            await sample.Primary.QueryAsync($"CREATE TABLESPACE {name} LOCATION '{location}'");
            return location;
        }

        DateTime[] ListFiles() =>
            [.. Directory.GetFiles(live, "*", SearchOption.AllDirectories).Order().Select(File.GetLastWriteTimeUtc)];
    }

    [Fact]
    public async Task NeitherRestoresNorExtendsABrokenBackup()
    {
        await using var sample = await SampleRepository.StartAsync();
        await sample.BackUpAsync(BackupType.Full);
        var bundle = Path.Join(sample.Root, "backup/demo", await sample.BackUpAsync(BackupType.Full), "bundle/1");
        Assert.True(await sample.Tool.CanExtendLastBackupAsync(Cancellation));

        SampleRepository.Corrupt(bundle, offset: 100_000);
        Assert.False(await sample.Tool.CanExtendLastBackupAsync(Cancellation));
        Assert.Equal(sample.Rows, (await sample.RestoreAsync(End)).Rows);

        File.Delete(bundle);
        var test = await sample.TestRestoreAsync();
        Assert.Contains("files are missing or truncated", test.Error, StringComparison.Ordinal);
        Assert.True(test.IsRestoreFailure, "The failure must hold the expiry of the older backup.");
        await sample.Tool.CreateAsync(BackupType.Incr, mayExpire: true, Cancellation);
        var backups = await sample.Tool.ListWithStatusAsync(default, Cancellation);
        Assert.Equal(
            ["full complete", "full unusable", "full complete"],
            backups.Select(backup => $"{backup.Type} {backup.Status?.Split(':')[0]}")
        );
        await sample.AddRowAsync();
        Assert.Equal(AnswerKind.Yes, await sample.TestAndAskAsync());
    }

    [Fact]
    public async Task CombinesRepositories_AlsoIfOneIsEncrypted()
    {
        await using var sample = await SampleRepository.StartAsync(
            "repo2-path=%r/second\nrepo2-cipher-type=aes-256-cbc\nrepo2-cipher-pass=secret"
        );
        (await SampleRepository.RunAsync($"{sample.PgBackRest} --repo=2 backup")).EnsureSuccess();
        var segment = await sample.AddRowAsync();
        await sample.SwitchTimelineAsync();

        File.Delete(sample.FindFiles("archive", "*.history").Single());
        File.Delete(sample.FindFiles("second", $"{segment}-*").Single());
        Assert.Equal("complete", Assert.Single(await sample.Tool.ListWithStatusAsync(default, Cancellation)).Status);
        Assert.Equal(sample.Rows, (await sample.RestoreAsync(End)).Rows);

        File.Delete(sample.FindFiles("archive", $"{segment}-*").Single());
        Assert.Equal(AnswerKind.No, (await sample.AskDoctorAsync()).Answer);
    }

    /// <param name="testsAgain">Whether a restore test follows the damage. One has passed before it.</param>
    private static async Task<string> CompareAsync(
        SampleRepository sample,
        string[] labels,
        Damage[] damages,
        bool testsAgain
    )
    {
        var test = testsAgain ? await sample.TestRestoreAsync() : null;
        var doctor = await sample.AskDoctorAsync();
        var (outcome, rows) = await sample.RestoreAsync(End);
        var isSuccess = outcome is { Error: null, NeedsInspection: false };
        var isRestorable = (isSuccess ? rows : await sample.RestoreManuallyAsync(labels)) == sample.Rows;
        var evidence = $"{test}\n{doctor.Answer}: {doctor.Reason}\n{outcome}\n{rows} of {sample.Rows} rows";
        Assert.True(isRestorable || !isSuccess, evidence);

        // Only the next test can find damaged contents.
        var isInvisible =
            !testsAgain && damages.Any(damage => damage is Damage.CorruptSegment or Damage.CorruptBackupFile);
        Assert.True(isRestorable || isInvisible || doctor.Answer is AnswerKind.No or AnswerKind.Unknown, evidence);

        // A backup counts as unusable even if it does not need the file that its chain lacks. One chain is left here.
        if (damages.Length == 1 && isRestorable)
        {
            Assert.True(isSuccess && (doctor.Answer != AnswerKind.No || test?.Error is not null), evidence);
        }

        var restore = outcome switch
        {
            { Error: not null } => "fails",
            { NeedsInspection: true } => "waits for the operator",
            { Warning: not null } => "succeeds with a warning",
            _ => "succeeds",
        };
        var order = testsAgain ? "tested after the damage" : "tested before the damage";
        var truth = isRestorable ? "all rows come back" : "rows are lost";
        return $"{order}, {truth}, doctor: {doctor.Answer}, restore {restore}";
    }

    /// <returns>The path of the damaged file in the repository.</returns>
    private static string Apply(Damage damage, SampleRepository sample, Random random)
    {
        var backups = Directory.GetDirectories(Path.Join(sample.Root, "backup/demo"), "2*").Order().ToArray();
        backups = Array.FindAll(backups, directory => File.GetUnixFileMode(directory) != UnixFileMode.None);
        var backup = backups[random.Next(backups.Length)];
        var files = damage switch
        {
            Damage.MissingSegment or Damage.CorruptSegment => sample.FindFiles("archive", "0*-*"),
            Damage.MissingHistory or Damage.CorruptHistory => sample.FindFiles("archive", "*.history"),
            Damage.MissingBackup or Damage.UnreadableBackup => [backup],
            _ => sample.FindFiles(Path.GetRelativePath(sample.Root, backup), "*"),
        };
        var path = files[random.Next(files.Length)];
        switch (damage)
        {
            case Damage.MissingBackup:
                Directory.Delete(path, recursive: true);
                break;
            case Damage.UnreadableBackup:
                File.SetUnixFileMode(path, UnixFileMode.None);
                break;
            case Damage.CorruptSegment:
                SampleRepository.Corrupt(path, random.Next(150)); // Most of each segment is unused.
                break;
            case Damage.CorruptHistory or Damage.CorruptBackupFile:
                SampleRepository.Corrupt(path, (long)(random.NextDouble() * new FileInfo(path).Length * 0.8));
                break;
            default:
                File.Delete(path);
                break;
        }

        return Path.GetRelativePath(sample.Root, path);
    }
}

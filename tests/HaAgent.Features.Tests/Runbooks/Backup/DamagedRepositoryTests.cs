using System.Text.Json.Nodes;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Shared.Servers;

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
    }

    private static CancellationToken Cancellation => TestServer.Cancellation;

    [Fact]
    public async Task NoYesOrSuccessIsFalse_AfterRandomDamage()
    {
        const int Trials = 50;
        var seed = int.TryParse(Environment.GetEnvironmentVariable("HAAGENT_TEST_SEED"), out var given) ? given : 1;
        var (random, output) = (new Random(seed), TestContext.Current.TestOutputHelper!);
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
        Assert.Equal(AnswerKind.Yes, (await sample.AskDoctorAsync()).Answer);
        Assert.Equal(sample.Rows, await sample.RestoreManuallyAsync(labels));
        Directory.Move(sample.Root, $"{sample.Root}.intact");

        var results = new List<string>();
        for (var trial = 1; trial <= Trials; trial++)
        {
            (
                await SampleRepository.RunAsync($"rm -rf {sample.Root}; cp -a {sample.Root}.intact {sample.Root}")
            ).EnsureSuccess();
            var damages = random.GetItems(Enum.GetValues<Damage>(), random.Next(1, 3));
            var files = Array.ConvertAll(damages, damage => $"{damage} {Apply(damage, sample, random)}");
            output.WriteLine($"Trial {trial} of seed {seed}: {string.Join(", ", files)}");
            results.Add(await CompareAsync(sample, labels, damages));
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
        Assert.Equal(AnswerKind.Yes, (await sample.AskDoctorAsync()).Answer);

        // Nothing shows when the archiver has processed a reload.
        async Task RestartWithAsync(string change)
        {
            await sample.Primary.QueryAsync($"ALTER SYSTEM {change}");
            await sample.Primary.StopAsync();
            await sample.Primary.StartAsync(asPrimary: true);
        }
    }

    [Fact]
    public async Task DoesNotConfirmCompleteness_WhenHardLinksHideALostFile()
    {
        await using var sample = await SampleRepository.StartAsync("repo1-hardlink=y");
        await sample.BackUpAsync(BackupType.Full);
        var label = await sample.BackUpAsync(BackupType.Incr);
        Assert.DoesNotContain("completeness", (await sample.AskDoctorAsync()).Reason, StringComparison.Ordinal);

        File.Delete(sample.FindFiles($"backup/demo/{label}", "pg_control*").Single());

        Assert.Contains("completeness", (await sample.AskDoctorAsync()).Reason, StringComparison.Ordinal);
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
    [InlineData("rm -r backup/demo/2*F/bundle", "one of the repositories")]
    [InlineData("find second/archive -name '0*-*' -delete", "one of the repositories")]
    [InlineData("rm second/backup/demo/backup.info*", "one of the repositories")]
    [InlineData("truncate -s 0 second/backup/demo/2*F/backup.manifest*", "backup")]
    [InlineData("for f in $(find . -name '0*-*'); do cp $f ${f%-*}-0123; done", "no base backup is usable")]
    public async Task DoesNotAnswerYes_WhenAListingShowsAFault(string script, string expected)
    {
        await using var sample = await SampleRepository.StartAsync("repo2-path=%r/second\nrepo2-bundle=y");
        await sample.BackUpAsync(BackupType.Full);
        Assert.Equal(AnswerKind.AtRisk, (await sample.AskDoctorAsync()).Answer);
        (await SampleRepository.RunAsync($"{sample.PgBackRest} --repo=2 backup")).EnsureSuccess();
        Assert.Equal(AnswerKind.Yes, (await sample.AskDoctorAsync()).Answer);

        (await SampleRepository.RunAsync($"cd {sample.Root}; {script}")).EnsureSuccess();

        var doctor = await sample.AskDoctorAsync();
        Assert.NotEqual(AnswerKind.Yes, doctor.Answer);
        Assert.Contains(expected, doctor.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ReportsANewTablespace_UntilTheNextBackup()
    {
        await using var sample = await SampleRepository.StartAsync();
        await sample.BackUpAsync(BackupType.Full);
        var location = Directory.CreateDirectory(Path.Join(sample.Primary.RootDirectory, "space")).FullName;
        await sample.Primary.QueryAsync($"CREATE TABLESPACE space LOCATION '{location}'");
        Assert.Equal(AnswerKind.AtRisk, (await sample.AskDoctorAsync()).Answer);

        await sample.BackUpAsync(BackupType.Incr);

        Assert.Equal(AnswerKind.Yes, (await sample.AskDoctorAsync()).Answer);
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
        await sample.Tool.CreateAsync(BackupType.Incr, mayExpire: true, Cancellation);
        var backups = await sample.Tool.ListWithStatusAsync(default, Cancellation);
        Assert.Equal(
            ["full complete", "full unusable", "full complete"],
            backups.Select(backup => $"{backup.Type} {backup.Status?.Split(':')[0]}")
        );
        Assert.Equal(AnswerKind.Yes, (await sample.AskDoctorAsync()).Answer);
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

    private static async Task<string> CompareAsync(SampleRepository sample, string[] labels, Damage[] damages)
    {
        var doctor = await sample.AskDoctorAsync();
        var (outcome, rows) = await sample.RestoreAsync(End);
        var isSuccess = outcome is { Error: null, NeedsInspection: false };
        var isRestorable = (isSuccess ? rows : await sample.RestoreManuallyAsync(labels)) == sample.Rows;
        var evidence = $"{doctor}\n{outcome}\n{rows} of {sample.Rows} rows";
        Assert.True(isRestorable || !isSuccess, evidence);
        if (doctor.Answer == AnswerKind.Yes)
        {
            // Every "yes" has this caveat, so it excuses only the damage that it names.
            Assert.EndsWith($"not checked: {BackupVerdict.FileContents}", doctor.Reason, StringComparison.Ordinal);
        }

        var isInvisible = damages.Any(damage => damage is Damage.CorruptSegment or Damage.CorruptBackupFile);
        Assert.True(isRestorable || isInvisible || doctor.Answer == AnswerKind.No, evidence);

        // A backup counts as unusable even if it does not need the file that its chain lacks. One chain is left here.
        if (damages.Length == 1 && isRestorable)
        {
            Assert.True(isSuccess && doctor.Answer != AnswerKind.No, evidence);
        }

        var restore = outcome switch
        {
            { Error: not null } => "fails",
            { NeedsInspection: true } => "waits for the operator",
            { Warning: not null } => "succeeds with a warning",
            _ => "succeeds",
        };
        return $"{(isRestorable ? "all rows come back" : "rows are lost")}, doctor: {doctor.Answer}, restore {restore}";
    }

    /// <returns>The path of the damaged file in the repository.</returns>
    private static string Apply(Damage damage, SampleRepository sample, Random random)
    {
        var backups = Directory.GetDirectories(Path.Join(sample.Root, "backup/demo"), "2*").Order().ToArray();
        var backup = backups[random.Next(backups.Length)];
        var files = damage switch
        {
            Damage.MissingSegment or Damage.CorruptSegment => sample.FindFiles("archive", "0*-*"),
            Damage.MissingHistory or Damage.CorruptHistory => sample.FindFiles("archive", "*.history"),
            Damage.MissingBackup => [backup],
            _ => sample.FindFiles(Path.GetRelativePath(sample.Root, backup), "*"),
        };
        var path = files[random.Next(files.Length)];
        switch (damage)
        {
            case Damage.MissingBackup:
                Directory.Delete(path, recursive: true);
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

using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Features.Runbooks;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Features.Runbooks.Cutover;
using HaAgent.Features.Runbooks.Restore;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;
using HaAgent.Operations;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Wal.Files;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Features.Tests.Runbooks.Backup;

/// <summary>A primary with 1 MB segments, its pgBackRest repository, and a member without data that restores.</summary>
internal sealed class SampleRepository(TestServer primary, TestServer empty) : IAsyncDisposable
{
    private const string CountRows = "SELECT count(*) FROM t";

    /// <summary>pgBackRest does not allow these options together with hard links.</summary>
    private const string Bundling = "repo1-bundle=y\nrepo1-bundle-limit=512KiB";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    public TestServer Primary => primary;

    public string Root => Path.Join(primary.RootDirectory, "repository");

    public TrialRestore Trial => new(primary.Server.Storage, Tool, []);

    public BackupTool Tool => new BackupTool(primary.Server.Storage, []);

    public string PgBackRest => GetCommand(primary.RootDirectory);

    /// <summary>The number of committed rows, all of which have been archived.</summary>
    public int Rows { get; private set; }

    /// <summary>What the DCS would record about the restore tests.</summary>
    public BackupRecord Record { get; set; } = new(Scheduled: []);

    private Timeline Timeline { get; set; } = new(1);

    /// <param name="options">Further lines for pgBackRest's configuration. <c>%r</c> is <see cref="Root"/>.</param>
    public static async Task<SampleRepository> StartAsync(string options = "")
    {
        var primary = await TestServer.StartPrimaryAsync(change: Configure, fresh: true);
        var sample = new SampleRepository(
            primary,
            await TestServer.OpenAsync("b", Configure, rootDirectory: primary.RootDirectory)
        );

        // Without compression, only the recovery notices a damaged segment.
        await File.WriteAllTextAsync(
            Path.Join(primary.RootDirectory, "pgbackrest.conf"),
            $"""
            [global]
            repo1-path={sample.Root}
            {(options.Contains("hardlink", StringComparison.Ordinal) ? "" : Bundling)}
            lock-path={primary.RootDirectory}/lock
            log-level-file=off
            compress-type=lz4
            start-fast=y
            job-retry=0
            {options.Replace("%r", sample.Root, StringComparison.Ordinal)}
            [global:archive-push]
            compress-type=none
            [demo]
            pg1-path={primary.Options.DataDirectory}
            pg1-port={primary.Options.Port}
            pg1-socket-path={primary.RootDirectory}
            pg1-user=postgres
            """
        );
        (await RunAsync($"{sample.PgBackRest} stanza-create")).EnsureSuccess();
        await primary.QueryAsync("CREATE TABLE t (n int)");
        return sample;
    }

    public static Task<CommandResult> RunAsync(string script) =>
        CommandRunner.RunAsync("/bin/sh", ["-ec", script], Timeout);

    /// <summary>Overwrites some bytes of a file, and keeps its size.</summary>
    public static void Corrupt(string path, long offset)
    {
        using var file = File.OpenHandle(path, access: FileAccess.Write, share: FileShare.ReadWrite);
        RandomAccess.Write(file, "damage"u8, offset);
    }

    public string[] FindFiles(string directory, string pattern) =>
        [
            .. Directory
                .GetFiles(Path.Join(Root, directory), pattern, SearchOption.AllDirectories)
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>Commits a row, and returns the name of its segment when that is archived.</summary>
    public async Task<string> AddRowAsync()
    {
        await primary.QueryAsync($"INSERT INTO t VALUES ({++Rows})");
        await primary.QueryAsync($"SELECT pg_create_restore_point('row {Rows}')::text");
        var name = await primary.QueryAsync("SELECT pg_walfile_name(pg_switch_wal())");
        var status = Path.Join(primary.Options.DataDirectory, "pg_wal", "archive_status");
        await Eventually.HoldsAsync("the WAL is archived", Timeout, () => Directory.GetFiles(status, "*.ready") is []);
        return name!;
    }

    /// <summary>Takes a backup, commits a row after it, and returns its label.</summary>
    public async Task<string> BackUpAsync(BackupType type)
    {
        await Tool.CreateAsync(type, mayExpire: false, TestServer.Cancellation);
        await AddRowAsync();
        return (await Tool.ListAsync(TestServer.Cancellation))[^1].Label;
    }

    /// <summary>Starts a new timeline, as if that had happened an hour ago, and commits a row on it.</summary>
    public async Task SwitchTimelineAsync()
    {
        await primary.StopAsync();
        await primary.StartAsync(asPrimary: false);
        await primary.QueryAsync("SELECT pg_promote()");
        Timeline = new(Timeline.Value + 1);
        var history = Path.Join(primary.Options.DataDirectory, "pg_wal", TimelineHistory.GetFileName(Timeline));
        File.SetLastWriteTimeUtc(history, DateTime.UtcNow.AddHours(-1));
        await AddRowAsync();
    }

    /// <summary>Runs a restore test up to the last row, and records its result.</summary>
    public async Task<StepOutcome> TestRestoreAsync()
    {
        await primary.ProbeAsync(); // The test follows the timeline of the last probe.
        StepOutcome outcome;
        try
        {
            outcome = await Trial.RunAsync($"row {Rows}", TestServer.Cancellation);
        }
        catch (StepFailedException e)
        {
            outcome = e.Outcome;
        }

        var finished = new FinishedStep(new(StepAction.Verify, "a"), outcome);
        var operation = new ClusterOperation(new(OperationKind.Verify), DateTimeOffset.UtcNow, [], [finished])
        {
            State = outcome.Error is null ? OperationState.Succeeded : OperationState.Failed,
            Failure = outcome.Error is null ? null : outcome,
        };
        Record = OperationTransitions.Apply(Record, operation);
        return outcome;
    }

    /// <summary>Returns the answer of <c>doctor</c> for a cluster whose archiver reports no failure.</summary>
    public async Task<QuestionAnswer> AskDoctorAsync()
    {
        var commands = new AdviceCommands("demo", new NodeName("a"));
        var cluster = new ClusterState
        {
            Initialize = PgControlFile.Read(primary.Options.DataDirectory).SystemIdentifier,
            Operations = OperationRecords.None with { Backups = Record },
        };
        var test = new RestoreTestStatus(cluster, Schedule: null, TimeSpan.FromDays(8), commands);
        var backups = await Tool.ListAsync(TestServer.Cancellation);
        var repository = await Tool.JudgeRepositoryAsync(backups, test.Test, TestServer.Cancellation);
        var findings = RepositoryFindings.Describe(repository, hasHadBackup: true, commands).ToList();
        if (Record.VerifyError is { } error)
        {
            findings.Add(FindingCatalog.RestoreTestFailed.Critical("the test has failed", error, "", command: null));
        }

        var reading = test.Read(repository.Tested, listingAge: TimeSpan.Zero, DateTimeOffset.UtcNow);
        return Assessment.Create(new(reading, reading, reading), findings, []).Answers[(int)Question.Restore];
    }

    /// <summary>Runs a restore test, and returns the answer after it.</summary>
    public async Task<AnswerKind> TestAndAskAsync()
    {
        Assert.Null((await TestRestoreAsync()).Error);
        return (await AskDoctorAsync()).Answer;
    }

    /// <summary>Runs the steps of a restore that precede the cutover, and counts the restored rows.</summary>
    /// <param name="examineConverted">If given, the recovery is ended too, and this gets the data to install.</param>
    public async Task<(StepOutcome Outcome, int Rows)> RestoreAsync(
        RestoreTarget target,
        Func<string, Task>? examineConverted = null
    )
    {
        Assert.True(Lsn.TryParse(await primary.QueryAsync("SELECT pg_current_wal_flush_lsn()::text"), out var optime));
        var cluster = new ClusterState
        {
            Initialize = PgControlFile.Read(primary.Options.DataDirectory).SystemIdentifier,
            History = TimelineHistory.ReadFile(primary.Options.DataDirectory, Timeline)?.Lines ?? [],
            Status = ClusterStatus.Empty with { Optime = optime, Timeline = Timeline },
        };
        var operation = new ClusterOperation(
            new(OperationKind.Restore) { Target = target },
            DateTimeOffset.UtcNow,
            [],
            []
        )
        {
            State = OperationState.Running,
            Generation = 1,
        };
        var restore = new LocalOperations(empty.Server.Storage, []).OpenTools(operation).Cutover;
        try
        {
            await restore.CheckAsync(cluster, TestServer.Cancellation);
            var outcome = await restore.PrepareAsync(cluster, TestServer.Cancellation);
            var psql = Regex.Match(outcome.Note!, "psql -h .*").Value;
            var count = await RunAsync($"{PostgresInstallation.BinDirectory}/{psql} -XAtc '{CountRows}'");
            if (examineConverted is not null)
            {
                await restore.ConvertAsync(new(Timeline.Value + 1), TestServer.Cancellation);
                await examineConverted(new DataExchange(empty.Server.Storage, operation.Generation).New);
            }

            return (outcome, int.Parse(count.Out, CultureInfo.InvariantCulture));
        }
        catch (StepFailedException e)
        {
            return (e.Outcome, 0);
        }
        finally
        {
            await restore.RevertAsync();
        }
    }

    /// <summary>Returns the rows that pgBackRest and PostgreSQL alone get from the last readable backup.</summary>
    public async Task<int> RestoreManuallyAsync(IEnumerable<string> labels)
    {
        var data = Path.Join(primary.RootDirectory, "manual");
        foreach (var label in labels.Reverse())
        {
            var options = $"--pg1-path={data} --set={label} --target-timeline={Timeline} --archive-mode=off";
            if (await RunAsync($"rm -rf {data}; {PgBackRest} {options} restore") is { ExitCode: 0 })
            {
                // In single-user mode, newer versions fail an archive recovery with hot_standby.
                var postgres = $"{PostgresInstallation.BinDirectory}/postgres --single -c hot_standby=off";
                var result = await RunAsync($"echo '{CountRows}' | {postgres} -D {data} postgres");
                var count = Regex.Match(result.Out, "count = \"([0-9]+)\"");
                return count.Success ? int.Parse(count.Groups[1].Value, CultureInfo.InvariantCulture) : 0;
            }
        }

        return 0;
    }

    public async ValueTask DisposeAsync()
    {
        await empty.DisposeAsync();
        await primary.DisposeAsync();
    }

    private static string GetCommand(string directory) =>
        $"{InstalledPrograms.PgBackRest} --config={directory}/pgbackrest.conf --stanza=demo";

    private static void Configure(JsonObject configuration)
    {
        var parameters = configuration["postgresql"]!["parameters"]!;
        parameters["archive_mode"] = "on";
        parameters["archive_command"] = $"{GetCommand($"{parameters["unix_socket_directories"]}")} archive-push %p";
        parameters["autovacuum"] = "off";
        configuration["postgresql"]!["pg_hba"] = new JsonArray("local all all trust", "local replication all trust");
        configuration["bootstrap"]!["initdb"] = new JsonArray(
            new JsonObject { ["wal-segsize"] = "1" },
            "data-checksums",
            "no-sync"
        );
    }
}

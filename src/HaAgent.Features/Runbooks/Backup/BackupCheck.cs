using HaAgent.Features.Health.Scheduling;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Runbooks.Backup;

/// <summary>Judges the last backup and the last restore test on the leader, and the access to them elsewhere.</summary>
internal sealed class BackupCheck(SettingsSource settings, ServerClient postgres, TimeProvider clock)
{
    /// <summary>A check must end within 7 s. The judgment of a large repository continues in the background.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>To limit the requests, a slow judgment is repeated only after this multiple of its duration.</summary>
    private const int SlowIntervalFactor = 20;

    private volatile BackupInfo? _latest;

    /// <summary>A judgment that has exceeded <see cref="MaxWait"/>. While it is set, no other one starts.</summary>
    private Judgment? _slow;

    /// <summary>The last judgment that has ended. It is reported, with its age, while a slow one is set.</summary>
    private Judgment? _finished;

    public async Task<CheckResult> RunAsync(CheckContext check)
    {
        var tool = new BackupTool(postgres, check.Options.Local.Root)
        {
            Records = check.Status.LastCluster?.Operations,
        };
        if (!check.IsLeader || !tool.CanList)
        {
            _latest = null;
            var gap = NotObserved.NotConfigured(
                "the agent does not manage the backups, so it runs no restore test",
                "Test a restore with your backup tool, or configure pgBackRest or haagent.backup.list_command."
            );
            return check.IsLeader ? Report([], gap) : new(await CheckReplicaAsync(tool, check), MemberReadings.None);
        }

        try
        {
            var verdicts = await JudgeAsync(tool);
            _latest = verdicts.Find(verdict => verdict.Defect is null)?.Backup;
            var findings = RepositoryFindings.Describe(verdicts, check.Commands).ToList();
            var records = check.Status.LastCluster?.Operations;
            Finding?[] ages =
            [
                JudgeTest(records, check),
                _latest is { } latest ? JudgeAge(latest.FinishedAt, check) : null,
            ];
            return Report(findings.Concat(ages.OfType<Finding>()), ReadTest(records, check));
        }
        catch (StepFailedException e)
        {
            const string Cause = "the backup repository cannot be read";
            var finding = FindingCatalog.BackupMissing.Warning(
                Cause,
                e.Message,
                "Check the backup tool.",
                check.Commands.ListBackups()
            );
            return Report(
                [finding.WithDetail(e.Outcome.Detail)],
                NotObserved.Failed(Cause, "Check the backup tool.", finding.Command)
            );
        }
    }

    public void WriteMetrics(MetricsWriter metrics, NodeStatus status)
    {
        Write("haagent_backup_timestamp_seconds", "When the last backup finished.", _latest?.FinishedAt);
        Write(
            "haagent_restore_test_timestamp_seconds",
            "When the last successful restore test began.",
            status.LastCluster?.Operations.VerifiedAt
        );

        void Write(string metric, string help, DateTimeOffset? time)
        {
            if (time?.ToUnixTimeSeconds() is { } seconds)
            {
                metrics.WriteGauge(metric, help, seconds);
            }
        }
    }

    private static CheckResult Report(IEnumerable<Finding> findings, SourceReading test) =>
        new(findings, new() { RestoreTest = test });

    private SourceReading ReadTest(OperationRecords? records, CheckContext check)
    {
        if (records?.VerifiedAt is not { } time)
        {
            return NotObserved.NotConfigured("no restore test has passed", "Run one.", check.Commands.VerifyBackup());
        }

        var age = TimeSpan.FromTicks(Math.Max(0, (clock.GetUtcNow() - time).Ticks));
        return Observation.Create("a restore test passed", age, BackupSchema.MaxAge.Read(check.Options.Local.Root));
    }

    /// <summary>A replica needs the repository for a restore, and for its archive after a promotion.</summary>
    private static async Task<Finding[]> CheckReplicaAsync(BackupTool tool, CheckContext check)
    {
        if (check.Status.Settings.Tags.NoFailover || !tool.UsesPgBackRest || !tool.HasHadBackup)
        {
            return [];
        }

        try
        {
            return await tool.IsStanzaMissingAsync(CancellationToken.None) ? [Report(evidence: null)] : [];
        }
        catch (StepFailedException e)
        {
            return [Report(e.Message)];
        }

        static Finding Report(string? evidence) =>
            FindingCatalog.BackupUnusable.Warning(
                "the member does not see the cluster's backups",
                evidence,
                "Mount the repository on this host, or correct its pgBackRest configuration.",
                command: null
            );
    }

    private async Task<List<BackupVerdict>> JudgeAsync(BackupTool tool)
    {
        var (now, timeout) = (clock.GetUtcNow(), Task.Delay(MaxWait, clock));
        var backups = await tool.ListAsync(CancellationToken.None);
        if (backups is not [.., var last])
        {
            return [];
        }

        if (_slow is { Duration.IsCompleted: true } slow)
        {
            var isRecent = now - slow.StartedAt < await slow.Duration * SlowIntervalFactor;
            _finished = slow;
            _slow = slow.LastLabel == last.Label && isRecent ? slow : null;
        }

        if (_slow is null)
        {
            var verdicts = tool.JudgeLatestAsync(backups, CancellationToken.None);
            var started = new Judgment(last.Label, now, verdicts, MeasureAsync(verdicts));
            if (await Task.WhenAny(started.Verdicts, timeout) != timeout)
            {
                _finished = started;
                return await started.Verdicts;
            }

            _slow = started;
        }

        if (_finished is not { } finished || finished.LastLabel != last.Label)
        {
            return [new(last) { NotChecked = ["the backup and the WAL archive, which are still being listed"] }];
        }

        var changes = $"the repository's changes of the last {FormatAge(finished.StartedAt)}";
        return (await finished.Verdicts).ConvertAll(old => old with { NotChecked = [.. old.NotChecked, changes] });
    }

    private async Task<TimeSpan> MeasureAsync(Task work)
    {
        var start = clock.GetTimestamp();
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return clock.GetElapsedTime(start);
    }

    private Finding? JudgeAge(DateTimeOffset time, CheckContext check) =>
        IsOld(time, check)
            ? FindingCatalog.BackupOld.Warning(
                "the last backup is older than haagent.backup.max_age",
                FormatAge(time),
                "Take a backup, and check haagent.backup_schedule.",
                check.Commands.CreateBackup()
            )
            : null;

    private Finding? JudgeTest(OperationRecords? record, CheckContext check)
    {
        var command = check.Commands.VerifyBackup();
        var isScheduled = BackupScheduleSchema.Verify.ReadOrDefault(settings.Dynamic) is not null;
        return record switch
        {
            { Backups.VerifyObstacle: { } obstacle } when isScheduled => FindingCatalog.RestoreTestOld.Warning(
                "the scheduled restore test could not begin",
                obstacle,
                "Remove the cause, and run a test.",
                command
            ),
            { VerifiedAt: { } time } when isScheduled && IsOld(time, check) => FindingCatalog.RestoreTestOld.Warning(
                "the last restore test is older than haagent.backup.max_age",
                FormatAge(time),
                "Run a test, and check haagent.backup_schedule.",
                command
            ),
            _ => null,
        };
    }

    private bool IsOld(DateTimeOffset time, CheckContext check) =>
        clock.GetUtcNow() - time > BackupSchema.MaxAge.Read(check.Options.Local.Root);

    private string FormatAge(DateTimeOffset time) => Quantities.FormatSeconds((clock.GetUtcNow() - time).TotalSeconds);

    private sealed record Judgment(
        string LastLabel,
        DateTimeOffset StartedAt,
        Task<List<BackupVerdict>> Verdicts,
        Task<TimeSpan> Duration
    );
}

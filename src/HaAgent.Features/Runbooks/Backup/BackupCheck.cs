using HaAgent.Features.Health.Scheduling;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Runbooks.Backup;

/// <summary>Judges the last backup and the last restore test on the leader, and the access to them elsewhere.</summary>
internal sealed class BackupCheck(SettingsSource settings, SharedListing listing, TimeProvider clock)
{
    /// <summary>A check must end within 7 s. The judgment of a large repository continues in the background.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly BackgroundJudge _judge = new(clock);

    /// <summary>The backup that the metric reports. Null except on the leader.</summary>
    private volatile BackupInfo? _latest;

    public async Task<CheckResult> RunAsync(CheckContext check)
    {
        var cluster = check.Status.LastCluster;
        var tool = listing.CreateTool(check);
        if (cluster is null || !check.IsLeader)
        {
            _latest = null;
            return new(await CheckReplicaAsync(tool, check), MemberReadings.None);
        }

        if (!tool.CanList)
        {
            _latest = null;
            var gap = NotObserved.NotConfigured(
                "the agent does not manage the backups, so it runs no restore test",
                "Test a restore with your backup tool, or configure pgBackRest."
            );
            return Report([], gap);
        }

        var test = new RestoreTestStatus(
            cluster,
            BackupScheduleSchema.Verify.ReadOrDefault(settings.Dynamic),
            BackupSchema.MaxAge.Read(check.Options.Local.Root),
            check.Commands
        );
        try
        {
            return await CheckLeaderAsync(tool, test, check);
        }
        catch (StepFailedException e)
        {
            return Report(
                check.KeepEarlier([RepositoryFindings.DescribeUnreadable(e.Outcome)], _ => true),
                ReportUnreadable(check)
            );
        }
    }

    public void WriteMetrics(MetricsWriter metrics, NodeStatus status)
    {
        WriteGaugeIfKnown("haagent_backup_timestamp_seconds", "When the last backup finished.", _latest?.FinishedAt);
        WriteGaugeIfKnown(
            "haagent_restore_test_timestamp_seconds",
            "When the last successful restore test began.",
            status.LastCluster?.Operations.VerifiedAt
        );

        void WriteGaugeIfKnown(string metric, string help, DateTimeOffset? time)
        {
            if (time?.ToUnixTimeSeconds() is { } seconds)
            {
                metrics.WriteGauge(metric, help, seconds);
            }
        }
    }

    /// <summary>Returns whether a member that does not lead reports a repository that it cannot read.</summary>
    public static bool ChecksReplica(BackupTool tool, CheckContext check) =>
        !check.Status.Settings.Tags.NoFailover && tool.UsesPgBackRest;

    /// <summary>Adds the earlier findings about damage, which an incomplete judgment cannot refute.</summary>
    private static List<Finding> KeepVerdicts(List<Finding> findings, CheckContext check) =>
        check.KeepEarlier(findings, old =>
            old.Kind == FindingCatalog.BackupUnusable || old.Kind == FindingCatalog.ArchiveGap
        );

    private static CheckResult Report(IEnumerable<Finding> findings, SourceReading test) =>
        new(findings, new() { RestoreTest = test });

    private static NotObserved ReportUnreadable(CheckContext check) =>
        NotObserved.Failed(
            "the backup repository cannot be read",
            "Repair the leader's access to it.",
            check.Commands.ListBackups()
        );

    /// <summary>A replica needs the repository for a restore, and for its archive after a promotion.</summary>
    private async Task<Finding[]> CheckReplicaAsync(BackupTool tool, CheckContext check)
    {
        if (!ChecksReplica(tool, check))
        {
            return [];
        }

        try
        {
            var isMissing =
                (await listing.GetAsync(check)).Backups is []
                && tool.HasHadBackup
                && await tool.IsStanzaMissingAsync(CancellationToken.None);
            return isMissing ? [RepositoryFindings.DescribeUnreadable(new("the cluster's stanza is missing"))] : [];
        }
        catch (StepFailedException e)
        {
            return [RepositoryFindings.DescribeUnreadable(e.Outcome)];
        }
    }

    private async Task<CheckResult> CheckLeaderAsync(BackupTool tool, RestoreTestStatus test, CheckContext check)
    {
        // The time for the listing counts toward the wait for the judgment.
        var now = clock.GetUtcNow();
        var timeout = Task.Delay(MaxWait, clock);
        var (backups, listingAge) = await listing.GetAsync(check);
        var judgment = await _judge.JudgeAsync(tool, backups, test.Test, now, timeout);
        var repository = judgment is null ? null : await judgment.Verdict;

        // An unusable backup must not hide that the last usable one is too old.
        _latest = repository is null
            ? backups.LastOrDefault()
            : repository.Latest.Find(verdict => verdict.Defect is null)?.Backup;
        Finding?[] overdue = [test.FindProblem(now), JudgeAge(now - _latest?.FinishedAt, check)];
        var findings = overdue.OfType<Finding>().ToList();
        if (judgment is null || repository is null)
        {
            // A large repository is slow to list, which is an alarm only if the listing does not end.
            var hangs = _judge.IsHanging(now);
            const string Reason = "the backups and the WAL archive are still being listed";
            return Report(
                KeepVerdicts(findings, check),
                new NotObserved(Reason, "Ask again later.", Command: null, IsAlarm: hangs)
            );
        }

        findings.AddRange(RepositoryFindings.Describe(repository, tool.HasHadBackup, check.Commands));
        if (repository.Failure is not null)
        {
            return Report(KeepVerdicts(findings, check), ReportUnreadable(check));
        }

        var inStandbyCluster = NotObserved.NotConfigured(
            "no restore test runs in a standby cluster",
            "Ask the cluster that it replicates from."
        );
        var reading = test.Read(repository.Tested, listingAge + (now - judgment.StartedAt), now);
        return Report(findings, check.Status.Settings.Standby is null ? reading : inStandbyCluster);
    }

    /// <param name="age">Null without a usable backup, which <see cref="RepositoryFindings"/> reports.</param>
    private static Finding? JudgeAge(TimeSpan? age, CheckContext check) =>
        age is not null && age.Value > BackupSchema.MaxAge.Read(check.Options.Local.Root)
            ? FindingCatalog.BackupFailed.Warning(
                "the last backup is older than haagent.backup.max_age",
                Quantities.FormatSeconds(age.Value.TotalSeconds),
                "Take a backup, and check haagent.backup_schedule.",
                check.Commands.CreateBackup()
            )
            : null;
}

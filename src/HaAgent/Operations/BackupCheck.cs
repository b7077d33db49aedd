using HaAgent.Checks;
using HaAgent.Features;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Operations;
using HaAgent.Rest.Metrics;
using HaAgent.Runtime.Status;

namespace HaAgent.Operations;

/// <summary>On the leader, judges the last backup in the repository, and the last restore test.</summary>
internal sealed class BackupCheck(FeatureContext agent)
{
    private volatile BackupInfo? _latest;

    public async Task<IEnumerable<Finding>> RunAsync(CheckContext check)
    {
        var tool = agent.Postgres.GetBackupTool(check.Options.Local.Root);
        if (!check.IsLeader || !tool.CanList)
        {
            _latest = null;
            return check.IsLeader ? [FindingCatalog.BackupMissing.Ok("base backups are not checked")] : [];
        }

        try
        {
            _latest = (await tool.ListAsync(CancellationToken.None)).LastOrDefault();
            return [JudgeBackup(_latest, check), JudgeTest(check.Status.LastCluster?.Operations, check)];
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
            return [finding.WithDetail(e.Outcome.Detail)];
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

    private Finding JudgeBackup(BackupInfo? latest, CheckContext check)
    {
        const string Advice = "Take a backup, and check haagent.backup_schedule.";
        var command = check.Commands.CreateBackup();
        return latest?.FinishedAt switch
        {
            null => FindingCatalog.BackupMissing.Warning("there is no base backup", Advice, command),
            { } time when IsOld(time, check) => FindingCatalog.BackupOld.Warning(
                "the last backup is older than haagent.backup.max_age",
                FormatAge(time),
                Advice,
                command
            ),
            { } time => FindingCatalog.BackupOld.Ok($"the last backup is {FormatAge(time)} old"),
        };
    }

    private Finding JudgeTest(OperationRecords? record, CheckContext check)
    {
        var command = check.Commands.VerifyBackup();
        var isScheduled = BackupScheduleSchema.Verify.ReadOrDefault(agent.Settings.Dynamic) is not null;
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
            { VerifiedAt: { } time } => FindingCatalog.RestoreTestOld.Ok($"a restore was tested {FormatAge(time)} ago"),
            _ => FindingCatalog.RestoreTestOld.Ok("no restore has been tested"),
        };
    }

    private bool IsOld(DateTimeOffset time, CheckContext check) =>
        agent.Clock.GetUtcNow() - time > BackupSchema.MaxAge.Read(check.Options.Local.Root);

    private string FormatAge(DateTimeOffset time) =>
        Quantities.FormatSeconds((agent.Clock.GetUtcNow() - time).TotalSeconds);
}

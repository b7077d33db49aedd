using System.Text.Json.Nodes;
using Cronos;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;

namespace HaAgent.Operations;

/// <summary>Finds the backups and restore tests that are due. A run that was missed is made up once.</summary>
/// <remarks>One DCS write starts a run and records its time, so it runs only once. Not thread-safe.</remarks>
public sealed class BackupSchedule
{
    private static readonly (Setting<CronExpression?> Setting, OperationRequest Request)[] Entries =
    [
        (BackupScheduleSchema.Full, new(OperationKind.Backup, Type: BackupType.Full)),
        (BackupScheduleSchema.Diff, new(OperationKind.Backup, Type: BackupType.Diff)),
        (BackupScheduleSchema.Incr, new(OperationKind.Backup, Type: BackupType.Incr)),
        (BackupScheduleSchema.Verify, new(OperationKind.Verify)),
    ];

    /// <summary>How long a run waits for the operator to resume a failed cutover, whose record it replaces.</summary>
    private static readonly TimeSpan ResumeTimeout = TimeSpan.FromDays(1);

    /// <summary>When this agent first saw each entry. That stands in for the last run of a new entry.</summary>
    private List<ScheduledRun> _seen = [];

    /// <summary>Returns the operation that has been due the longest, or null.</summary>
    public ClusterOperation? FindDue(ClusterState cluster, JsonObject dynamicConfig, DateTimeOffset now)
    {
        var entries = (
            from entry in Entries
            let cron = entry.Setting.ReadOrDefault(dynamicConfig)
            where cron is not null
            let run = new ScheduledRun(entry.Setting.Key, cron.ToString(), now)
            let last = cluster
                .Operations.Scheduled.Concat(_seen)
                .FirstOrDefault(other => other with { At = now } == run, run)
            select (entry.Request, Last: last, DueAt: cron.GetNextOccurrence(last.At, TimeZoneInfo.Utc))
        ).ToList();
        _seen = entries.ConvertAll(entry => entry.Last);
        var delay = cluster.Operations.Last is { State: OperationState.Failed, CanContinue: true }
            ? ResumeTimeout
            : TimeSpan.Zero;
        var due =
            from entry in entries
            where entry.DueAt <= now - delay
            orderby entry.DueAt
            select OperationTransitions.Start(cluster, entry.Request, now) with
            {
                Schedule = entry.Last with { At = now },
            };
        return due.FirstOrDefault();
    }
}

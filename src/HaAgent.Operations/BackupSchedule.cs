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

    /// <summary>A run that is further in the future comes from a wrong clock, and must not stop the backups.</summary>
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromHours(1);

    /// <summary>The last known run of each entry, or else when this agent first saw the entry.</summary>
    private List<ScheduledRun> _seen = [];

    /// <summary>Returns the operation that has been due the longest, or null.</summary>
    public ClusterOperation? FindDue(ClusterState cluster, JsonObject dynamicConfig, DateTimeOffset now)
    {
        var entries = (
            from entry in Entries
            let cron = entry.Setting.ReadOrDefault(dynamicConfig)
            where cron is not null
            let run = new ScheduledRun(entry.Setting.Key, cron.ToString(), now)
            // The later time counts, so that a record from the past cannot make a backup due again and again.
            let known = cluster
                .Operations.Backups.Scheduled.Concat(_seen)
                .Where(other => other with { At = now } == run && other.At <= now + MaxClockSkew)
            let last = known.MaxBy(other => other.At) ?? run
            select (entry.Request, Last: last, DueAt: cron.GetNextOccurrence(last.At, TimeZoneInfo.Utc))
        ).ToList();
        _seen = entries.ConvertAll(entry => entry.Last);
        var due =
            from entry in entries
            where entry.DueAt <= now
            orderby entry.DueAt
            select OperationTransitions.Start(cluster, entry.Request, now) with
            {
                Schedule = entry.Last with { At = now },
            };
        return due.FirstOrDefault();
    }

    /// <summary>
    /// Returns the backup after a gap in the WAL archive; null if no backups are scheduled, or this gap has had one.
    /// </summary>
    /// <param name="missingFile">The first file of the gap, which identifies it.</param>
    /// <remarks>A full backup would count toward the retention, so that older ones would expire earlier.</remarks>
    public static ClusterOperation? FindDueAfterGap(
        ClusterState cluster,
        JsonObject dynamicConfig,
        string missingFile,
        DateTimeOffset now
    )
    {
        var run = new ScheduledRun(ScheduledRun.GapEntry, missingFile, now);
        var hasSchedule = Entries.Any(entry =>
            entry.Request.Kind == OperationKind.Backup && entry.Setting.ReadOrDefault(dynamicConfig) is not null
        );
        if (!hasSchedule || cluster.Operations.Backups.Scheduled.Any(other => other with { At = now } == run))
        {
            return null;
        }

        var request = new OperationRequest(OperationKind.Backup, Type: BackupType.Incr);
        return OperationTransitions.Start(cluster, request, now) with { Schedule = run };
    }

    /// <summary>Remembers a run that this agent has started.</summary>
    public void RecordStart(ScheduledRun run) => _seen.Add(run);
}

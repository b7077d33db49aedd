using System.Text.Json.Serialization;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Operations;

/// <summary>A base backup in the repository.</summary>
/// <param name="Bytes">The size of the restored data; 0 if it is unknown.</param>
public sealed record BackupInfo(string Label, DateTimeOffset FinishedAt, string Type = "full", long Bytes = 0);

[JsonConverter(typeof(SnakeCaseEnumConverter<BackupType>))]
public enum BackupType
{
    Full,
    Diff,
    Incr,
}

/// <summary>The latest start of one entry of the backup schedule.</summary>
public sealed record ScheduledRun(string Entry, string Expression, DateTimeOffset At);

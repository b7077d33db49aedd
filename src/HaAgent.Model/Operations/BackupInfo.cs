using System.Text.Json.Serialization;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Operations;

/// <summary>A base backup in the repository.</summary>
/// <param name="Bytes">The size of the restored data; 0 if it is unknown.</param>
/// <param name="Timeline">The timeline on which the backup ended; 0 if it is unknown.</param>
/// <param name="Lsn">The LSN at which the backup ended; 0 if it is unknown.</param>
public sealed record BackupInfo(
    string Label,
    DateTimeOffset FinishedAt,
    string Type = "full",
    long Bytes = 0,
    uint Timeline = 0,
    ulong Lsn = 0
)
{
    /// <summary>The major version of PostgreSQL; 0 if it is unknown.</summary>
    [JsonIgnore]
    public int Major { get; init; }

    /// <summary>The path in pgBackRest's only repository of the first WAL segment that is needed, or null.</summary>
    [JsonIgnore]
    public string? FirstWalPath { get; init; }
}

[JsonConverter(typeof(SnakeCaseEnumConverter<BackupType>))]
public enum BackupType
{
    Full,
    Diff,
    Incr,
}

/// <summary>The latest start of one entry of the backup schedule.</summary>
public sealed record ScheduledRun(string Entry, string Expression, DateTimeOffset At);

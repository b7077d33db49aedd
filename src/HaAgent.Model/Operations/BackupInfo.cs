using System.Text.Json.Serialization;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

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

    /// <summary>What the checks of the backup and of the WAL after it have found; null if they have not run.</summary>
    public string? Status { get; init; }

    /// <summary>Null if another tool than pgBackRest has listed the backup.</summary>
    [JsonIgnore]
    public StoredBackup? Stored { get; init; }
}

/// <summary>What <c>pgbackrest info</c> reports about the files of a backup.</summary>
/// <param name="Parent">The directory that has a subdirectory for each label.</param>
/// <param name="References">The labels of the earlier backups whose files this one needs.</param>
/// <param name="WrittenBytes">The size of the files that this backup has added to the repository.</param>
public sealed record StoredBackup(RepositoryPath Parent, string[] References, long WrittenBytes, bool HasPageErrors)
{
    public Lsn StartLsn { get; init; }

    /// <summary>The first WAL segment that the backup needs; null if the server was stopped.</summary>
    public string? FirstSegment { get; init; }

    /// <summary>The WAL segment in which the backup becomes consistent; null if the server was stopped.</summary>
    public string? LastSegment { get; init; }

    /// <summary>The cluster's WAL archive in each repository; null if a repository cannot be read.</summary>
    public RepositoryPath[]? Archives { get; init; }

    /// <summary>The number of another repository in which the stanza cannot be read; null if there is none.</summary>
    public long? FailedRepository { get; init; }
}

/// <summary>A relative path in one of pgBackRest's repositories.</summary>
/// <param name="Repository">The number of the repository; null if there is only one.</param>
public sealed record RepositoryPath(long? Repository, string Path)
{
    public RepositoryPath Join(string name) => this with { Path = $"{Path}/{name}" };

    /// <summary>Returns the options of pgBackRest that select the repository.</summary>
    public string[] GetOptions() => Repository is null ? [] : [$"--repo={Repository}"];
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

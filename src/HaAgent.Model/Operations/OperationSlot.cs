using System.Text.Json.Serialization;

namespace HaAgent.Model.Operations;

/// <summary>One operation of each slot can run at a time.</summary>
public enum OperationSlot
{
    Runbook,
    Backup,
}

/// <summary>The key <c>haagent/operation</c>. Only an operator replaces its operation.</summary>
public sealed record RunbookRecord(ClusterOperation? Last = null) : VersionedRecord
{
    public override bool IsSupported() => base.IsSupported() && Last?.Slot != OperationSlot.Backup;
}

/// <summary>
/// The key <c>haagent/backup</c>: the latest backup or restore test, and the results of earlier ones.
/// </summary>
/// <param name="VerifiedAt">The start of the last successful restore test.</param>
/// <param name="VerifyError">Why a later restore test has failed, without secrets.</param>
/// <param name="BackupError">Why the last backup has failed, without secrets; null if it has not.</param>
public sealed record BackupRecord(
    ScheduledRun[] Scheduled,
    ClusterOperation? Last = null,
    DateTimeOffset? VerifiedAt = null,
    string? VerifyError = null,
    string? BackupError = null
) : VersionedRecord
{
    /// <summary>What the test of <see cref="VerifiedAt"/> has restored.</summary>
    public TestedBackup? Tested { get; init; }

    /// <summary>Why the last restore test could not run, without secrets; otherwise null.</summary>
    public string? VerifyObstacle { get; init; }

    /// <summary>The start of the first test since the last success that has failed to restore or recover.</summary>
    public DateTimeOffset? RestoreFailedAt { get; init; }

    /// <summary>True once any backup of this cluster has succeeded; otherwise null.</summary>
    public bool? HasSucceeded { get; init; }

    public override bool IsSupported() => base.IsSupported() && Last?.Slot != OperationSlot.Runbook;
}

/// <summary>The backup that a restore test has restored.</summary>
/// <param name="FinishedAt">The end of the backup. A label is unique only within its repository.</param>
/// <param name="Generation">The <see cref="ClusterGeneration.Number"/> of the cluster's data; 0 for the first.</param>
/// <param name="Lsn">The end of the WAL that the test has replayed.</param>
public sealed record TestedBackup(
    string Label,
    DateTimeOffset FinishedAt,
    string SystemIdentifier,
    long Generation,
    ulong Lsn
) : ExtensibleRecord
{
    public bool Matches(BackupInfo backup) => backup.Label == Label && backup.FinishedAt == FinishedAt;
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(LastingState))]
[JsonSerializable(typeof(RunbookRecord))]
[JsonSerializable(typeof(BackupRecord))]
[JsonSerializable(typeof(BackupInfo[]))]
public sealed partial class OperationJson : JsonSerializerContext;

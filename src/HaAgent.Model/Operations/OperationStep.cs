using System.Text.Json.Serialization;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Operations;

/// <summary>Work that one member's agent does. It is safe to repeat after an interruption.</summary>
public sealed record OperationStep(StepAction Action, string Member)
{
    /// <summary>Whether the step changes nothing, so that a dry run can execute it.</summary>
    [JsonIgnore]
    public bool IsCheck =>
        Action
            is StepAction.CheckRestart
                or StepAction.CheckRepository
                or StepAction.CheckTarget
                or StepAction.CheckUpgrade;

    public override string ToString() =>
        Action switch
        {
            StepAction.CheckRestart => $"check what {Member} needs a restart for",
            StepAction.RestartReplica => $"take {Member} off the read port, restart it, and wait for it to catch up",
            StepAction.RestartLeader => $"restart the leader {Member}",
            StepAction.Switchover => $"switch over from {Member}, which restarts as a replica",
            StepAction.LeaveService => $"take {Member} out of elections, synchronous replication and the read port",
            StepAction.ReleaseSlot => $"release the removed member's replication slot on {Member}",
            StepAction.CheckRepository => $"check the backup repository from {Member}",
            StepAction.Backup => $"back up {Member}",
            StepAction.ArchiveWal => $"archive the current WAL of {Member}",
            StepAction.Verify => $"restore into a scratch directory on {Member}, recover, and run the check query",
            StepAction.CheckTarget => $"check the backups, the archive and the disk space from {Member}",
            StepAction.CheckUpgrade => $"check the programs, settings, extensions, locales and disk space of {Member}",
            StepAction.Recover => $"restore and recover on {Member}, next to its data directory",
            StepAction.Inspect => $"wait while the operator inspects the restored data on {Member}",
            StepAction.PrepareUpgrade => $"prepare the new version on {Member}",
            StepAction.StopCluster => "pause the poolers, and stop all servers",
            StepAction.EndRecovery => $"end the recovery on {Member}",
            StepAction.RunPgUpgrade => $"run pg_upgrade --link on {Member}",
            StepAction.Commit => "switch the DCS keys to the new data",
            StepAction.StartPrimary => $"start {Member} as the primary, on the new data",
            StepAction.LinkReplica => $"upgrade {Member} without copying its user data",
            StepAction.FinishUpgrade => $"upgrade the backup repository, and collect first statistics on {Member}",
            StepAction.Rebuild => $"rebuild {Member} if it still has the old data, and wait until it streams",
            StepAction.Analyze => $"remove the files of the old version, and collect all statistics on {Member}",
            StepAction.Revert => $"remove the new data on {Member}, and keep the old data",
            StepAction.RestoreKeys => "switch the DCS keys back to the old data",
            StepAction.DiscardOld => $"delete the data from before the restore on {Member}",
            _ => $"wait for {Member} to catch up",
        };
}

[JsonConverter(typeof(SnakeCaseEnumConverter<StepAction>))]
public enum StepAction
{
    CheckRestart,
    RestartReplica,
    RestartLeader,
    Switchover,
    LeaveService,
    CatchUp,
    ReleaseSlot,
    CheckRepository,
    Backup,
    ArchiveWal,
    Verify,
    CheckTarget,
    CheckUpgrade,
    Recover,
    Inspect,
    PrepareUpgrade,
    StopCluster,
    EndRecovery,
    RunPgUpgrade,
    Commit,
    StartPrimary,
    LinkReplica,
    FinishUpgrade,
    Rebuild,
    Analyze,
    Revert,
    RestoreKeys,
    DiscardOld,
}

public sealed record FinishedStep(OperationStep Step, StepOutcome Outcome);

/// <param name="Error">The cause and the remedy without secrets; null if the step has succeeded.</param>
/// <param name="Detail">Text that is as confidential as the log, such as the output of a program.</param>
/// <param name="Pending">What the member needs a restart for after the step; null if that was not checked.</param>
/// <param name="Lsn">The member's WAL position after the step; 0 if it is unknown.</param>
public sealed record StepOutcome(
    string? Error = null,
    string? Detail = null,
    PendingChanges? Pending = null,
    ulong Lsn = 0
)
{
    /// <summary>A result for the operator, without secrets.</summary>
    public string? Note { get; init; }

    /// <summary>What the step has left undone without failing, without secrets.</summary>
    public string? Warning { get; init; }

    /// <summary>Whether a check has found a backup tool.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool CanBackUp { get; init; }

    /// <summary>The keys for the data that the step has stopped or created.</summary>
    public GenerationKeys? Keys { get; init; }
}

/// <param name="LoweredLimits">The parameters that a replica can apply only after the primary has.</param>
/// <param name="Others">The other parameters, and a newly installed version.</param>
public sealed record PendingChanges(string[] LoweredLimits, string[] Others)
{
    public static readonly PendingChanges None = new([], []);

    /// <summary>Returns whether a restart would change anything.</summary>
    /// <param name="leader">What the leader has not applied yet; null if this member is the leader.</param>
    public bool CanApply(PendingChanges? leader) =>
        Others.Length > 0 || (LoweredLimits.Length > 0 && leader is not { LoweredLimits.Length: > 0 });

    public override string ToString() => string.Join(", ", Others.Concat(LoweredLimits));
}

/// <summary>Ends a step with <see cref="StepOutcome.Error"/> and <see cref="StepOutcome.Detail"/>.</summary>
public sealed class StepFailedException(string message, string? detail = null) : Exception(message)
{
    public StepOutcome Outcome => new(Message, detail);

    public StepOutcome ToWarning(string effect) => new(Detail: detail) { Warning = $"{effect}: {Message}" };
}

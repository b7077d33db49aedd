using System.Text.Json.Serialization;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Operations;

/// <summary>Work that one member's agent does. It is safe to repeat after an interruption.</summary>
public sealed record OperationStep(StepAction Action, string Member)
{
    /// <summary>Whether the step changes nothing, so that a dry run can execute it.</summary>
    [JsonIgnore]
    public bool IsCheck => Action is StepAction.CheckRestart or StepAction.CheckRepository;

    public override string ToString() =>
        Action switch
        {
            StepAction.CheckRestart => $"check what {Member} needs a restart for",
            StepAction.RestartReplica => $"take {Member} off the read port, restart it, and wait for it to catch up",
            StepAction.RestartLeader => $"restart the leader {Member}",
            StepAction.Switchover => $"switch over from {Member}, which restarts as a replica",
            StepAction.LeaveService => $"take {Member} out of elections, synchronous replication and the read port",
            StepAction.CheckRepository => $"check the backup repository from {Member}",
            StepAction.Backup => $"back up {Member}",
            StepAction.ArchiveWal => $"archive the current WAL of {Member}",
            StepAction.Verify => $"restore into a scratch directory on {Member}, recover, and run the check query",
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
    CheckRepository,
    Backup,
    ArchiveWal,
    Verify,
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
);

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
}

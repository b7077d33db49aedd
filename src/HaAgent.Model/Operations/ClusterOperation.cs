using System.Text.Json.Serialization;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Operations;

/// <summary>A procedure that the agents carry out step by step. See docs/adr/0068-cluster-operations.md.</summary>
/// <param name="Members">The members at the start. A member that joins later takes no part.</param>
/// <param name="Current">The step in progress, or the one at which the operation has stopped.</param>
/// <param name="Failure">Null unless the operation has failed.</param>
public sealed record ClusterOperation(
    OperationRequest Request,
    DateTimeOffset StartedAt,
    string[] Members,
    FinishedStep[] Finished,
    OperationStep? Current = null,
    StepOutcome? Failure = null
)
{
    public required OperationState State { get; init; }

    /// <summary>Null if the schedule has started the operation.</summary>
    public RequestOrigin? Origin { get; init; }

    /// <summary>Null if an operator has started the operation.</summary>
    public ScheduledRun? Schedule { get; init; }

    [JsonIgnore]
    public bool IsRunning => State == OperationState.Running;

    public bool HasFinished(StepAction action) => Finished.Any(finished => finished.Step.Action == action);

    /// <summary>Returns the outcome of the member's latest step, or null if it has had none.</summary>
    public StepOutcome? GetOutcome(string member) =>
        Array.FindLast(Finished, finished => finished.Step.Member == member)?.Outcome;

    /// <summary>Returns the state as a printable clause without secrets.</summary>
    public string Describe() =>
        PrintableText.Escape(
            State switch
            {
                OperationState.Running when Current is null => $"the {Request} is running",
                OperationState.Running => $"the {Request} is running: {Current}",
                OperationState.Succeeded => $"the {Request} has finished",
                OperationState.Aborted => $"the {Request} was aborted",
                _ when Current is null => $"the {Request} has failed: {Failure?.Error}",
                _ => $"the {Request} has failed on {Current.Member}: {Failure?.Error}",
            }
        );
}

/// <summary>The body of <c>POST /operation</c>.</summary>
/// <param name="Member">The member to drain or to return to service.</param>
/// <param name="KeepLeader">Whether a rollout restarts the leader instead of switching over.</param>
/// <param name="DrainSeconds">How long a member fails the health check for reads before it may stop.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record OperationRequest(
    OperationKind Kind,
    string? Member = null,
    bool KeepLeader = false,
    int DrainSeconds = OperationRequest.DefaultDrainSeconds,
    BackupType Type = BackupType.Full
)
{
    /// <summary>HAProxy's usual <c>inter 3s fall 3</c> takes 9 s.</summary>
    public const int DefaultDrainSeconds = 10;

    public override string ToString() =>
        Kind switch
        {
            OperationKind.Drain => $"drain of {Member}",
            OperationKind.Undrain => $"return of {Member} to service",
            OperationKind.Backup => $"{Type.ToString().ToLowerInvariant()} backup",
            OperationKind.Verify => "restore test",
            _ => "rollout",
        };
}

[JsonConverter(typeof(SnakeCaseEnumConverter<OperationKind>))]
public enum OperationKind
{
    Rollout,
    Drain,
    Undrain,
    Backup,
    Verify,
}

[JsonConverter(typeof(SnakeCaseEnumConverter<OperationState>))]
public enum OperationState
{
    Running,
    Succeeded,
    Failed,
    Aborted,
}

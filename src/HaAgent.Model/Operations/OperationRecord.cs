using System.Text.Json.Serialization;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Operations;

/// <summary>The key <c>haagent/operation</c>: the latest operation, and the results that outlast one.</summary>
/// <param name="Drained">The members that are out of service until an operator returns them.</param>
/// <param name="VerifiedAt">The start of the last successful restore test.</param>
/// <param name="VerifyError">Why a later restore test has failed, without secrets.</param>
/// <param name="BackupError">Why the last backup has failed, without secrets; null if it has not.</param>
public sealed record OperationRecord(
    string[] Drained,
    ScheduledRun[] Scheduled,
    ClusterOperation? Last = null,
    DateTimeOffset? VerifiedAt = null,
    string? VerifyError = null,
    string? BackupError = null
)
{
    public static readonly OperationRecord None = new(Drained: [], Scheduled: []);

    public ClusterHold? Hold { get; init; }

    /// <summary>Null if no operation has replaced the data.</summary>
    public ClusterGeneration? Generation { get; init; }

    /// <summary>The members that keep the data from before a restore; null if there are none.</summary>
    public string[]? OldDataOn { get; init; }

    /// <summary>Whether an upgrade still expects its first replica to stream without a base backup.</summary>
    public bool AwaitsLinkedReplica() =>
        Last is { Request.Kind: OperationKind.Upgrade, IsRunning: true, IsCommitted: true }
        && !Last.HasFinished(StepAction.FinishUpgrade)
        && Last.GetOutcome(StepAction.LinkReplica)?.Warning is null;

    public bool IsDrained(NodeName member) => Drained.Contains(member.Value);

    public bool IsRestartingReplica(NodeName member) =>
        Last is { IsRunning: true, Current: { Action: StepAction.RestartReplica } step } && step.Member == member.Value;

    /// <summary>Returns the clauses that <c>list</c> and the web page show.</summary>
    public IEnumerable<string> Describe()
    {
        var drained = Drained.Select(member => $"{PrintableText.Escape(member)} is drained");
        var results = drained.Concat(
            (OldDataOn ?? []).Select(member => $"{PrintableText.Escape(member)} keeps the data from before a restore")
        );
        return Last is { IsOpen: true } or { CanContinue: true } ? results.Prepend(Last.Describe()) : results;
    }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(OperationRecord))]
[JsonSerializable(typeof(BackupInfo[]))]
public sealed partial class OperationJson : JsonSerializerContext;

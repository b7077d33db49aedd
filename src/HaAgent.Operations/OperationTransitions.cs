using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Operations.Plans;

namespace HaAgent.Operations;

/// <summary>The changes of an operation's state. The functions are pure.</summary>
public static class OperationTransitions
{
    /// <summary>Also resumes an operation: the checks are repeated, and find less to do.</summary>
    public static ClusterOperation Start(ClusterState cluster, OperationRequest request, DateTimeOffset now) =>
        new(request, now, [.. cluster.Members.Select(member => member.Name.Value)], Finished: [])
        {
            State = OperationState.Running,
        };

    /// <param name="outcome">Null if the step no longer applies, as after a leader change.</param>
    public static ClusterOperation FinishStep(ClusterOperation operation, StepOutcome? outcome) =>
        (operation.Current, outcome) switch
        {
            (_, { Error: not null }) => operation with { State = OperationState.Failed, Failure = outcome },
            ({ } step, not null) => operation with
            {
                Current = null,
                Finished = [.. operation.Finished, new(step, outcome)],
            },
            _ => operation with { Current = null },
        };

    internal static ClusterOperation BeginStep(ClusterState cluster, ClusterOperation operation) =>
        OperationPlan.For(cluster, operation).GetSteps().FirstOrDefault() is { } step
            ? operation with
            {
                Current = step,
            }
            : operation with
            {
                State = OperationState.Succeeded,
            };

    /// <summary>Returns the record with the new state of the operation, and with its lasting effects.</summary>
    internal static OperationRecord Apply(OperationRecord record, ClusterOperation operation)
    {
        var scheduled = record.Scheduled.Prepend(operation.Schedule).OfType<ScheduledRun>();
        record = record with { Last = operation, Scheduled = [.. scheduled.DistinctBy(run => run.Entry)] };
        return operation switch
        {
            { Current: { Action: StepAction.LeaveService, Member: var member } } => record with
            {
                Drained = [.. record.Drained.Union([member])],
            },
            { State: OperationState.Succeeded, Request: { Kind: OperationKind.Undrain, Member: { } member } } =>
                record with
                {
                    Drained = [.. record.Drained.Except([member])],
                },
            { State: OperationState.Succeeded, Request.Kind: OperationKind.Verify } => record with
            {
                VerifiedAt = operation.StartedAt,
                VerifyError = null,
            },
            { Failure.Error: { } error, Request.Kind: OperationKind.Verify } => record with { VerifyError = error },
            { IsRunning: false, Request.Kind: OperationKind.Backup } => record with
            {
                BackupError = operation.Failure?.Error,
            },
            _ => record,
        };
    }
}

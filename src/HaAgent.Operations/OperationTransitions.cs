using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Operations.Plans;

namespace HaAgent.Operations;

/// <summary>The changes of an operation's state. The functions are pure.</summary>
public static class OperationTransitions
{
    /// <summary>Also resumes an operation: the checks are repeated, and find less to do.</summary>
    public static ClusterOperation Start(ClusterState cluster, OperationRequest request, DateTimeOffset now)
    {
        var member = request.Kind switch
        {
            OperationKind.Upgrade => (cluster.LeaderMember ?? cluster.Members.FirstOrDefault())?.Name.Value,
            OperationKind.Restore => request.Member ?? RestorePlan.ChooseMember(cluster),
            _ => request.Member,
        };
        return new(
            request with
            {
                Member = member,
                Target = RestorePlan.AddTimeline(request.Target, cluster),
            },
            now,
            [.. cluster.Members.Select(other => other.Name.Value)],
            Finished: []
        )
        {
            State = OperationState.Running,

            // The time keeps the numbers ascending even if the DCS loses the record.
            Generation = Math.Max(now.ToUnixTimeSeconds(), (cluster.Operations.Last?.Generation ?? 0) + 1),
        };
    }

    /// <summary>Resumes an operation that <see cref="ClusterOperation.CanContinue"/>.</summary>
    public static ClusterOperation Continue(ClusterOperation operation) =>
        FinishStep(operation, operation.State == OperationState.Waiting ? new() : null) with
        {
            State = OperationState.Running,
            Failure = null,
            IsAborted = false,
        };

    /// <summary>Rolls a cutover back if that is possible, and otherwise only ends the operation.</summary>
    public static ClusterOperation Abort(ClusterState cluster, ClusterOperation operation)
    {
        var hasUpgradedReplica = operation.Finished.Any(finished =>
            finished is { Step.Action: StepAction.LinkReplica or StepAction.Rebuild, Outcome.Warning: null }
        );
        var hasLostNewPrimary =
            operation.Request.Kind == OperationKind.Upgrade && cluster.IsUnlocked && !hasUpgradedReplica;
        var canRollBack = operation.IsCommitted ? hasLostNewPrimary : operation.IsOpen;
        return operation.IsCutover && canRollBack
            ? operation with
            {
                State = OperationState.Running,
                Current = null,
                Failure = operation.Failure ?? new("the operator has aborted it"),
                IsAborted = true,
            }
            : operation with
            {
                State = OperationState.Aborted,
                Failure = null,
            };
    }

    /// <param name="outcome">Null if the step no longer applies, as after a leader change.</param>
    public static ClusterOperation FinishStep(ClusterOperation operation, StepOutcome? outcome) =>
        (operation.Current, outcome) switch
        {
            (_, { Error: not null }) => Fail(operation, outcome),
            ({ } step, not null) => operation with
            {
                Current = null,
                Finished = [.. operation.Finished, new(step, outcome)],
            },
            _ => operation with { Current = null },
        };

    internal static ClusterOperation BeginStep(ClusterState cluster, ClusterOperation operation) =>
        OperationPlan.For(cluster, operation).GetSteps().FirstOrDefault() switch
        {
            { Action: StepAction.Inspect } step => operation with { Current = step, State = OperationState.Waiting },
            { } step => operation with { Current = step },
            null when operation.Failure is null => operation with { State = OperationState.Succeeded },
            null => operation with { State = OperationState.RolledBack },
        };

    /// <summary>Returns the record with the new state of the operation, and with its lasting effects.</summary>
    internal static OperationRecord Apply(OperationRecord record, ClusterOperation operation)
    {
        var scheduled = record.Scheduled.Prepend(operation.Schedule).OfType<ScheduledRun>();
        record = record with { Last = operation, Scheduled = [.. scheduled.DistinctBy(run => run.Entry)] };
        return operation switch
        {
            { IsCutover: true } => ApplyCutover(record, operation),
            { State: OperationState.Succeeded, Request.Kind: OperationKind.DiscardOld } => record with
            {
                OldDataOn = null,
            },
            { Current: { Action: StepAction.LeaveService, Member: var member } } => record with
            {
                Drained = [.. record.Drained.Union([member])],
            },
            {
                State: OperationState.Succeeded,
                Request: { Kind: OperationKind.Undrain or OperationKind.Forget, Member: { } member }
            } => record with
            {
                Drained = [.. record.Drained.Except([member])],
            },
            { State: OperationState.Succeeded, Request.Kind: OperationKind.Verify } => record with
            {
                VerifiedAt = operation.StartedAt,
                VerifyError = null,
            },
            { Failure.Error: { } error, Request.Kind: OperationKind.Verify } => record with { VerifyError = error },
            { State: OperationState.Succeeded or OperationState.Failed, Request.Kind: OperationKind.Backup } =>
                record with
                {
                    BackupError = operation.Failure?.Error,
                },
            _ => record,
        };
    }

    private static ClusterOperation Fail(ClusterOperation operation, StepOutcome outcome)
    {
        var canRollBack =
            operation
            is { IsCutover: true, IsCommitted: false }
                or { Request.Kind: OperationKind.Upgrade, Current.Action: StepAction.StartPrimary };
        var error = operation.Current is { } step ? $"on {step.Member}, {outcome.Error}" : outcome.Error;
        var warning = outcome with { Error = null, Warning = error };
        return operation switch
        {
            // The cluster cannot run until this step has succeeded.
            { Current.Action: StepAction.RestoreKeys, Failure: { } cause } => operation with
            {
                Current = null,
                Failure = cause with { Warning = error },
            },

            // The target may be reachable although the primary is broken, and the new data is usable without a backup.
            { Request.Kind: OperationKind.Restore, Current.Action: StepAction.ArchiveWal }
            or { IsCutover: true, Current.Action: StepAction.Backup } => FinishStep(operation, warning),
            _ when !canRollBack => operation with { State = OperationState.Failed, Failure = outcome },
            { Failure: null } => operation with { Current = null, Failure = outcome with { Error = error } },

            // The other members still have the old data.
            _ => FinishStep(operation, warning),
        };
    }

    private static OperationRecord ApplyCutover(OperationRecord record, ClusterOperation operation)
    {
        var (member, isRollingBack) = (operation.Request.Member ?? "", operation.Failure is not null);
        var stopped = operation.GetOutcome(StepAction.StopCluster);
        var hasBegun = stopped is not null || operation.Current?.Action == StepAction.StopCluster;
        var isHeld = hasBegun && operation.IsRunning && (isRollingBack || !operation.IsCommitted);
        var keys = (operation.IsCommitted ? operation.GetOutcome(StepAction.Commit) : stopped)?.Keys;

        // The rollback of a commit must also hold the member that has joined the new generation.
        var number = operation.Generation + (operation.HasFinished(StepAction.Commit) ? 1 : 0);
        var keepsOldData = operation is { Request.Kind: OperationKind.Restore, IsCommitted: true };
        return record with
        {
            VerifiedAt = operation is { Request.Kind: OperationKind.Upgrade, IsCommitted: true }
                ? null
                : record.VerifiedAt,
            Hold = isHeld ? new(number, member, StopsServers: stopped is not null) : null,
            Generation = keys is null ? record.Generation : keys.Generation,
            OldDataOn = keepsOldData ? [.. (record.OldDataOn ?? []).Union([member])] : record.OldDataOn,
        };
    }
}

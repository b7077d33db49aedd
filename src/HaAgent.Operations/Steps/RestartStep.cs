using HaAgent.Core.State.Requests;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Operations.Execution;
using HaAgent.Runtime.Status;
using static HaAgent.Model.Operations.StepFailedException;

namespace HaAgent.Operations.Steps;

/// <summary>Applies the pending changes of one member, by a request to its HA loop.</summary>
internal abstract class RestartStep : StepType
{
    public override NeededMembers Needs => NeededMembers.All;

    /// <summary>Whether the step is for the leader. A member that has changed its role is given another step.</summary>
    protected abstract bool IsForLeader { get; }

    /// <summary>Returns what the running server needs a restart for, and its WAL position.</summary>
    public static async Task<StepOutcome> FindPendingAsync(StepContext step)
    {
        var status = await step.WaitAsync("PostgreSQL does not run with the current settings", IsConfigured);
        var names = status.PendingRestart.ToLookup(change => change.LimitIncrease < 0, change => change.Name);
        var others = names[false].Concat(await step.Tools.Restarts.FindExternalChangesAsync(step.Cancellation));
        var position = (await step.Member.ProbeAsync(step.Cancellation))?.Position ?? Lsn.Unknown;
        return new(Pending: new([.. names[true]], [.. others.Except(names[true])]), Lsn: position.Value);
    }

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        await step.Member.WaitForSettingsAsync(step.Cancellation);
        var leader = step.Member.Leader;
        if (step.Member.IsLeader != IsForLeader)
        {
            return null;
        }

        // A replica learns of a lowered limit from the WAL.
        await step.CatchUpAsync();
        var before = await FindPendingAsync(step);

        // Nothing is left to apply, as when the step is repeated after its restart.
        if (before.Pending is null || !before.Pending.CanApply(leader: null))
        {
            return before;
        }

        // A setting that has changed since the checks could keep the leader from starting.
        var pendingOnLeader = step.Operation.GetOutcome(leader.Value)?.Pending;
        Require(
            !IsForLeader || !before.Pending.Others.Except(pendingOnLeader?.Others ?? []).Any(),
            "the settings were changed again, and no replica has tried them"
        );

        // If the server does not start with the new values, the agent starts it with these.
        await step.Tools.Restarts.SaveFallbackAsync(step.Cancellation);
        if (!IsForLeader)
        {
            await step.Member.DrainReadsAsync(step.Operation.Request.DrainSeconds, step.Cancellation);
        }

        if (!await step.RequestAsync(CreateRequest(step.Operation.Request, leader), leader))
        {
            return null;
        }

        return await CheckAppliedAsync(step, before.Pending, IsForLeader ? null : pendingOnLeader);
    }

    protected abstract OperatorRequest CreateRequest(OperationRequest rollout, NodeName leader);

    private async Task<StepOutcome> CheckAppliedAsync(
        StepContext step,
        PendingChanges changes,
        PendingChanges? pendingOnLeader
    )
    {
        await step.CatchUpAsync();
        var after = await FindPendingAsync(step);

        // The server is running, but the rollout must stop before the same settings reach the other members.
        if (step.Tools.Restarts.FallbackCause is { } error)
        {
            var cause = FailureCause.Find(error) is { } known ? $" ({known})" : "";
            throw new StepFailedException(
                $"PostgreSQL did not start with the new {changes}{cause}, and runs with its previous settings",
                FailureCause.Quote(error)
            );
        }

        if (after.Pending is null || !after.Pending.CanApply(pendingOnLeader))
        {
            return after;
        }

        // A delayed replica keeps its pending restart until it has replayed the change of the limit.
        var awaitsReplay = !IsForLeader && step.Member.MayBeDelayed && after.Pending.Others is [];
        Require(awaitsReplay, $"the restart has not applied {after.Pending}");
        return after with { Pending = PendingChanges.None };
    }

    /// <summary>
    /// Returns whether the running server has been given the current settings. Until then, its list of pending changes
    /// is incomplete.
    /// </summary>
    private static bool IsConfigured(NodeStatus status)
    {
        if (status.State != PostgresState.Running || status.HasProcedure)
        {
            return false;
        }

        if (status.View?.State.Server.AppliedConfiguration is not { } applied || applied.WasWithoutSql)
        {
            return false;
        }

        return status.Postgres.Process is ServerProcess.Running server
            && applied.Pid == server.Pid
            && applied.SettingsVersion == status.Settings.ConfigGeneration;
    }
}

using HaAgent.Core.Node;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Runtime.Operations;

/// <summary>Executes the steps that maintain a member. It changes the server only through the HA loop.</summary>
public sealed class MemberSteps(LocalMember member, IServerRestarts restarts)
{
    /// <returns>Null if the step was planned for another role than this member has now.</returns>
    /// <exception cref="StepFailedException">The step has failed.</exception>
    public async Task<StepOutcome?> ExecuteAsync(ClusterOperation operation, CancellationToken cancellationToken)
    {
        await member.WaitForSettingsAsync(cancellationToken);
        switch (operation.Current?.Action)
        {
            case StepAction.CheckRestart:
                return await InspectAsync(cancellationToken);
            case StepAction.RestartReplica when !member.IsLeader:
            case StepAction.RestartLeader when member.IsLeader:
            case StepAction.Switchover when member.IsLeader && operation.Request.Kind == OperationKind.Rollout:
                return await ApplyChangesAsync(operation, cancellationToken);
            case StepAction.Switchover when member.IsLeader:
                return await member.RequestAsync(CreateRequest(operation), member.Leader, cancellationToken)
                    ? new()
                    : null;
            case StepAction.LeaveService when !member.IsLeader:
                await member.WaitAsync(
                    "the leader keeps this member as a synchronous standby",
                    status => member.IsLeader || status.Cluster?.Sync.Lists(status.Name) == false,
                    cancellationToken
                );
                await member.DrainReadsAsync(operation.Request.DrainSeconds, cancellationToken);
                return new();
            case StepAction.CatchUp:
                await member.CatchUpAsync(operation, cancellationToken);
                return new();
            case StepAction.ReleaseSlot:
                await member.WaitAsync(
                    "the leader still retains the removed member's replication slot",
                    status => status.Cluster?.Status.RetainSlots.Contains(operation.GetSlotToRelease()) == false,
                    cancellationToken
                );
                return new();
            default:
                return null;
        }
    }

    /// <summary>Adds the tags that take a member out of service. Patroni members understand them too.</summary>
    /// <remarks>After an upgrade, synchronous commits also wait for the first replica, which takes seconds.</remarks>
    internal static HaSettings AdjustSettings(HaSettings settings, ClusterState? cluster, NodeName self) =>
        cluster?.Operations switch
        {
            { } record when record.IsDrained(self) => settings with
            {
                Tags = settings.Tags.WithNoLoadBalance().WithNoSync().WithNoFailover(),
            },
            { } record when record.IsRestartingReplica(self) => settings with
            {
                Tags = settings.Tags.WithNoLoadBalance(),
            },
            { } record when record.AwaitsLinkedReplica() && HasSyncCandidate(cluster) => settings with
            {
                Sync = settings.Sync with { IsStrict = true },
            },
            _ => settings,
        };

    private static bool HasSyncCandidate(ClusterState cluster) =>
        cluster.Members.Any(other => other.Name != cluster.LeaderName && other.Tags.AllowsSync);

    private async Task<StepOutcome?> ApplyChangesAsync(ClusterOperation operation, CancellationToken cancellationToken)
    {
        var (leader, wasLeader) = (member.Leader, member.IsLeader);
        var pendingOnLeader = wasLeader ? null : operation.GetOutcome(leader.Value)?.Pending;

        // A replica learns of a lowered limit from the WAL.
        await member.CatchUpAsync(operation, cancellationToken);
        var before = await InspectAsync(cancellationToken);
        if (before.Pending?.CanApply(leader: null) != true)
        {
            return before;
        }

        if (wasLeader && before.Pending.Others.Except(operation.GetOutcome(leader.Value)?.Pending?.Others ?? []).Any())
        {
            throw new StepFailedException("the settings were changed again, and no replica has tried them");
        }

        await restarts.SaveFallbackAsync(cancellationToken);
        if (!wasLeader)
        {
            await member.DrainReadsAsync(operation.Request.DrainSeconds, cancellationToken);
        }

        if (!await member.RequestAsync(CreateRequest(operation), leader, cancellationToken))
        {
            return null;
        }

        await member.CatchUpAsync(operation, cancellationToken);
        var after = await InspectAsync(cancellationToken);
        if (restarts.FallbackCause is { } error)
        {
            var cause = FailureCause.Find(error) is { } known ? $" ({known})" : "";
            throw new StepFailedException(
                $"PostgreSQL did not start with the new {before.Pending}{cause}, and runs with its previous settings",
                FailureCause.Quote(error)
            );
        }

        // A delayed replica keeps its pending restart until it has replayed the change of the limit.
        if (
            !wasLeader
            && member.MayBeDelayed
            && after.Pending is { Others: [] } pending
            && pending.CanApply(pendingOnLeader)
        )
        {
            return after with { Pending = PendingChanges.None };
        }

        return after.Pending?.CanApply(pendingOnLeader) == true
            ? throw new StepFailedException($"the restart has not applied {after.Pending}")
            : after;
    }

    private OperatorRequest CreateRequest(ClusterOperation operation)
    {
        OperatorRequest request = operation.Current?.Action switch
        {
            StepAction.Switchover => new OperatorRequest.Switchover(member.Status.Name, NodeName.None),

            // The filter protects a replica that has just been promoted.
            StepAction.RestartReplica => new OperatorRequest.Restart(
                new() { Role = PostgresRole.Replica },
                Timeout: null
            ),
            _ => new OperatorRequest.Restart(Filter: default, Timeout: null),
        };
        return request with { Origin = operation.Origin ?? RequestOrigin.Unknown };
    }

    private async Task<StepOutcome> InspectAsync(CancellationToken cancellationToken)
    {
        var status = await member.WaitAsync(
            "PostgreSQL does not run with the current settings",
            IsConfigured,
            cancellationToken
        );
        var names = status.PendingRestart.ToLookup(change => change.LimitIncrease < 0, change => change.Name);
        var others = names[false].Concat(await restarts.FindExternalChangesAsync(cancellationToken));
        var position = (await member.ProbeAsync(cancellationToken))?.Position ?? Lsn.Unknown;
        return new(Pending: new([.. names[true]], [.. others.Except(names[true])]), Lsn: position.Value);
    }

    private static bool IsConfigured(NodeStatus status) =>
        status is { State: PostgresState.Running, HasProcedure: false, Postgres.Process: ServerProcess.Running server }
        && status.View?.State.Server.AppliedConfiguration is { WasWithoutSql: false } applied
        && (applied.Pid, applied.SettingsVersion) == (server.Pid, status.Settings.ConfigGeneration);
}

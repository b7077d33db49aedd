using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Requests;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Status;

namespace HaAgent.Runtime.Operations;

/// <summary>Executes the current step of a restore or a major upgrade. See docs/adr/0069-cutover.md.</summary>
/// <remarks>It changes the data directory only while the HA loop is held, and leaves every start to the loop.</remarks>
public sealed class CutoverSteps(
    ClusterOperation operation,
    LocalMember member,
    ICutoverData data,
    IDcs dcs,
    IPeers peers,
    TimeProvider clock
)
{
    private const int ReinitAttempts = 10;
    private const int MaxAbandonedTimelines = 10;
    private static readonly TimeSpan FirstStandbyTimeout = TimeSpan.FromSeconds(30);

    private readonly GenerationKeyWriter _keys = new(dcs, clock);

    private bool IsUpgrade => operation.Request.Kind == OperationKind.Upgrade;

    private StepOutcome? Stopped => operation.GetOutcome(StepAction.StopCluster);

    private StepOutcome? Converted =>
        operation.GetOutcome(IsUpgrade ? StepAction.RunPgUpgrade : StepAction.EndRecovery);

    private ClusterState Cluster => member.Status.LastCluster ?? ClusterState.Empty;

    /// <returns>Null if the step must be planned again.</returns>
    /// <exception cref="StepFailedException">The step has failed.</exception>
    public async Task<StepOutcome?> ExecuteAsync(CancellationToken cancellationToken)
    {
        if (operation.Current is not { } step)
        {
            return null;
        }

        // The HA loop may not have seen the hold or the generation yet.
        await member.WaitAsync(
            "the agent cannot read the DCS",
            status => step.IsCheck || status.LastCluster?.Operations.Last?.Current == step,
            cancellationToken
        );
        switch (step.Action)
        {
            case StepAction.StopCluster:
                return await StopPrimaryAsync(cancellationToken);
            case StepAction.EndRecovery or StepAction.RunPgUpgrade:
                return await ConvertAsync(cancellationToken);
            case StepAction.Commit:
                await WaitForOtherMembersAsync(cancellationToken);
                return await _keys.WriteAsync(operation, Converted?.Keys, cancellationToken);
            case StepAction.RestoreKeys:
                return await _keys.WriteAsync(operation, Stopped?.Keys, cancellationToken);
            case StepAction.StartPrimary:
                return await StartPrimaryAsync(cancellationToken);
            case StepAction.LinkReplica:
                return await LinkAsync(cancellationToken);
            case StepAction.Revert:
                return await RevertAsync(cancellationToken);
            case StepAction.Rebuild when !await RebuildAsync(cancellationToken):
                return null;
            case StepAction.PrepareUpgrade:
                await member.CatchUpAsync(operation, cancellationToken);
                break;
        }

        return await data.ExecuteAsync(step.Action, Cluster, cancellationToken);
    }

    private static bool IsStopped(NodeStatus status) => status.View?.IsStoppedAndIdle() == true;

    private static bool IsAtCheckpoint(DataDirectory directory, ControlState state, StepOutcome? expected) =>
        directory is DataDirectory.Initialized control
        && (control.SystemIdentifier, control.State, control.Checkpoint.Lsn.Value)
            == (expected?.Keys?.Initialize, state, expected?.Lsn);

    private bool HasJoined(NodeStatus status) => status.View?.State.Data.Record.Generation >= operation.Generation;

    private async Task<StepOutcome?> StopPrimaryAsync(CancellationToken cancellationToken)
    {
        await member.WaitAsync(
            "PostgreSQL is busy",
            status => !member.IsLeader || status.View?.Job is null,
            cancellationToken
        );
        if (!member.IsLeader && (IsUpgrade || !member.Leader.IsNone))
        {
            return null;
        }

        // A restart takes the checkpoint and pauses the poolers. The hold prevents the start.
        var restart = new OperatorRequest.Restart(Filter: default, Timeout: null)
        {
            Origin = operation.Origin ?? RequestOrigin.Unknown,
        };
        if (
            member.IsLeader
            && member.Status.Postgres.IsRunning
            && !await member.RequestAsync(restart, member.Leader, cancellationToken)
        )
        {
            return null;
        }

        var checkpoint = await member.ReadDirectoryAsync(cancellationToken)
            is DataDirectory.Initialized { State: ControlState.ShutDown } directory
            ? directory.Checkpoint.Lsn
            : Lsn.Unknown;
        await WaitForReplayAsync(checkpoint, cancellationToken);
        return new(Lsn: checkpoint.Value) { Keys = GenerationKeyWriter.Read(Cluster) };
    }

    /// <summary>
    /// Gives the replicas a few seconds to replay the shutdown checkpoint. One that does not is copied.
    /// </summary>
    private async Task WaitForReplayAsync(Lsn checkpoint, CancellationToken cancellationToken)
    {
        const ulong RecordHeaderBytes = 24;
        ImmutableArray<PeerAddress> replicas =
        [
            .. from other in Cluster.Members
            where other is { IsRunning: true, ApiUrl: not null } && other.Name != member.Status.Name
            select new PeerAddress(other.Name, other.ApiUrl!),
        ];
        await ReplayCheck.FindLaggingAsync(
            new(checkpoint.Value + RecordHeaderBytes),
            () => peers.PollAsync(replicas, Candidates.PollTimeout, cancellationToken),
            clock,
            cancellationToken
        );
    }

    private async Task<StepOutcome> ConvertAsync(CancellationToken cancellationToken)
    {
        var directory = await WaitUntilHeldAsync(cancellationToken);
        if (!IsUpgrade)
        {
            // A promotion that was in progress may still take a timeline.
            await WaitForOtherMembersAsync(cancellationToken);
        }
        else if (!member.IsLeader || !IsAtCheckpoint(directory, ControlState.ShutDown, Stopped))
        {
            throw new StepFailedException("the shutdown of the primary or pg_upgrade was interrupted");
        }

        var (identifier, checkpoint) = await data.ConvertAsync(
            new(Cluster.HighestTimeline.Value + 1),
            cancellationToken
        );
        var earlier = Cluster.Operations.Generation?.Abandoned ?? [];
        var abandoned = new AbandonedTimeline(Cluster.LastPrimaryTimeline.Value, clock.GetUtcNow());
        var generation = new ClusterGeneration(
            operation.Generation,
            member.Status.Name.Value,
            identifier,
            checkpoint.Timeline.Value
        )
        {
            Abandoned = IsUpgrade ? null : [.. earlier.TakeLast(MaxAbandonedTimelines - 1), abandoned],
        };
        return new(Lsn: checkpoint.Lsn.Value)
        {
            Keys = GenerationKeyWriter.Create(generation, Cluster.Sync.IsActive),
            Note = IsUpgrade
                ? null
                : $"The discarded commits are on timeline {abandoned.Timeline}. Only those that were archived can be restored again.",
        };
    }

    private async Task<StepOutcome> StartPrimaryAsync(CancellationToken cancellationToken)
    {
        if (!HasJoined(member.Status))
        {
            await WaitUntilHeldAsync(cancellationToken);
            await data.InstallAsync();
            await member.ReadDirectoryAsync(cancellationToken);
        }

        const string Failure = "PostgreSQL does not start on the new data";
        var last = await member.WaitAsync(
            Failure,
            status => HasJoined(status) && (IsServing(status) || FindStartError(status) is not null),
            cancellationToken
        );
        return IsServing(last)
            ? new()
            : throw new StepFailedException(Failure, FailureCause.Quote(FindStartError(last) ?? ""));

        // A restored DCS can bring this step back after another member has taken over the new data.
        static bool IsServing(NodeStatus status) =>
            status is { State: PostgresState.Running, Postgres.InRecovery: false }
            || (status.Cluster?.LeaderMember is { IsRunning: true } leader && leader.Name != status.Name);

        static string? FindStartError(NodeStatus status) =>
            status.Findings.FirstOrDefault(finding => finding.Kind == FindingCatalog.StartFailed) is { } failed
                ? failed.Detail ?? failed.Cause
                : null;
    }

    private async Task<StepOutcome> LinkAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (!HasJoined(member.Status))
            {
                await WaitUntilHeldAsync(cancellationToken);
                await data.RevertAsync(); // An earlier attempt may have been interrupted.

                // The user data equals that of the old primary only if the same WAL has been replayed and flushed.
                if (
                    !IsAtCheckpoint(
                        await member.ReadDirectoryAsync(cancellationToken),
                        ControlState.ShutDownInRecovery,
                        Stopped
                    )
                )
                {
                    throw new StepFailedException("it has not stopped at the last checkpoint of the old primary");
                }

                var primary = member.Status.View?.GetLeaderUpstream()
                    ?? throw new StepFailedException("there is no leader");
                await data.LinkAsync(primary, cancellationToken);
                await member.ReadDirectoryAsync(cancellationToken);
            }

            // Synchronous commits wait for this step. A replica that streams before its rebuild is still not copied.
            var blocksCommits = Cluster.Sync.IsActive && Cluster.Operations.AwaitsLinkedReplica();
            var timeout = blocksCommits ? FirstStandbyTimeout : LocalMember.Timeout;
            await member.CatchUpAsync(operation, timeout, cancellationToken);
            return new();
        }
        catch (StepFailedException e)
        {
            return e.ToWarning($"{member.Status.Name} must be copied");
        }
    }

    /// <returns>False if the leader has changed.</returns>
    private async Task<bool> RebuildAsync(CancellationToken cancellationToken)
    {
        var link = new OperationStep(StepAction.LinkReplica, member.Status.Name.Value);
        var wasLinked = operation.GetOutcome(link) is { Warning: null };
        var hasNewData =
            HasJoined(member.Status)
            && (wasLinked || member.IsLeader || await member.ProbeAsync(cancellationToken) is { IsStreaming: true });
        var request = new OperatorRequest.Reinitialize(Force: true, FromLeader: true)
        {
            Origin = operation.Origin ?? RequestOrigin.Unknown,
        };

        // The HA loop drops the request if the leader turns out not to be primary, as after a DCS outage.
        for (var attempt = 0; !hasNewData && attempt < ReinitAttempts; attempt++)
        {
            await Task.Delay(TimeSpan.FromSeconds(attempt), clock, cancellationToken);
            if (!await member.RequestAsync(request, member.Leader, cancellationToken))
            {
                return false;
            }

            do
            {
                await Task.Delay(LocalMember.PollInterval, clock, cancellationToken);
                hasNewData = HasJoined(member.Status);
            } while (!hasNewData && member.Status.View?.State.Procedure is { ReplacesData: true });
        }

        await member.CatchUpAsync(operation, cancellationToken);
        return true;
    }

    private async Task<StepOutcome> RevertAsync(CancellationToken cancellationToken)
    {
        if (Stopped is not null)
        {
            // A start changes the state in the control file, and a shutdown changes the checkpoint.
            var directory = await WaitUntilHeldAsync(cancellationToken);
            var isInstalled =
                IsUpgrade
                && directory is DataDirectory.Initialized control
                && control.SystemIdentifier != Stopped.Keys?.Initialize;
            if (isInstalled && !IsAtCheckpoint(directory, ControlState.ShutDown, Converted))
            {
                throw new StepFailedException(
                    "the new version has already run, so there is no way back; see haagentctl doctor"
                );
            }
        }

        await data.RevertAsync();
        await member.ReadDirectoryAsync(cancellationToken);
        return new();
    }

    private async Task<DataDirectory> WaitUntilHeldAsync(CancellationToken cancellationToken)
    {
        await member.WaitAsync(
            "PostgreSQL does not stop",
            status => IsStopped(status) && status.View?.GetHold() is { StopsServers: true },
            cancellationToken
        );
        return await member.ReadDirectoryAsync(cancellationToken);
    }

    /// <summary>The new primary would compare its position with those that running servers report.</summary>
    private async Task WaitForOtherMembersAsync(CancellationToken cancellationToken) =>
        await member.WaitAsync(
            "another member does not stop",
            status =>
                status.Cluster is { } cluster
                && (cluster.IsUnlocked || member.IsLeader)
                && !cluster.Members.Any(other => other.IsRunning || other.Position.IsKnown),
            cancellationToken
        );
}

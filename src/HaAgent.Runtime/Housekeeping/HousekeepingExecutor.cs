using System.Diagnostics;
using HaAgent.Core.Node;
using HaAgent.Core.State.Failsafe;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Executes a single housekeeping task, and reports its result as an event.</summary>
internal sealed class HousekeepingExecutor(
    IDcs dcs,
    IPostgresServer postgres,
    IPeers peers,
    CallbackDispatcher callbacks,
    HousekeepingBackoff backoff,
    LoopServices loop
)
{
    private static readonly TimeSpan CheckpointTimeout = TimeSpan.FromMinutes(30);

    /// <summary>The backoff after a failure that may be permanent, such as a missing DCS permission.</summary>
    private static readonly TimeSpan LongRetryDelay = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How often to check whether paused WAL replay can be resumed. The interval is long because an operator may keep
    /// replay paused for days.
    /// </summary>
    private static readonly TimeSpan PausedReplayCheckInterval = TimeSpan.FromSeconds(30);

    /// <summary>How often a standby leader checks whether its source has changed <c>synchronous_mode</c>.</summary>
    private static readonly TimeSpan SourceCheckInterval = TimeSpan.FromSeconds(15);

    private readonly HistoryPublisher _history = new(dcs, postgres);

    public async Task ExecuteAsync(NodeView view, HousekeepingTask task, CancellationToken cancellationToken)
    {
        var deadline = Instant.Now(loop.Clock) + view.Settings.RetryTimeout;
        switch (task)
        {
            case HousekeepingTask.WriteMember member:
                await WriteMemberAsync(view, member, deadline, cancellationToken);
                break;
            case HousekeepingTask.RenewSession:
                await RenewSessionAsync(view, task, deadline, cancellationToken);
                break;
            case HousekeepingTask.WriteStatus status:
                await WriteStatusAsync(view, status, deadline, cancellationToken);
                break;
            case HousekeepingTask.WriteFailsafe failsafe:
                await WriteFailsafeAsync(failsafe, deadline, cancellationToken);
                break;
            case HousekeepingTask.WriteHistory history:
                await WriteHistoryAsync(view, history, deadline, cancellationToken);
                break;
            case HousekeepingTask.RepairRecord repair:
                await RepairRecordAsync(repair, deadline, cancellationToken);
                break;
            case HousekeepingTask.DeleteVoluntaryFailover delete:
                await DeleteVoluntaryFailoverAsync(delete, deadline, cancellationToken);
                break;
            case HousekeepingTask.ApplyConfiguration apply:
                await ApplyConfigurationAsync(view, apply, cancellationToken);
                break;
            case HousekeepingTask.ReadWalPosition:
                await ReadWalPositionAsync(task, deadline, cancellationToken);
                break;
            case HousekeepingTask.ChangeSlots slots:
                await ChangeSlotsAsync(view, slots, cancellationToken);
                break;
            case HousekeepingTask.Checkpoint:
                // A checkpoint can take minutes, so it runs outside the round.
                loop.Node.Apply(new CheckpointStarted());
                loop.Background.Track(CheckpointAsync(task));
                break;
            case HousekeepingTask.ResumeReplay resume:
                await ResumeReplayAsync(resume, cancellationToken);
                break;
            case HousekeepingTask.WakeRecovery:
                loop.Node.Apply(new RecoveryWoken());
                await postgres.WakeRecoveryAsync(cancellationToken);
                break;
            case HousekeepingTask.RestoreHistory restore:
                StartHistoryRestore(restore);
                break;
            case HousekeepingTask.RefreshNameAtSource refresh:
                StartPoll(task, SourceCheckInterval, () => RefreshNameAtSourceAsync(refresh.Source));
                break;
            case HousekeepingTask.WarmUp warmUp:
                peers.WarmUp(warmUp.Peers);
                loop.Node.Apply(new ConnectionsOpened(warmUp.RequestVersion));
                break;
            default:
                throw new UnreachableException();
        }
    }

    private async Task ReadWalPositionAsync(
        HousekeepingTask task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var previous = postgres.Latest.Sql;
        await postgres.ProbeAsync(deadline, cancellationToken);
        if (ReferenceEquals(postgres.Latest.Sql, previous))
        {
            backoff.RetryAfter(task, HousekeepingBackoff.RetryDelay);
        }
    }

    private async Task WriteStatusAsync(
        NodeView view,
        HousekeepingTask.WriteStatus task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        backoff.HandleResult(
            task,
            await dcs.WriteAsync(DcsRecord.Status, task.Json, expected: null, deadline, cancellationToken)
        );
        loop.Node.Apply(new StatusWriteAttempted(view.At));
    }

    private async Task WriteMemberAsync(
        NodeView view,
        HousekeepingTask.WriteMember task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var outcome = await dcs.WriteMemberAsync(task.Json, deadline, cancellationToken);
        backoff.HandleResult(task, outcome);
        loop.Node.Apply(
            new MemberRecordWritten(
                task.Json,
                outcome == WriteOutcome.Written,
                view.State.Leadership.DcsTiming,
                view.At
            )
        );
    }

    private async Task RepairRecordAsync(
        HousekeepingTask.RepairRecord task,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        backoff.HandleResult(
            task,
            await dcs.WriteAsync(task.Record, task.Json, task.ExpectedVersion, deadline, cancellationToken)
        );

    private async Task RenewSessionAsync(
        NodeView view,
        HousekeepingTask task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var sentAt = Instant.Now(loop.Clock);
        var outcome = await dcs.RenewSessionAsync(deadline, cancellationToken);
        backoff.HandleResult(task, outcome);
        loop.Node.Apply(new SessionRenewalAttempted(view.At, sentAt, IsRenewed: outcome == WriteOutcome.Written));
    }

    private async Task WriteFailsafeAsync(
        HousekeepingTask.WriteFailsafe task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        loop.Node.Apply(new FailsafeListWriteStarted());
        var outcome = await dcs.WriteIfLeaderAsync(
            DcsRecord.Failsafe,
            task.Json,
            task.ExpectedVersion,
            deadline,
            cancellationToken
        );
        backoff.HandleResult(task, outcome);
        loop.Node.Apply(new FailsafeListWriteEnded(outcome == WriteOutcome.Written ? task.Members : null));
    }

    private async Task DeleteVoluntaryFailoverAsync(
        HousekeepingTask.DeleteVoluntaryFailover task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        // The task stays due until the snapshot shows the deletion.
        backoff.Postpone(task, Instant.Now(loop.Clock) + LongRetryDelay);
        backoff.HandleResult(
            task,
            await dcs.WriteIfLeaderAsync(
                DcsRecord.VoluntaryFailover,
                value: null,
                task.ExpectedVersion,
                deadline,
                cancellationToken
            )
        );
    }

    private async Task WriteHistoryAsync(
        NodeView view,
        HousekeepingTask.WriteHistory task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var (historyOutcome, timelinesOutcome) = await _history.WriteAsync(view, task, deadline, cancellationToken);
        backoff.HandleResult(task, historyOutcome);
        if (timelinesOutcome != WriteOutcome.Written)
        {
            var detail = $"could not record the used timeline IDs: {timelinesOutcome.Describe()}";
            backoff.HandleFailure(task, detail, LongRetryDelay);
        }
    }

    private async Task ApplyConfigurationAsync(
        NodeView view,
        HousekeepingTask.ApplyConfiguration task,
        CancellationToken cancellationToken
    )
    {
        var previous = loop.Node.State.Server.AppliedConfiguration;
        loop.Node.Apply(new ConfigurationApplyStarted());
        var result = await postgres.ApplyAsync(task.Plan, cancellationToken);
        backoff.HandleResult(
            task,
            new StepResult(result.Succeeded, result.Detail, Duration: default) { IsInterrupted = result.IsInterrupted }
        );
        loop.Node.Apply(
            new ConfigurationApplied(task.Applied, result, view.Settings.ReloadCount, Instant.Now(loop.Clock))
        );
        if (result.Reloaded)
        {
            callbacks.OnReloaded(previous, task.Applied);
        }
    }

    private async Task ChangeSlotsAsync(
        NodeView view,
        HousekeepingTask.ChangeSlots task,
        CancellationToken cancellationToken
    )
    {
        var result = await postgres.ChangeSlotsAsync(task.Changes, cancellationToken);
        backoff.HandleResult(task, result);
        if (result.Succeeded)
        {
            loop.Node.Apply(new SlotsDropped([.. task.Changes.OfType<SlotChange.Drop>().Select(drop => drop.Name)]));
        }

        loop.Node.Apply(new SlotChangeAttempted(view.At));
        postgres.RequestProbe();
    }

    private async Task ResumeReplayAsync(HousekeepingTask.ResumeReplay task, CancellationToken cancellationToken)
    {
        backoff.Postpone(
            task,
            Instant.Now(loop.Clock) + (task.IsPaused ? PausedReplayCheckInterval : HousekeepingBackoff.RetryDelay)
        );
        var result = task.IsPaused
            ? await postgres.ResumeReplayAsync(cancellationToken)
            : await postgres.TerminateReplayBlockersAsync(cancellationToken);
        backoff.HandleResult(task, result);
        postgres.RequestProbe();
    }

    private void StartHistoryRestore(HousekeepingTask.RestoreHistory task) =>
        StartPoll(task, HousekeepingBackoff.RetryDelay, () =>
            postgres.RestoreHistoryAsync(task.Timelines, CancellationToken.None)
        );

    /// <summary>Runs a task that waits for another host outside the round, and at most once per interval.</summary>
    private void StartPoll(HousekeepingTask task, TimeSpan interval, Func<Task> poll)
    {
        backoff.Postpone(task, Instant.Never);
        loop.Background.Track(PollAsync());

        async Task PollAsync()
        {
            await loop.Faults.RunAsync(task.Name, poll);
            backoff.Postpone(task, Instant.Now(loop.Clock) + interval);
        }
    }

    private async Task RefreshNameAtSourceAsync(Upstream source)
    {
        if (await postgres.RefreshNameAtSourceAsync(source, CancellationToken.None))
        {
            // This event marks the configuration files as stale, so they are written again.
            loop.Node.ApplyAndWake(new ConfigurationApplyStarted());
        }
    }

    private async Task CheckpointAsync(HousekeepingTask task)
    {
        var result = await loop.Faults.EvaluateAsync(
            task.Name,
            () => postgres.CheckpointAsync(CheckpointTimeout, CancellationToken.None),
            StepResult.InternalError
        );
        await loop.Faults.BackOffAsync(task.Name);
        backoff.HandleResult(task, result);
        loop.Node.ApplyAndWake(new CheckpointEnded(result.Succeeded));
    }
}

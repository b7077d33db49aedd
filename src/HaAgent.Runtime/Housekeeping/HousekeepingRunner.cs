using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.State.Failsafe;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Threading;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Runs the due housekeeping tasks in the background, so that they do not block the event loop. Tasks that are due at
/// the same time form a round and run in sequence. Only one round runs at a time.
/// </summary>
internal sealed class HousekeepingRunner(
    IDcs dcs,
    IPostgresServer postgres,
    IPeers peers,
    CallbackDispatcher callbacks,
    LoopServices loop
)
{
    private static readonly TimeSpan CheckpointTimeout = TimeSpan.FromMinutes(30);

    /// <summary>The backoff for a failed task, which would otherwise be due again immediately.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>The backoff after a failure that may be permanent, such as a missing DCS permission.</summary>
    private static readonly TimeSpan LongRetryDelay = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How often to check whether paused WAL replay can be resumed. The interval is long because an operator may keep
    /// replay paused for days.
    /// </summary>
    private static readonly TimeSpan PausedReplayCheckInterval = TimeSpan.FromSeconds(30);

    /// <summary>How often a standby leader checks whether its source has changed <c>synchronous_mode</c>.</summary>
    private static readonly TimeSpan SourceCheckInterval = TimeSpan.FromSeconds(15);

    /// <summary>How long a round waits for a task to end after the task has timed out.</summary>
    private static readonly TimeSpan CancellationGrace = TimeSpan.FromMilliseconds(100);

    private readonly HistoryPublisher _history = new(dcs, postgres);
    private readonly Dictionary<string, Instant> _notBefore = new(StringComparer.Ordinal);
    private readonly RepeatFilter _failures = new(loop.Clock, LogLevel.Warning, TimeSpan.FromMinutes(5));

    /// <summary>The names of the tasks that are running, including those that have outlasted their round.</summary>
    private readonly HashSet<string> _unfinished = new(StringComparer.Ordinal);
    private bool _isRunning;

    /// <summary>
    /// Starts a round unless one is already running. Tasks that are backing off are skipped, and remain due for a later
    /// round.
    /// </summary>
    /// <returns>False if a round is already running.</returns>
    public bool TryStart(NodeView view, ImmutableArray<HousekeepingTask> tasks)
    {
        if (_isRunning)
        {
            return false;
        }

        tasks = tasks.RemoveAll(task =>
            _unfinished.Contains(task.Name) || (_notBefore.TryGetValue(task.Name, out var at) && view.At < at)
        );
        if (!tasks.IsEmpty)
        {
            _isRunning = true;
            loop.Background.Track(RunAsync(view, tasks));
        }

        return true;
    }

    private async Task RunAsync(NodeView view, ImmutableArray<HousekeepingTask> tasks)
    {
        try
        {
            foreach (var task in tasks)
            {
                // A task that is blocked on a hung disk ignores its timeout. The round must continue without it.
                var ended = new WakeUp();
                loop.Background.Track(RunAndNotifyAsync(view, task, ended));
                await ended.SleepAsync(loop.Clock, Instant.Now(loop.Clock) + GetTaskWait(view) + CancellationGrace);
            }
        }
        finally
        {
            _isRunning = false;
        }

        loop.Node.Wake();
    }

    /// <summary>
    /// Returns the timeout of one task. The member's DCS session is renewed in the same round as the other tasks, so a
    /// task that hangs while waiting for PostgreSQL or the disk delays the renewal. The timeout is short enough that
    /// two tasks can time out before the session expires.
    /// </summary>
    internal static TimeSpan GetTaskTimeout(HaSettings settings) => (settings.Ttl - settings.LoopWait) / 2;

    /// <summary>
    /// Returns how long a round waits for one task. If the DCS grants less than <c>ttl</c>, the round continues before
    /// the task times out.
    /// </summary>
    private static TimeSpan GetTaskWait(NodeView view) =>
        view.LeaseExpiry < view.Settings.Ttl ? view.LeaseExpiry / 4 : GetTaskTimeout(view.Settings);

    private async Task RunAndNotifyAsync(NodeView view, HousekeepingTask task, WakeUp ended)
    {
        _unfinished.Add(task.Name);
        if (!await loop.Faults.RunAsync(task.Name, () => RunWithTimeoutAsync(view, task)))
        {
            RetryAfter(task, loop.Faults.GetBackoff(task.Name));
        }

        _unfinished.Remove(task.Name);
        ended.Set();
    }

    private async Task RunWithTimeoutAsync(NodeView view, HousekeepingTask task)
    {
        var timeout = GetTaskTimeout(view.Settings);
        using var timeoutSource = new CancellationTokenSource(timeout, loop.Clock);
        try
        {
            await RunTaskAsync(view, task, timeoutSource.Token);
        }
        catch (OperationCanceledException) when (timeoutSource.IsCancellationRequested)
        {
            HandleFailure(task, $"took longer than {timeout.TotalSeconds} s");
        }
    }

    private async Task RunTaskAsync(NodeView view, HousekeepingTask task, CancellationToken cancellationToken)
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
                HandleResult(task, await postgres.ChangeSlotsAsync(slots.Changes, cancellationToken));
                loop.Node.Apply(new SlotChangeAttempted(view.At));
                postgres.RequestProbe();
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
                StartPoll(task, RetryDelay, () => postgres.RestoreHistoryAsync(restore.Timelines, default));
                break;
            case HousekeepingTask.RefreshNameAtSource refresh:
                StartPoll(task, SourceCheckInterval, () => RefreshNameAtSourceAsync(refresh.Source));
                break;
            case HousekeepingTask.WarmUp warmUp:
                peers.WarmUp(warmUp.Peers);
                loop.Node.Apply(new ConnectionsOpened(warmUp.RequestVersion));
                break;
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
            RetryAfter(task, RetryDelay);
        }
    }

    private async Task WriteStatusAsync(
        NodeView view,
        HousekeepingTask.WriteStatus task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        HandleResult(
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
        HandleResult(task, outcome);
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
        HandleResult(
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
        HandleResult(task, outcome);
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
        HandleResult(task, outcome);
        loop.Node.Apply(new FailsafeListWriteEnded(outcome == WriteOutcome.Written ? task.Members : null));
    }

    private async Task DeleteVoluntaryFailoverAsync(
        HousekeepingTask.DeleteVoluntaryFailover task,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        // The task stays due until the snapshot shows the deletion.
        _notBefore[task.Name] = Instant.Now(loop.Clock) + LongRetryDelay;
        HandleResult(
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
        HandleResult(task, historyOutcome);
        if (timelinesOutcome != WriteOutcome.Written)
        {
            var detail = $"could not record the used timeline IDs: {timelinesOutcome.Describe()}";
            HandleFailure(task, detail, LongRetryDelay);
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
        HandleResult(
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

    private async Task ResumeReplayAsync(HousekeepingTask.ResumeReplay task, CancellationToken cancellationToken)
    {
        _notBefore[task.Name] = Instant.Now(loop.Clock) + (task.IsPaused ? PausedReplayCheckInterval : RetryDelay);
        var result = task.IsPaused
            ? await postgres.ResumeReplayAsync(cancellationToken)
            : await postgres.TerminateReplayBlockersAsync(cancellationToken);
        HandleResult(task, result);
        postgres.RequestProbe();
    }

    /// <summary>Runs a task that waits for another host outside the round, and at most once per interval.</summary>
    private void StartPoll(HousekeepingTask task, TimeSpan interval, Func<Task> poll)
    {
        _notBefore[task.Name] = Instant.Never;
        loop.Background.Track(PollAsync());

        async Task PollAsync()
        {
            await loop.Faults.RunAsync(task.Name, poll);
            _notBefore[task.Name] = Instant.Now(loop.Clock) + interval;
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
        HandleResult(task, result);
        loop.Node.ApplyAndWake(new CheckpointEnded(result.Succeeded));
    }

    private void HandleResult(HousekeepingTask task, WriteOutcome outcome)
    {
        if (outcome != WriteOutcome.Written)
        {
            HandleFailure(task, outcome.Describe());
        }
    }

    private void HandleResult(HousekeepingTask task, StepResult result)
    {
        if (result.IsInterrupted)
        {
            RetryAfter(task, RetryDelay);
        }
        else if (!result.Succeeded)
        {
            HandleFailure(task, result.Detail);
        }
    }

    private void HandleFailure(HousekeepingTask task, string detail) => HandleFailure(task, detail, RetryDelay);

    private void HandleFailure(HousekeepingTask task, string detail, TimeSpan delay)
    {
        HousekeepingLog.TaskFailed(loop.Logger, _failures.GetLevel(task.Name, detail), task.Name, detail);
        RetryAfter(task, delay);
    }

    private void RetryAfter(HousekeepingTask task, TimeSpan delay)
    {
        _notBefore[task.Name] = Instant.Now(loop.Clock) + delay;
        loop.Background.Track(WakeAfterAsync(delay));
    }

    private async Task WakeAfterAsync(TimeSpan delay)
    {
        await Task.Delay(delay, loop.Clock);
        loop.Node.Wake();
    }
}

using System.Diagnostics;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;

namespace HaAgent.Runtime.Sync;

/// <summary>
/// Changes <c>/sync</c> and <c>synchronous_standby_names</c> as <see cref="SyncPolicy"/> decides, one step at a time.
/// </summary>
/// <remarks>
/// The manager runs independently of the other housekeeping tasks. Commits may be waiting for a failed standby to be
/// replaced, and a task that hangs must not delay the replacement.
/// </remarks>
internal sealed class SyncReplicationManager(IDcs dcs, IServerReplication postgres, LoopServices loop)
{
    /// <summary>The backoff after a failed step.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan ResumeInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The timeout of the first attempt to remove a failed standby, and its growth with each retry.</summary>
    private static readonly TimeSpan UrgentTimeout = TimeSpan.FromMilliseconds(250);

    /// <summary>If this is too short, the DCS is slow, and further attempts get <c>retry_timeout</c>.</summary>
    private static readonly TimeSpan MaxUrgentTimeout = TimeSpan.FromSeconds(1);

    private const string Activity = "a change of the synchronous standbys";

    private readonly SyncWarnings _warnings = new(loop.Logger);
    private readonly RepeatFilter _errors = new();
    private WriteOutcome _lastWriteOutcome;
    private Instant _nextResumeAt;

    public void Start(NodeView view)
    {
        _warnings.Update(view);
        if (_warnings.Shortfall != view.State.Housekeeping.StandbyShortfall)
        {
            loop.Node.Apply(new StandbysCounted(_warnings.Shortfall));
        }

        ResumeStalledWalSenders(view);
        if (SyncPolicy.GetNextChange(view) is { } change)
        {
            _warnings.ExpectChange(view, change);
            loop.Node.Apply(SyncPolicy.CreateStartEvent(view, change));
            loop.Background.Track(RunStepAsync(view, change));
        }
    }

    private void ResumeStalledWalSenders(NodeView view)
    {
        if (view.At < _nextResumeAt)
        {
            return;
        }

        foreach (var sender in FrozenWalSenders.GetStalled(view))
        {
            _nextResumeAt = view.At + ResumeInterval;
            loop.Background.RunWithFaultBarrier("the check of a WAL sender", () =>
                postgres.ResumeWalSenderAsync(sender.Pid)
            );
        }
    }

    private async Task RunStepAsync(NodeView view, SyncPolicy.SyncChange change)
    {
        var isSyncKeyWritten = await loop.Faults.EvaluateAsync(
            Activity,
            () => ApplyAsync(view, change),
            fallback: false
        );
        await loop.Faults.BackOffAsync(Activity);

        // Report the end of the step before requesting the probe: the next step is planned only from a probe that began
        // after this step ended.
        loop.Node.ApplyAndWake(new SyncStepEnded(isSyncKeyWritten, Instant.Now(loop.Clock)));
        postgres.RequestProbe();
        if (isSyncKeyWritten || SyncPolicy.IsAwaitingFirstStandby(view))
        {
            // Commits may be waiting for the next step, but a probe that finds no change does not wake the loop.
            await loop.Faults.RunAsync("a probe of PostgreSQL", () =>
                postgres.ProbeAsync(Instant.Now(loop.Clock) + ProbeTimeout, CancellationToken.None)
            );
            loop.Node.Wake();
        }
    }

    /// <summary>Executes one step.</summary>
    /// <returns>True if <c>/sync</c> was written.</returns>
    private async Task<bool> ApplyAsync(NodeView view, SyncPolicy.SyncChange change)
    {
        var isSyncKeyWritten = false;
        switch (change)
        {
            case SyncPolicy.SyncChange.WriteSyncKey sync:
                isSyncKeyWritten = await WriteAsync(
                    view,
                    SyncRecord.Write(view.Self, sync.Quorum, sync.Standbys),
                    sync.ExpectedVersion,
                    isUrgent: RemovesFailedStandby(view, sync)
                );
                break;
            case SyncPolicy.SyncChange.ClearSyncKey clear:
                isSyncKeyWritten = await WriteAsync(view, value: null, clear.ExpectedVersion, isUrgent: false);
                break;
            case SyncPolicy.SyncChange.SetStandbyNames names:
                var result = await postgres.SetSyncStandbyNamesAsync(names.Value, CancellationToken.None);
                if (!result.IsInterrupted && _errors.IsNew(result.Succeeded ? null : result.Detail))
                {
                    SyncLog.StandbyNamesNotSet(loop.Logger, result.Detail);
                }

                if (!result.Succeeded)
                {
                    await Task.Delay(RetryDelay, loop.Clock);
                }

                break;
            default:
                throw new UnreachableException();
        }

        if (isSyncKeyWritten)
        {
            LogSyncKeyChange(view, change);
        }

        return isSyncKeyWritten;
    }

    /// <summary>Returns whether the change removes a standby that has stalled or disconnected.</summary>
    private static bool RemovesFailedStandby(NodeView view, SyncPolicy.SyncChange.WriteSyncKey change)
    {
        if (view.Sql() is not { } sql || view.Cluster?.Sync is not { } sync || sync.Leader != view.Self)
        {
            return false;
        }

        var disconnected = sync.Voters.Where(name => StandbyTrust.GetSenders(sql, name).IsEmpty);
        var failed = StalledStandbys.GetNames(view).Concat(disconnected);
        return failed.Except(change.Standbys, StringComparer.OrdinalIgnoreCase).Any();
    }

    private void LogSyncKeyChange(NodeView view, SyncPolicy.SyncChange change)
    {
        if (change is not SyncPolicy.SyncChange.WriteSyncKey sync)
        {
            SyncLog.Disabled(loop.Logger);
        }
        else if (view.Cluster is { Sync.IsActive: false })
        {
            SyncLog.Enabled(loop.Logger);
        }
        else if (view.Settings.Sync.Mode == SyncMode.Quorum)
        {
            SyncLog.QuorumAssigned(loop.Logger, view.Self, sync.Quorum, string.Join(',', sync.Standbys));
        }
        else
        {
            SyncLog.StatusAssigned(loop.Logger, string.Join(',', sync.Standbys));
        }
    }

    /// <summary>Writes <c>/sync</c>, or deletes it if <paramref name="value"/> is null.</summary>
    /// <param name="isUrgent">
    /// Whether commits wait for this write. The attempts are then short, because a DCS server may be lost too.
    /// </param>
    /// <returns>Whether the DCS confirmed the write.</returns>
    /// <remarks>
    /// A request with an unknown outcome may still reach the DCS, so no further step can be planned. The same request
    /// is therefore repeated until it has a definite outcome, after which any delayed duplicate fails its version
    /// check. The retries also stop if this node loses the leader lock, because the DCS then rejects the write.
    /// </remarks>
    private async Task<bool> WriteAsync(NodeView view, string? value, DcsVersion expected, bool isUrgent)
    {
        var mayStillArrive = false;
        var timeout = isUrgent ? UrgentTimeout : view.Settings.RetryTimeout;
        if (isUrgent)
        {
            await loop.Faults.RunAsync(Activity, () => FindWorkingDcsServerAsync(view));
        }

        do
        {
            var startedAt = Instant.Now(loop.Clock);
            var notAfter = Instant.Min(startedAt + timeout, loop.Node.State.Leadership.Authority.FenceAt);

            // Treat an exception as an unknown outcome, because the request may have been sent.
            var outcome = await loop.Faults.EvaluateAsync(
                Activity,
                () => dcs.WriteIfLeaderAsync(DcsRecord.Sync, value, expected, notAfter, CancellationToken.None),
                WriteOutcome.Unknown
            );
            LogOutcome(outcome);
            var isDecided = outcome is WriteOutcome.Written or WriteOutcome.Conflict;
            if (isDecided || !loop.Node.State.Leadership.HasConfirmedAuthority)
            {
                return outcome == WriteOutcome.Written;
            }

            // Back off after a denied write too, because the next step would repeat it at once.
            var delay = isUrgent ? (startedAt + UrgentTimeout).DelayFrom(Instant.Now(loop.Clock)) : RetryDelay;
            await Task.Delay(delay, loop.Clock);
            timeout = timeout < MaxUrgentTimeout ? timeout + UrgentTimeout : view.Settings.RetryTimeout;
            mayStillArrive |= outcome == WriteOutcome.Unknown;
        } while (mayStillArrive);

        return false;
    }

    /// <summary>
    /// Waits until any DCS server answers a read, if the backend can try all of them at once. etcd does not respond to
    /// a write that it has forwarded to a lost leader.
    /// </summary>
    private async Task FindWorkingDcsServerAsync(NodeView view)
    {
        if (dcs.EarlyTakeover is { } servers)
        {
            await servers.RefreshAsync(
                Instant.Now(loop.Clock) + (view.Settings.RetryTimeout / 4),
                CancellationToken.None
            );
        }
    }

    /// <summary>
    /// Logs a failed write. A conflict is always logged. Any other failure is logged only if it differs from the
    /// previous outcome.
    /// </summary>
    private void LogOutcome(WriteOutcome outcome)
    {
        if (outcome == WriteOutcome.Conflict)
        {
            SyncLog.WrittenByAnother(loop.Logger);
        }
        else if (outcome != WriteOutcome.Written && outcome != _lastWriteOutcome)
        {
            SyncLog.SyncNotWritten(loop.Logger, outcome.Describe());
        }

        _lastWriteOutcome = outcome;
    }
}

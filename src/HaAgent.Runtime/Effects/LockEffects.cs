using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Status;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Executes the decisions that acquire, renew or release the leader lock. The event loop does not await a request; the
/// result arrives as an event that wakes the loop.
/// </summary>
/// <param name="tryArmGuard">Arms the lease guard for a primary, and returns false if that fails.</param>
internal sealed class LockEffects(
    IDcs dcs,
    HistoryPublisher history,
    RenewalMeter renewalMeter,
    Func<bool> tryArmGuard,
    LoopServices loop
)
{
    /// <summary>
    /// The time limit for acquiring the leader lock. The decision to acquire the lock is based on WAL positions that
    /// become stale quickly, so after this time the election is repeated.
    /// </summary>
    private static readonly TimeSpan MaxAcquireTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    private readonly DcsWriter _writer = new(dcs, loop.Logger);
    private readonly RepeatFilter _refusals = new(TimeSpan.FromSeconds(10), loop.Clock);

    public IFloatingIp? FloatingIp { get; init; }

    private Instant Now => Instant.Now(loop.Clock);

    public void Renew(NodeView view, bool mayCreate)
    {
        var sentAt = Now;
        renewalMeter.RecordSent(view.State.Leadership.RenewAt, sentAt, view.State.Leadership.Authority);

        // If the server may be writable, the renewal must finish before fencing is due. Take the fencing time from
        // view.Authority, which has no deadline while the cluster is paused. The deadline in Leadership.Authority can
        // pass during a pause, and would then leave no time for any renewal.
        var deadline =
            view.MayBeWritable() && view.State.Leadership.Authority is not WriteAuthority.None
                ? Instant.Min(DcsWriter.GetDeadline(view), view.Authority.FenceAt)
                : DcsWriter.GetDeadline(view);
        SendLeaseRequest(view, DcsRequest.Renewing, cancellationToken =>
            RenewAsync(sentAt, mayCreate, deadline, cancellationToken)
        );
    }

    public void Acquire(NodeView view) =>
        SendLeaseRequest(
            view,
            DcsRequest.Acquiring,
            cancellationToken =>
                dcs.AcquireAsync(view.Cluster?.Sync.Version, GetAcquireDeadline(view), cancellationToken),
            result => ClearFailoverIfElectedAsync(view, result)
        );

    public void TakeOver(NodeView view, ClusterState basis) =>
        SendLeaseRequest(
            view,
            DcsRequest.Acquiring,
            // Not null: the rule has checked that the backend supports it.
            cancellationToken => dcs.EarlyTakeover!.TakeOverAsync(basis, view.At + MaxAcquireTime, cancellationToken),
            result => ClearFailoverIfElectedAsync(view, result)
        );

    public void Reclaim(NodeView view, DcsVersion expected)
    {
        var deadline = Instant.Min(DcsWriter.GetDeadline(view), view.State.Leadership.ReclaimUntil ?? view.At);
        SendLeaseRequest(view, DcsRequest.Acquiring, cancellationToken =>
            dcs.ReclaimAsync(expected, deadline, cancellationToken)
        );
    }

    /// <summary>
    /// Writes the first leader key after a bootstrap. Once the key exists, other members can clone this primary and
    /// take over from it, even if the DCS response is lost. So before the request is sent, the write authority (this
    /// node's permission to accept writes) gets a deadline, and the lease guard is armed to enforce that deadline. If
    /// the guard cannot be armed, no request is sent.
    /// </summary>
    public void CreateFirstLock(NodeView view)
    {
        var guarantee = view.State.Leadership.LimitToNextLease(view.LeaseTiming.Ttl);
        loop.Node.Apply(new FirstLockRequested(LeaseTimes.From(Now, guarantee).GuardAt));
        if (tryArmGuard())
        {
            SendLeaseRequest(view, DcsRequest.ForceAcquiring, cancellationToken =>
                dcs.ForceAcquireAsync(DcsWriter.GetDeadline(view), cancellationToken)
            );
        }
    }

    public void Release(NodeView view, Decision.ReleaseLock release)
    {
        // Revoke write authority first. The release may succeed without a response, and another member may then become
        // leader.
        loop.Node.Apply(new LockReleaseStarted());
        loop.Background.Track(ReleaseAsync(view, release));
    }

    /// <summary>After a timeout, the request gets all of <c>retry_timeout</c>, because the DCS may be slow.</summary>
    private static Instant GetAcquireDeadline(NodeView view) =>
        view.State.Leadership.IsRenewalUnconfirmed
            ? DcsWriter.GetDeadline(view)
            : Instant.Min(DcsWriter.GetDeadline(view), view.At + MaxAcquireTime);

    private void SendLeaseRequest(
        NodeView view,
        DcsRequest request,
        Func<CancellationToken, Task<LeaseResult>> send,
        Func<LeaseResult, Task>? onCompleted = null
    )
    {
        loop.Node.Apply(new LeaseRequestSent(request));
        loop.Background.Track(SendLeaseRequestAsync(view, request, send, onCompleted));
    }

    private async Task<LeaseResult> RenewAsync(
        Instant sentAt,
        bool mayCreate,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var result = await dcs.RenewAsync(mayCreate, deadline, cancellationToken);
        renewalMeter.RecordCompleted(sentAt, Now);
        return result;
    }

    private async Task SendLeaseRequestAsync(
        NodeView view,
        DcsRequest request,
        Func<CancellationToken, Task<LeaseResult>> send,
        Func<LeaseResult, Task>? onCompleted
    )
    {
        var result = await send(CancellationToken.None);
        var now = Now;
        LogLeaseResult(view, request, result, now);

        // A successful renewal does not cancel fencing that is in progress. The renewed lease can be used once fencing
        // has finished.
        loop.Node.ApplyAndWake(new LeaseRequestCompleted(request, result, view.Settings.Timing, now));
        if (onCompleted is not null)
        {
            await loop.Faults.RunAsync("the failover record", () => onCompleted(result));
        }
    }

    /// <summary>
    /// Clears the <c>/failover</c> request if this node has won the election. While the cluster is paused, the request
    /// is left unchanged unless it is a switchover request that names another member as the leader. If such a request
    /// names this node as the candidate, the candidate field is kept, so that the other members can still see the
    /// request.
    /// </summary>
    private async Task ClearFailoverIfElectedAsync(NodeView view, LeaseResult result)
    {
        var request = view.Cluster?.Failover ?? FailoverRequest.None;
        if (result.Outcome != LeaseOutcome.Held || !request.IsPresent)
        {
            return;
        }

        if (view.Settings.Pause && (!request.IsSwitchover || request.Leader == view.Self))
        {
            return; // The request has no leader field, or names this node as the leader.
        }

        // Unless the cluster is paused and this node is the candidate, clear the whole request. A switchover to another
        // candidate is obsolete, because the leader that it named is gone.
        var keepCandidate = view.Settings.Pause && request.Candidate == view.Self;
        var value = FailoverRecord.Write(
            NodeName.None,
            keepCandidate ? request.Candidate : NodeName.None,
            scheduledAt: null
        );
        var outcome = await _writer.WriteAsync(
            view,
            DcsRecord.Failover,
            value,
            view.Settings.Pause ? request.Version : null
        );
        _writer.LogIfNotWritten("failover", outcome);
    }

    private async Task WriteFinalRecordsAsync(NodeView view, Decision.ReleaseLock release)
    {
        if (release.IsVoluntary)
        {
            var value = VoluntaryFailover.Write(view.Self);
            _writer.LogIfNotWritten(
                "voluntary failover",
                await _writer.WriteAsync(view, DcsRecord.VoluntaryFailover, value, expected: null)
            );
        }

        // The history is read from pg_wal, so a hung disk would block the release.
        var isDiskHung = view.State.WriteHealth.Fault == WriteFault.DiskHung;
        if (!isDiskHung && HistoryTask.GetIfDueBeforeRelease(view) is { } dueHistory)
        {
            var (historyOutcome, timelinesOutcome) = await history.WriteAsync(
                view,
                dueHistory,
                DcsWriter.GetDeadline(view),
                CancellationToken.None
            );
            _writer.LogIfNotWritten("history", historyOutcome);
            _writer.LogIfNotWritten("timelines", timelinesOutcome);
        }

        if (release.FinalPosition.IsKnown)
        {
            var status = CreateFinalStatus(view, release);
            _writer.LogIfNotWritten("status", await _writer.WriteAsync(view, DcsRecord.Status, status, expected: null));
        }
    }

    private static string CreateFinalStatus(NodeView view, Decision.ReleaseLock release)
    {
        var stored = view.Cluster?.Status ?? ClusterStatus.Empty;
        var timeline = (view.State.Procedure as Switchover)?.Timeline
            ?? MissingWal.GetFinalWal(view)?.Final.Timeline
            ?? MissingWal.GetShutdownCheckpoint(view)?.Timeline
            ?? Timeline.Unknown;
        var stop = release.IsCleanStop ? new CleanStop(view.Self, timeline) : null;
        if (!release.MayContinueTimeline)
        {
            return StatusRecord.WithOptime(stored.Raw, release.FinalPosition, timeline, stop);
        }

        var status = StatusRecord.WithOptime(stored.Raw, release.FinalPosition, Timeline.Unknown, stop);
        return StatusRecord.WithPause(status, stored.Paused) ?? status;
    }

    private async Task ReleaseAsync(NodeView view, Decision.ReleaseLock release)
    {
        // The next leader takes the floating IP addresses, so this host must remove them first.
        var addressRemoval = FloatingIp?.RemoveAsync() ?? Task.CompletedTask;
        await loop.Faults.RunAsync("the leader's final records", () => WriteFinalRecordsAsync(view, release));
        await addressRemoval;

        // Use a new deadline, because writing the final records may have used up the old one. If the release were
        // skipped, the candidates would have to wait for the lease to expire.
        var outcome = await dcs.ReleaseAsync(Now + view.Settings.RetryTimeout, CancellationToken.None);
        if (outcome == WriteOutcome.Written)
        {
            EffectsLog.LeaseReleased(loop.Logger, release.FinalPosition);
        }
        else
        {
            EffectsLog.LeaseNotReleased(loop.Logger, DcsWriter.GetLogLevel(outcome), outcome.Describe());
        }

        // A key with this node's name remains if its lease may belong to another agent.
        var isKeyLeft = dcs.Latest is DcsReading.Available { Cluster: var cluster } && cluster.LeaderName == view.Self;
        if (outcome == WriteOutcome.Unknown || isKeyLeft)
        {
            // Back off, because the same rule may fire again immediately.
            await Task.Delay(RetryDelay, loop.Clock);
        }

        loop.Node.ApplyAndWake(
            new LockReleased(
                IsConfirmed: outcome is WriteOutcome.Written or WriteOutcome.Conflict,
                release.AbstainFor,
                view.LeaseExpiry,
                Now
            )
        );
    }

    private void LogLeaseResult(NodeView view, DcsRequest request, LeaseResult result, Instant now)
    {
        switch (result.Outcome)
        {
            case LeaseOutcome.Held when !IsRoutineRenewal(view, request):
                EffectsLog.LeaseHeld(
                    loop.Logger,
                    result.GuaranteedFor.TotalSeconds,
                    (now - result.SentAt).TotalSeconds
                );
                break;
            case LeaseOutcome.NotHeld:
                // Losing an election to another candidate is normal. Repeated refusals in one election add nothing.
                var level =
                    request == DcsRequest.Acquiring
                        ? _refusals.GetLevel(LogLevel.Information, "election", $"{view.State.Dcs.Loss?.At.Ticks}")
                        : LogLevel.Warning;
                EffectsLog.LeaseNotHeld(loop.Logger, level, result.Detail);
                break;
            case LeaseOutcome.Unknown:
                // In failsafe mode, every renewal fails until the outage ends.
                var isExpected = view.State.Leadership.Authority is WriteAuthority.FailsafePromises;
                EffectsLog.LeaseUnknown(loop.Logger, isExpected ? LogLevel.Debug : LogLevel.Warning, result.Detail);
                break;
        }
    }

    private static bool IsRoutineRenewal(NodeView view, DcsRequest request) =>
        request == DcsRequest.Renewing
        && view.State.Leadership.Authority is WriteAuthority.Lease
        && !view.State.Leadership.IsRenewalUnconfirmed;
}

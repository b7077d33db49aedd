using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.WriteFaults;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.WriteFaults;

/// <summary>Decides when a server with a write fault is stopped, and whether its leader fails over.</summary>
/// <remarks>A restart in place loses nothing, so it needs neither a candidate nor a minimum interval.</remarks>
internal static class StepDownPolicy
{
    /// <summary>When a hang has returned this many times in a row, any failover is preferred to a restart.</summary>
    private const int MaxRecurrences = 2;

    /// <summary>The backoff is capped at 16 times <c>unwritable_timeout</c>.</summary>
    private const int MaxDoublings = 4;

    /// <summary>Returns whether the last voluntary failover is more recent than the minimum interval.</summary>
    public static bool IsTooSoon(NodeView view) =>
        view.State.LastVoluntaryFailover is { } last && view.At < last.SeenAt + view.Settings.StepDown.MinInterval;

    /// <summary>Returns whether the fault has lasted long enough for a failover or a restart.</summary>
    public static bool IsDue(NodeView view) => view.State.WriteHealth.HasFault && FindDelay(view) is null;

    /// <inheritdoc cref="WriteHealth.CountRecurrences"/>
    public static int CountRecurrences(NodeView view) =>
        view.State.WriteHealth.CountRecurrences(view.At, minUptime: view.Settings.UnwritableTimeout);

    /// <summary>Returns whether the leader restarts its hung server even if another member could take over.</summary>
    public static bool PrefersRestart(NodeView view) =>
        view.State.WriteHealth.Fault.IsProcessHang()
        && CountRecurrences(view) < MaxRecurrences
        && (IsTooSoon(view) || IsAwaitingPromotion(view));

    /// <summary>
    /// Returns whether the leader's stopped primary can be expected to serve again after a start. A failover must then
    /// lose no commit and no replication slot.
    /// </summary>
    public static bool CanRecoverInPlace(NodeView view)
    {
        var health = view.State.WriteHealth;
        var keepsHanging =
            health.LastHang is { Recurrences: >= MaxRecurrences } last && last.At >= health.SteppingDownSince;
        return view.Directory() is { IsCrashedPrimary: true } && !health.HasFault && !keepsHanging;
    }

    /// <summary>Describes the fault and what follows from it.</summary>
    /// <returns>The reason for the log and for <c>haagentctl list</c>; null if there is no fault.</returns>
    public static Reason? Describe(NodeView view)
    {
        if (!view.State.WriteHealth.HasFault)
        {
            return null;
        }

        var delay = FindDelay(view);
        var isActionPending = delay is null or ReasonId.WriteFaultAwaitsTimeout;
        if (isActionPending && view.State.WriteHealth.Fault.EndsWithRestart())
        {
            return CreateReason(view, ReasonId.WriteFaultAwaitsRestart);
        }

        if (!view.HasValidAuthority())
        {
            return CreateReason(view, ReasonId.WriteProbeFailed);
        }

        var peers = Candidates.GetSwitchoverTargets(view);
        var wasPolled = peers.All(peer =>
            view.IsWithin(view.Settings.UnwritableTimeout, Candidates.GetReading(view, peer.Name)?.PolledAt)
        );
        var lacksSuccessor = wasPolled && !HasSuccessor(view, peers);
        return CreateReason(
            view,
            delay ?? (lacksSuccessor ? ReasonId.WriteFaultWithoutCandidate : ReasonId.WriteProbeFailed)
        );
    }

    public static Reason CreateReason(NodeView view, ReasonId id) =>
        new(id, new Facts { Text = view.State.WriteHealth.Description, Remaining = GetTimeout(view) });

    /// <summary>Returns whether a healthy member would win an election, judging by the last poll.</summary>
    /// <param name="peers">The members that could be elected.</param>
    public static bool HasSuccessor(NodeView view, ImmutableArray<PeerAddress> peers)
    {
        var responses = peers
            .Select(peer =>
                (peer.Name, Response: Candidates.GetReading(view, peer.Name)?.Response as PeerResponse.Answered)
            )
            .Where(peer => peer.Response is { InRecovery: true, Position.IsKnown: true })
            .ToDictionary(peer => peer.Name, peer => peer.Response!.Position); // The filter excludes null.

        // Only a member with the highest position can win, because the others yield to it.
        var highest = responses.Values.Aggregate(Lsn.Unknown, (left, right) => Lsn.Max(left, right));
        var hasPolledWinner = Candidates
            .GetPeersAbleToTakeOver(view, peers, Lsn.Unknown)
            .Any(name => responses.GetValueOrDefault(name) == highest);
        var unpolled = peers.Select(peer => peer.Name).Where(name => IsHealthyByMemberKey(view, name)).ToList();
        return (hasPolledWinner || unpolled.Count > 0)
            && SyncElection.HasQuorumAmong(view, responses.Keys.Concat(unpolled));
    }

    /// <summary>Returns whether a member that this node cannot poll has published that it could take over.</summary>
    /// <remarks>
    /// The member may have just failed. So its key counts only if a restart would not help, and each leader relies
    /// on such a key only once in the minimum interval.
    /// </remarks>
    private static bool IsHealthyByMemberKey(NodeView view, NodeName name)
    {
        var isUnreachable =
            Candidates.GetReading(view, name)?.Response is PeerResponse.Unreachable unreachable
            && unreachable.Failure != PeerFailure.NoPosition;
        var hasJustSteppedDown = IsTooSoon(view) && view.State.LastVoluntaryFailover?.Leader == view.Self;
        if (!FaultyDisk.IsLocal(view) || !isUnreachable || hasJustSteppedDown)
        {
            return false;
        }

        if (view.Cluster?.FindMember(name) is not { } member)
        {
            return false;
        }

        var isHealthy = member.IsRunning && !member.HasWriteFault && member.Position.IsKnown;
        return isHealthy
            && member.Timeline >= Candidates.GetRequiredTimeline(view)
            && !Eligibility.ExceedsLagLimit(view, name, member.Position);
    }

    /// <summary>Returns why the fault does not cause a failover or a restart yet.</summary>
    private static ReasonId? FindDelay(NodeView view)
    {
        if (!view.Settings.StepDown.IsEnabled)
        {
            return ReasonId.WriteFaultFailoverDisabled;
        }

        if (view.IsPaused())
        {
            return ReasonId.WriteFaultInPause;
        }

        return view.State.WriteHealth.FailingFor >= GetTimeout(view) ? null : ReasonId.WriteFaultAwaitsTimeout;
    }

    /// <summary>Returns how long the current fault must last before the server is stopped.</summary>
    private static TimeSpan GetTimeout(NodeView view)
    {
        var fault = view.State.WriteHealth.Fault;
        var timeout = view.Settings.UnwritableTimeout;
        if (fault == WriteFault.ShuttingDown && view.HoldsLock())
        {
            return TimeSpan.Zero; // A shutdown cannot be canceled, so there is nothing to wait for.
        }

        if (!fault.EndsWithRestart())
        {
            // Do not wait if the server is already stopped and its start would hang.
            return fault == WriteFault.DiskHung && view.IsStoppedAndIdle() ? TimeSpan.Zero : timeout;
        }

        // Patroni stops renewing its lease while its query hangs, so it can replace such a primary after this time.
        // A server that still serves its open sessions gets the full timeout.
        if (fault == WriteFault.NoResponse && view.Sql() is null && view.HasValidAuthority())
        {
            timeout = view.Settings.StepDown.GetTimeout(view.Settings.Ttl - view.Settings.LoopWait);
        }

        // Do not wait if the cluster may need this standby in order to get a primary.
        var recurrences = CountRecurrences(view);
        var delaysFailover =
            IsAwaitingPromotion(view) || (view.IsLeaderless() && view.Sql() is null && !view.IsPrimary());
        return delaysFailover && recurrences == 0
            ? TimeSpan.Zero
            : timeout * (1 << Math.Clamp(recurrences - MaxRecurrences, 0, MaxDoublings));
    }

    private static bool IsAwaitingPromotion(NodeView view) => view.State.PromotionProgress.PendingSince is not null;
}

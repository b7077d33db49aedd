using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Handover;

/// <summary>
/// Rules for a leader whose primary has crashed and would be slow to recover. The leader releases the lock once a
/// standby has all of the local WAL. If these rules make no decision, the server recovers in place.
/// </summary>
/// <remarks>
/// Unlike an ordinary failover, this loses no commit, because the agent can still read all of the WAL. The estimate of
/// the recovery time chooses between two safe actions, so it need not be exact.
/// </remarks>
internal static class CrashHandoverRules
{
    /// <summary>
    /// A primary that crashes this soon after its promotion recovers in place. A client's query has probably caused the
    /// crash, and would also crash the next primary.
    /// </summary>
    private static readonly TimeSpan MinTimeSincePromotion = TimeSpan.FromSeconds(10);

    /// <summary>The longest time for which an attempted handover can delay crash recovery.</summary>
    private static readonly TimeSpan MaxHandoverTime = TimeSpan.FromSeconds(5);

    /// <summary>How long after the transfer the release waits for a preferable standby.</summary>
    private static readonly TimeSpan PreferredStandbyTimeout = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    public static readonly ImmutableArray<Rule> ForStoppedServer =
    [
        new("X12", "Poll the candidates if the primary has crashed and its recovery would be slow.", PollAfterCrash),
        new("X14", "Send the candidates the WAL of the crashed primary that they lack.", SendMissingWal),
        new("X16", "Release the leader lock when a candidate has all WAL of the crashed primary.", ReleaseIfConfirmed),
        new("X18", "Wait briefly for a candidate to replay the WAL that was sent.", WaitForReplay),
    ];

    public static readonly Rule InterruptRecovery = new(
        "S20",
        "After a crash of a server process, stop a slow crash recovery if a candidate can take over.",
        StopSlowRecovery
    );

    /// <summary>Explains why crash recovery is started; null if nothing has prevented a handover.</summary>
    public static string? ExplainRecoveryInPlace(NodeView view)
    {
        if (MissingWal.GetFinalWal(view) is not null && SlotCopies.DescribeLoss(view) is { } loss)
        {
            return loss;
        }

        if (view.State.Server.IsStopExpected || MissingWal.GetFinalWal(view) is not { IsRecoverySlow: true } wal)
        {
            return null;
        }

        if (!IsWorthwhile(view, wal))
        {
            return view.Settings.IsPrimaryStartTimeoutSet
                ? "primary_start_timeout is set"
                : "the server was just promoted, a switchover or a restart is in progress, or the DCS may have been restored";
        }

        var standbys = MissingWal.GetStandbys(view, wal, MissingWal.GetStopTime(view));
        return standbys.IsEmpty
            ? "no healthy candidate has responded"
            : string.Join(
                "; ",
                standbys.Select(standby => $"{standby.Name} {CrashSuccessor.DescribeObstacle(wal, standby)}")
            );
    }

    private static Decision? PollAfterCrash(NodeView view)
    {
        if (GetWalToHandOver(view) is not { } wal || MissingWal.WasSent(view) || view.At >= GetDeadline(view, wal))
        {
            return null;
        }

        return PollCandidates(view, wal, MissingWal.GetStopTime(view));
    }

    private static Decision? SendMissingWal(NodeView view)
    {
        if (GetWalToHandOver(view) is not { } wal || MissingWal.WasSent(view) || view.At >= GetDeadline(view, wal))
        {
            return null;
        }

        // Send the WAL to every standby that could take over, even if one already has it. The election can then follow
        // its preferences, and still finds all WAL if one of the standbys fails.
        var standbys = MissingWal.GetStandbys(view, wal, MissingWal.GetStopTime(view));
        return CrashSuccessor.Find(view, wal, standbys, mayLackWal: true) is null
            ? null
            : MissingWal.Send(
                wal.Final,
                standbys.Where(standby =>
                    CrashSuccessor.IsSuitable(wal, standby) && CrashSuccessor.CanReceiveQuickly(standby, wal)
                ),
                GetDeadline(view, wal)
            );
    }

    private static Decision? ReleaseIfConfirmed(NodeView view)
    {
        if (GetWalToHandOver(view) is not { } wal)
        {
            return null;
        }

        var standbys = MissingWal.GetStandbys(view, wal, MissingWal.GetStopTime(view));
        if (CrashSuccessor.Find(view, wal, standbys, mayLackWal: false) is not { } successor)
        {
            return null;
        }

        if (IsPreferredStandbyReplaying(view, wal, standbys, successor))
        {
            return null;
        }

        var reason = CreateReason(ReasonId.CrashHandoverConfirmed, wal, successor.Name);
        return new ReleaseLock(wal.Final.Lsn, view.Settings.LoopWait, reason);
    }

    private static Decision? WaitForReplay(NodeView view)
    {
        if (GetWalToHandOver(view) is not { } wal || !MissingWal.WasSent(view))
        {
            return null;
        }

        // Poll at least once after the transfer, which may have used up the time.
        var standbys = MissingWal.GetStandbys(view, wal, MissingWal.GetStopTime(view));
        ImmutableArray<PeerAddress> peers = [.. standbys.Select(standby => standby.Address)];
        var isPolled = Candidates.AreFresh(view, peers, MissingWal.GetPollStart(view));
        if (
            CrashSuccessor.Find(view, wal, standbys, mayLackWal: true) is null
            || (isPolled && !MayStillReplay(view, wal))
        )
        {
            return null;
        }

        var reason = CreateReason(ReasonId.CrashHandoverPolling, wal);
        var isPollDue = !isPolled || !Candidates.AreFresh(view, peers, view.At - PollInterval);
        return isPollDue && view.State.Peers.PollingSince is null
            ? new PollPeers(peers, PollTimeout, reason)
            : new Wait(reason, view.At + PollInterval);
    }

    private static Decision? StopSlowRecovery(NodeView view)
    {
        var wal = view.Directory()?.CrashedWal;
        if (wal is null || !view.IsStartingUp() || view.State.Server.RejectingSince is not { } crashedAt)
        {
            return null;
        }

        // The estimate is valid only at the beginning of the recovery.
        if (!MissingWal.IsCurrentPrimary(view) || !IsWorthwhile(view, wal) || view.At >= crashedAt + GetTimeLimit(wal))
        {
            return null;
        }

        if (PollCandidates(view, wal, crashedAt) is { } poll)
        {
            return poll;
        }

        if (
            CrashSuccessor.Find(view, wal, MissingWal.GetStandbys(view, wal, crashedAt), mayLackWal: true)
            is not { } standby
        )
        {
            return null;
        }

        var job = new JobSpec.Stop("stopping crash recovery", Immediate: true) { InterruptsCrashRecovery = true };
        return new StartJob(job, CreateReason(ReasonId.CrashHandoverStoppingRecovery, wal, standby.Name));
    }

    /// <summary>Returns the WAL of the crashed primary if a handover should be attempted; otherwise null.</summary>
    private static CrashedWal? GetWalToHandOver(NodeView view) =>
        !view.State.Server.IsStopExpected && MissingWal.GetFinalWal(view) is { } wal && IsWorthwhile(view, wal)
            ? wal
            : null;

    private static bool IsWorthwhile(NodeView view, CrashedWal wal)
    {
        if (!wal.IsRecoverySlow || view.Settings.IsPrimaryStartTimeoutSet || view.State.Procedure is not null)
        {
            return false;
        }

        var wasJustPromoted = view.IsWithin(MinTimeSincePromotion, view.State.Server.PromotedAt);
        return !wasJustPromoted && !view.IsDcsRollbackSuspected() && SlotCopies.DescribeLoss(view) is null;
    }

    /// <summary>
    /// Returns whether a standby that is preferable to the successor is about to replay the WAL that it was sent. That
    /// standby would lose an election that began now.
    /// </summary>
    private static bool IsPreferredStandbyReplaying(
        NodeView view,
        CrashedWal wal,
        ImmutableArray<PolledStandby> standbys,
        PolledStandby successor
    )
    {
        var wasJustSent =
            MissingWal.WasSent(view) && view.IsWithin(PreferredStandbyTimeout, view.State.Server.WalSentAt);
        if (!wasJustSent || !MayStillReplay(view, wal))
        {
            return false;
        }

        var preferred = CrashSuccessor.Find(view, wal, standbys, mayLackWal: true);
        return preferred is not null && CrashSuccessor.Outranks(view, wal, preferred, successor);
    }

    /// <summary>Returns whether the transfer has succeeded, and time remains to replay the WAL.</summary>
    private static bool MayStillReplay(NodeView view, CrashedWal wal) =>
        !view.State.Server.HasWalTransferFailed && view.At < GetDeadline(view, wal);

    /// <summary>Polls the candidates unless each has been polled at or after <paramref name="since"/>.</summary>
    private static Decision? PollCandidates(NodeView view, CrashedWal wal, Instant since)
    {
        var candidates = Candidates.GetSwitchoverTargets(view);
        var timeout = PollTimeout;
        if (Candidates.AreFresh(view, candidates, since))
        {
            // The first poll is short, so that a member that is down causes little delay. If no successor has
            // responded, give a busy member more time, because the alternative is a slow recovery.
            timeout = since + (GetTimeLimit(wal) / 2) - view.At;
            var successor = CrashSuccessor.Find(view, wal, MissingWal.GetStandbys(view, wal, since), mayLackWal: true);
            if (timeout < PollInterval || successor is not null || !candidates.Any(peer => IsSlow(view, peer.Name)))
            {
                return null;
            }
        }

        var reason = CreateReason(ReasonId.CrashHandoverPolling, wal);
        return view.State.Peers.PollingSince is null
            ? new PollPeers(candidates, timeout, reason)
            : new Wait(reason, view.At + PollTimeout);
    }

    /// <summary>Returns whether the last poll of a member has used up its time, rather than failed at once.</summary>
    private static bool IsSlow(NodeView view, NodeName member)
    {
        var reading = Candidates.GetReading(view, member);
        if (reading?.Response is not PeerResponse.Unreachable unreachable)
        {
            return false;
        }

        return unreachable.Failure == PeerFailure.TimedOut && view.At >= reading.PolledAt + (PollTimeout / 2);
    }

    private static TimeSpan GetTimeLimit(CrashedWal wal) =>
        wal.EstimatedRecoveryTime < MaxHandoverTime ? wal.EstimatedRecoveryTime : MaxHandoverTime;

    private static Instant GetDeadline(NodeView view, CrashedWal wal) =>
        MissingWal.GetStopTime(view) + GetTimeLimit(wal);

    private static Reason CreateReason(ReasonId id, CrashedWal wal, NodeName successor = default) =>
        new(
            id,
            new Facts
            {
                Node = successor,
                OtherLsn = wal.Final.Lsn,
                Remaining = wal.EstimatedRecoveryTime,
            }
        );
}

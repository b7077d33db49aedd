using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.Rules.Promotion;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Fencing;

/// <summary>
/// Decides whether the local server must stop accepting writes. These rules run before all others, even during a job or
/// a DCS outage.
/// </summary>
/// <remarks>
/// They enforce invariants S1 (one primary) and S2 (no writes after the deadline) of docs/develop/invariants.md.
/// </remarks>
internal static class FencingRules
{
    private const string RestartWithoutCommands =
        "PostgreSQL will be restarted without restore_command and recovery_end_command";

    /// <summary>The DCS is unavailable to a restarted agent until the first read, which gets this much time.</summary>
    private static readonly TimeSpan FirstDcsReadTime = TimeSpan.FromSeconds(2);

    public static readonly ImmutableArray<Rule> All =
    [
        new("F10", "Wait while PostgreSQL is being fenced.", WaitForFencing),
        new("F15", "Fence PostgreSQL if it still runs after the lease guard has fired.", FenceIfGuardFired),
        new("F16", "Exit without stopping a server that has never belonged to this cluster.", ExitIfServerIsUnrelated),
        new("F17", "Fence a primary whose DCS was abandoned in a recovery, even during a pause.", FenceIfDcsAbandoned),
        Rule.Automatic(
            "F20",
            "Fence a primary whose leader lock could not be confirmed after an agent restart or a pause.",
            FenceIfLockUnconfirmed
        ),
        Rule.Automatic(
            "F25",
            "Fence a primary that has less WAL than this node is known to have had.",
            FenceIfWalPositionRegressed
        ),
        Rule.Automatic("F30", "Fence the primary if another member holds the leader lock.", FenceIfAnotherMemberLeads),
        new("F36", "Fence a primary that an early takeover has deposed, even during a pause.", FenceIfDeposed),
        new(
            "F38",
            "Fence a primary that may have been deposed if its commits no longer wait for the standbys.",
            FenceIfCommitsDoNotWait
        ),
        Rule.Automatic("F40", "Fence the primary if its leader key has disappeared.", FenceIfLeaderKeyGone),
        Rule.Automatic(
            "F45",
            "Fence the primary if another leader may still be running in failsafe mode.",
            FenceIfFailsafeLeaderPossible
        ),
        Rule.Automatic("F50", "Fence a primary that has no valid lease.", FenceIfAuthorityExpired),
        Rule.Automatic("F60", "Fence the primary shortly before its lease expires.", FenceBeforeLeaseExpires),
        Rule.Automatic("F70", "Fence the primary if a required watchdog is unavailable.", FenceWithoutWatchdog),
        Rule.Automatic(
            "F90",
            "Stop a server whose promotion makes no progress, and keep the lock for one more attempt.",
            FenceIfPromotionStalled
        ),
        Rule.Automatic(
            "F92",
            "Stop a standby whose startup makes no progress if this node was the last leader and no member has taken over.",
            FenceIfLastLeaderCannotStart
        ),
    ];

    private static Decision? WaitForFencing(NodeView view) =>
        view.State.Server.IsBeingFenced ? new Wait(ReasonId.FencingInProgress) : null;

    private static Decision? FenceIfGuardFired(NodeView view)
    {
        // If the lease guard (the separate process that enforces the lease deadline) has fired, it has terminated the
        // server or is about to. Fence even if a lease renewal has just succeeded.
        return view.Guard.HasFired && view.IsRunning() && !view.IsKilled()
            ? new Fence(view.At, ReasonId.GuardFired)
            : null;
    }

    private static Decision? ExitIfServerIsUnrelated(NodeView view)
    {
        if (!view.IsRunningUnrelatedServer())
        {
            return null;
        }

        var identifiers = new Facts { Text = view.Cluster?.Initialize, OtherText = view.Directory()?.SystemIdentifier };
        return new Exit(1, StopFirst: false, new Reason(ReasonId.ServerIsUnrelated, identifiers));
    }

    private static Decision? FenceIfDcsAbandoned(NodeView view) =>
        IsSubjectToFencing(view) && view.UsesAbandonedDcs() ? new Fence(view.At, ReasonId.DcsAbandoned) : null;

    private static Decision? FenceIfLockUnconfirmed(NodeView view)
    {
        // The deadline is measured on the local clock and applies regardless of what the DCS reports.
        var authority = view.Authority;
        if (!IsSubjectToFencing(view) || authority is not WriteAuthority.Provisional || view.At < authority.FenceAt)
        {
            return null;
        }

        return new Fence(authority.GuardAt, ReasonId.LockNotConfirmed);
    }

    private static Decision? FenceIfWalPositionRegressed(NodeView view)
    {
        if (!IsSubjectToFencing(view) || !view.RespondsAsPrimary())
        {
            return null;
        }

        // If a primary has less WAL than this node has recorded, it has bypassed the checks that precede a start as
        // primary: the server was started by hand, or its host was reverted to a snapshot.
        return Eligibility.CheckPosition(view) is { } reason ? new Fence(view.At, reason) : null;
    }

    private static Decision? FenceIfAnotherMemberLeads(NodeView view)
    {
        if (!IsSubjectToFencing(view) || !view.HasOtherLeader() || LockReclaim.IsAllowed(view))
        {
            return null;
        }

        return new Fence(view.At, new Reason(ReasonId.LockHeldByOtherMember, new Facts { Node = view.LeaderName() }));
    }

    private static Decision? FenceIfDeposed(NodeView view)
    {
        // A deposed member may win a later election, because its promotion starts a new timeline.
        var continuesTimeline = IsSubjectToFencing(view) && !view.IsReplica() && !view.State.Server.IsPromotionIssued;
        return continuesTimeline && EarlyTakeoverPolicy.CheckDeposed(view) is { } reason
            ? new Fence(view.At, reason)
            : null;
    }

    private static Decision? FenceIfCommitsDoNotWait(NodeView view)
    {
        var isAtRisk = IsSubjectToFencing(view) && EarlyTakeoverPolicy.MayBeDeposed(view);
        var foundAt = (view.Postgres.Process as ServerProcess.Running)?.Since;
        var awaitsFirstRead = view.State.Dcs.Last is null && view.IsWithin(FirstDcsReadTime, foundAt);
        if (!isAtRisk || awaitsFirstRead || view.Sql() is not { InRecovery: false } sql)
        {
            return null;
        }

        return EarlyTakeoverPolicy.FindCommitObstacle(view, sql, view.State.Data.Record.Sync) is { } obstacle
            ? new Fence(view.At, new Reason(ReasonId.CommitsDoNotWait, new Facts { Text = obstacle }))
            : null;
    }

    private static Decision? FenceIfLeaderKeyGone(NodeView view)
    {
        if (!IsSubjectToFencing(view) || view.Authority is not WriteAuthority.Lease || !view.IsLeaderless())
        {
            return null;
        }

        return new Fence(view.At, ReasonId.LeaderKeyMissing);
    }

    private static Decision? FenceIfFailsafeLeaderPossible(NodeView view)
    {
        if (!IsSubjectToFencing(view))
        {
            return null;
        }

        // A leader that is cut off from the DCS might still be accepting writes. That is possible if this node promised
        // that leader not to take over, or if this node is not listed in /failsafe and so was never asked to promise.
        return FailsafePolicy.CheckRestrictions(view) is { } reason ? new Fence(view.At, reason) : null;
    }

    private static Decision? FenceIfAuthorityExpired(NodeView view)
    {
        // A primary whose lock is not confirmed yet still has provisional write authority, so rule F20 fences that
        // primary, not this rule.
        if (!IsSubjectToFencing(view) || !view.Authority.HasExpired(view.At))
        {
            return null;
        }

        return new Fence(
            view.At,
            new Reason(ReasonId.WriteAuthorityExpired, new Facts { Deadline = view.Authority.Until })
        );
    }

    private static Decision? FenceBeforeLeaseExpires(NodeView view)
    {
        // Start early enough for an orderly shutdown to finish before the lease expires. Do not restrict this rule to
        // DCS outages: the lease also expires if the DCS serves reads but rejects writes, as it does when it is out of
        // space.
        if (!IsSubjectToFencing(view) || view.At < view.Authority.FenceAt)
        {
            return null;
        }

        // A fast shutdown archives the last segment, so leave no time for one if a successor may have abandoned it.
        var deadline = EarlyTakeoverPolicy.IsIsolated(view)
            ? Instant.Min(view.Authority.GuardAt, view.At + LeaseTimes.MinFastShutdownTime)
            : view.Authority.GuardAt;
        return new Fence(
            deadline,
            new Reason(ReasonId.LeaseAboutToExpire, new Facts { Deadline = view.Authority.Until }),
            FenceCause.LeaseExpiring
        );
    }

    private static Decision? FenceWithoutWatchdog(NodeView view)
    {
        if (!IsSubjectToFencing(view))
        {
            return null;
        }

        return view.CheckWatchdog() is { } reason ? new Fence(view.Authority.GuardAt, reason) : null;
    }

    private static Decision? FenceIfPromotionStalled(NodeView view)
    {
        var isAlive = view.IsRunning() && !view.IsKilled();
        if (!view.HasLease() || !isAlive || PromotionDeadline.GetExcessiveStall(view) is not { } stall)
        {
            return null;
        }

        // PostgreSQL cannot cancel a promotion, so only the end of its processes ensures that the promotion does not
        // complete later. The deadline leaves time for an immediate shutdown, which also ends a hung restore_command.
        var nextStep = view.State.PromotionProgress.HasStalled
            ? "the leader lock will be released"
            : RestartWithoutCommands;
        return new Fence(
            view.At + LeaseTimes.MinFastShutdownTime,
            new Reason(ReasonId.PromotionStalled, new Facts { Remaining = stall, Text = nextStep }),
            FenceCause.PromotionStalled
        );
    }

    private static Decision? FenceIfLastLeaderCannotStart(NodeView view)
    {
        // A node that loses the lock during a stalled promotion is restarted with the command that hangs. Other
        // standbys are left alone, because one that was restored from a backup needs even a very slow restore_command.
        // A restarted agent has not seen the loss of the lock, but /sync still names the last leader.
        var wasLastLeader =
            view.IsLeaderless() && (view.State.Dcs.Loss?.Leader == view.Self || view.Cluster?.Sync.Leader == view.Self);
        if (!wasLastLeader || view.IsKilled() || PromotionDeadline.GetStartupStall(view) is not { } stall)
        {
            return null;
        }

        return new Fence(
            view.At + LeaseTimes.MinFastShutdownTime,
            new Reason(ReasonId.PromotionStalled, new Facts { Remaining = stall, Text = RestartWithoutCommands }),
            FenceCause.PromotionStalled
        );
    }

    /// <summary>Returns whether the server might be accepting writes and is not bootstrapping.</summary>
    /// <remarks>A bootstrapping server is exempt because no other member can have a copy of its data yet.</remarks>
    private static bool IsSubjectToFencing(NodeView view) =>
        view.MayBeWritable() && view.Authority is not WriteAuthority.Bootstrap;
}

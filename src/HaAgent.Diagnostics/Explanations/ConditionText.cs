using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.Rules.Server;
using HaAgent.Core.State.Election;
using HaAgent.Model.Values;
using static HaAgent.Core.Decider;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Describes the result of a check as a condition with its actual value and its limit.</summary>
/// <remarks>This class decides nothing. It only looks up the values that the rule has compared.</remarks>
internal static class ConditionText
{
    /// <summary>The actual value in the condition of a member that has found the previous primary running.</summary>
    public const string StillWrites = "still accepts writes or sends WAL";

    private const long BytesPerMegabyte = 1024 * 1024;

    /// <summary>The rule by which the leader checks the candidates of a switchover or manual failover.</summary>
    private static readonly Rule TakeoverRule = GetRule(SwitchoverRules.ClearIfNoCandidate);

    public static readonly FailedCondition NoResponse = new(
        GetRule(ElectionRules.CollectPeerPositions).Id,
        "REST API",
        "no response",
        "a response"
    );
    public static readonly FailedCondition NotInRecovery = new(
        GetRule(ElectionRules.YieldToBetterCandidate).Id,
        "role",
        "primary",
        "a standby"
    );
    public static readonly FailedCondition DcsUnavailable = new(
        GetRule(ReplicaRules.WaitForDcs).Id,
        "DCS",
        "unreachable",
        "reachable"
    )
    {
        Kind = ConditionKind.DcsUnavailable,
    };

    public static readonly FailedCondition QuorumLost = new(
        DcsUnavailable.Rule,
        "DCS quorum",
        "lost with the leader's host",
        "a majority of the DCS servers on other hosts"
    );

    public static FailedCondition NoPosition(MemberReport report) =>
        new(
            GetRule(ElectionRules.WaitIfIneligible).Id,
            "WAL position",
            $"not reported (state: {report.State})",
            "a running standby"
        );

    public static string FormatBytes(long bytes) =>
        bytes switch
        {
            1 => "1 byte",
            < BytesPerMegabyte => $"{bytes} bytes",
            _ => $"{bytes} bytes ({bytes / (double)BytesPerMegabyte:0.#} MB)",
        };

    /// <summary>Describes the reason for which an election rule waits.</summary>
    public static FailedCondition Describe(NodeView view, Rule rule, Reason reason)
    {
        var (condition, actual, limit) = DescribeEligibility(view, reason.Id, reason.Facts)
            ?? DescribeRanking(view, reason)
            ?? ("election", view.Describe(reason), "no reason to wait");
        return new FailedCondition(rule.Id, condition, actual, limit) { Kind = GetKind(rule, reason) };
    }

    /// <summary>Describes why the leader would not hand over to a member.</summary>
    /// <param name="view">The leader's view.</param>
    public static FailedCondition Describe(NodeView view, MemberReport member, TakeoverObstacle obstacle)
    {
        var position = member.Answer?.Position ?? default;
        var timeline = member.Answer?.Timeline ?? default;
        var (condition, actual, limit) = obstacle switch
        {
            TakeoverObstacle.NoPosition => ToParts(NoPosition(member)),
            TakeoverObstacle.NotInRecovery => ToParts(NotInRecovery),
            TakeoverObstacle.WriteFault => ("write probe", member.Problem ?? "failing", "succeeding"),
            TakeoverObstacle.NoFailoverTag => NoFailoverTag,
            TakeoverObstacle.WatchdogFailed => ("watchdog", "unusable", "usable (watchdog.mode: required)"),
            TakeoverObstacle.OldTimeline => DescribeTimeline(timeline, Candidates.GetRequiredTimeline(view)),
            _ => DescribeLag(view, position, view.Cluster?.Status.Optime ?? default),
        };
        return new FailedCondition(TakeoverRule.Id, condition, actual, limit);
    }

    /// <summary>Describes a member to which the leader would not switch over, because it is asynchronous.</summary>
    public static FailedCondition DescribeAsynchronous(NodeView view) =>
        Describe(view, TakeoverRule, ReasonId.NotSynchronous);

    /// <summary>Describes a member that neither streams from the leader nor is on its timeline.</summary>
    public static FailedCondition DescribeOtherTimeline(NodeView view, Timeline timeline) =>
        new(
            TakeoverRule.Id,
            "replication",
            timeline.IsKnown
                ? $"not streaming from the leader, and on timeline {timeline}"
                : "not streaming from the leader, and on an unknown timeline",
            $"streaming from the leader, or on its timeline {view.Timeline()}"
        );

    private static ConditionKind GetKind(Rule rule, Reason reason)
    {
        // A manual failover overrides the conditions of this kind.
        if (
            rule.Method == ElectionRules.WaitIfDataIsOutdated
            || reason.Id
                is ReasonId.PrimaryMayBeRunning
                    or ReasonId.PrimaryMissedResume
                    or ReasonId.WaitingForPeerAfterBoot
                    or ReasonId.QuorumNotReached
                    or ReasonId.RecordTooNew
        )
        {
            return ConditionKind.OutdatedData;
        }

        return reason.Id == ReasonId.NoFailoverTag ? ConditionKind.NoFailoverTag : ConditionKind.Other;
    }

    private static (string Condition, string Actual, string Limit) NoFailoverTag =>
        ("nofailover tag", "true", "false, and a failover_priority above 0");

    private static (string Condition, string Actual, string Limit) ToParts(FailedCondition failed) =>
        (failed.Condition, failed.Actual, failed.Limit);

    private static (string Condition, string Actual, string Limit)? DescribeEligibility(
        NodeView view,
        ReasonId id,
        Facts facts
    ) =>
        id switch
        {
            ReasonId.PauseReplica => ("maintenance mode", "on", "off (haagentctl resume)"),
            ReasonId.NoFailoverTag => NoFailoverTag,
            ReasonId.UnsupportedSettings => ("unsupported settings", $"{facts.Text}", "none"),
            ReasonId.WatchdogUnusable => ("watchdog", $"{facts.Text}", "usable (watchdog.mode: required)"),
            ReasonId.PromotionKeepsFailing => ("last promotion", "failed or timed out", "a wait of one ttl"),
            ReasonId.NotListedInFailsafe => ("/failsafe key", "does not list this member", "listed"),
            ReasonId.FailsafePromiseActive => (
                "failsafe promise",
                $"given to {facts.Node} for another {FormatSeconds(facts.Deadline - view.At)}",
                "none"
            ),
            ReasonId.Abstaining => ("abstention", "has just lost, released or missed the leader lock", "none"),
            ReasonId.PositionUnknown => ("WAL position", "unknown", "known"),
            ReasonId.NotSynchronous => (
                "replication mode",
                $"asynchronous (/sync lists {FormatSyncStandbys(view)})",
                "listed in /sync (synchronous_mode)"
            ),
            ReasonId.LagTooLarge => DescribeLag(view, facts.LocalLsn, facts.OtherLsn),
            ReasonId.TimelineBehind => DescribeTimeline(facts.LocalTimeline, facts.OtherTimeline),
            ReasonId.QuorumNotReached => (
                "quorum votes",
                $"{facts.Text} missing",
                $"none missing (quorum {view.Cluster?.Sync.Quorum} among {FormatSyncStandbys(view)})"
            ),
            ReasonId.WaitingForReclaim => (
                "DCS rollback",
                $"the primary may reclaim the lock for another {FormatSeconds(facts.Remaining)}",
                "a wait of one ttl"
            ),
            ReasonId.StillReceivingWal => ("previous primary", StillWrites, "stopped on its host"),
            ReasonId.PrimaryMayBeRunning => ("previous primary", "may not have been fenced", "stopped on its host"),
            ReasonId.PrimaryMissedResume => (
                "previous primary",
                $"{facts.Node} has not responded since the pause ended, and is not fenced in a pause",
                "stopped or in recovery, or a manual failover"
            ),
            ReasonId.WaitingForPeerAfterBoot => (
                "wait after a boot",
                $"the agent of {facts.Text} has not confirmed that it uses this etcd",
                $"its response. Only if that host is switched off and has not been recovered, run \"haagentctl failover --candidate {view.Self} --force\""
            ),
            ReasonId.LeaseExpiredEarly => (
                "revoked lease",
                $"{facts.Node} may rely on it for another {FormatSeconds(facts.Remaining)}",
                "a wait of one ttl"
            ),
            ReasonId.PeerIsPrimary or ReasonId.PrimaryStillAlive => (
                "other primary",
                $"{facts.Node} runs as primary",
                "none"
            ),
            ReasonId.RewindNeeded or ReasonId.DataDiverged => (
                "timeline",
                "diverged from the leader's",
                "rewound or reinitialized"
            ),
            ReasonId.DataBehind => (
                "restored or reverted data",
                $"the WAL ends at {facts.LocalLsn} on timeline {facts.LocalTimeline}",
                $"at least {facts.OtherLsn} on timeline {facts.OtherTimeline}, which this member had reached"
            ),
            ReasonId.WalDamaged => (
                "local WAL",
                $"damaged at {facts.LocalLsn}",
                $"intact up to {facts.OtherLsn}, which this member had received"
            ),
            ReasonId.RecordTooNew => ("stored format", $"{facts.Text}", "a version that this member reads"),
            ReasonId.StandbyConfigLost => (
                "standby_cluster",
                "lost in a rollback of the DCS",
                "removed by an operator"
            ),
            ReasonId.DataUnverified => (
                "data directory",
                "may have been replaced since /sync listed this member",
                "caught up with a primary"
            ),
            ReasonId.NewerTimelineKnown => (
                "timeline",
                $"{facts.LocalTimeline}",
                $"at least {facts.OtherTimeline}, which the cluster has reached"
            ),
            ReasonId.BehindStoppedLeader => (
                "WAL position",
                $"{facts.LocalLsn} on timeline {facts.LocalTimeline}",
                $"at least {facts.OtherLsn} on timeline {facts.OtherTimeline}, where {facts.Node} was shut down cleanly"
            ),
            ReasonId.PeerHasMoreWal or ReasonId.BehindReleasedLeader => DescribePosition(facts),
            _ => null,
        };

    private static (string Condition, string Actual, string Limit)? DescribeRanking(NodeView view, Reason reason)
    {
        var facts = reason.Facts;
        var rival = reason.Facts.Node;
        var response = Candidates.GetReading(view, rival)?.Response as PeerResponse.Answered;
        return reason.Id switch
        {
            ReasonId.PeerIsAhead when facts.OtherLsn <= facts.LocalLsn => (
                "timeline",
                $"{view.Timeline()}, past its switch point",
                $"{response?.Timeline}, as on {rival}"
            ),
            ReasonId.PeerIsAhead => DescribePosition(facts),
            ReasonId.PeerIsInPreferredSite => (
                "site",
                view.Cluster?.FindMember(view.Self)?.Site ?? "none",
                $"{Candidates.GetPreferredSite(view)}, as on {rival}, which has the same WAL"
            ),
            ReasonId.PeerHasHigherPriority => (
                "failover_priority",
                $"{view.Settings.Tags.FailoverPriority}",
                $"at least {response?.Tags.FailoverPriority}, as on {rival}, which has the same WAL"
            ),
            ReasonId.ReplayPaused => ("WAL replay", "paused", $"running, as on {rival}, which has the same WAL"),
            ReasonId.PeerIsHealthier => ("write probe", "failing", $"succeeding, as on {rival}"),
            ReasonId.PeerHasMoreSlots => (
                "copies of logical slots",
                SlotCopies.GetRequired(view).GetMissingSlots(view.Self) is { IsEmpty: false } missing
                    ? $"lacks {string.Join(", ", missing)}"
                    : "not reported",
                $"as many as on {rival}"
            ),
            ReasonId.PeerHasLessToReplay => (
                "replay position",
                $"{view.Sql()?.Replayed}",
                $"close to {response?.Replayed}, as on {rival}"
            ),
            ReasonId.YieldingToRequestedCandidate => ("requested candidate", $"{rival}", "none, or this member"),
            _ => null,
        };
    }

    private static (string Condition, string Actual, string Limit) DescribePosition(Facts facts) =>
        (
            "WAL position",
            $"{facts.LocalLsn}, {FormatBytes(facts.OtherLsn.AheadOf(facts.LocalLsn).Value)} behind {facts.Node}",
            $"at least {facts.OtherLsn}"
        );

    private static (string Condition, string Actual, string Limit) DescribeLag(
        NodeView view,
        Lsn position,
        Lsn published
    ) =>
        (
            "replication lag",
            $"{FormatBytes(published.AheadOf(position).Value)} behind the leader's last published position",
            $"at most {FormatBytes(view.Settings.MaximumLagOnFailover.Value)}, by maximum_lag_on_failover"
        );

    private static (string Condition, string Actual, string Limit) DescribeTimeline(
        Timeline actual,
        Timeline required
    ) => ("timeline", actual.IsKnown ? $"{actual}" : "unknown", $"at least {required}, by check_timeline");

    private static string FormatSyncStandbys(NodeView view) =>
        view.Cluster?.Sync.Voters is { IsEmpty: false } voters ? string.Join(", ", voters) : "no standby";

    private static string FormatSeconds(TimeSpan time) => $"{Math.Max(0, time.TotalSeconds):0} s";
}

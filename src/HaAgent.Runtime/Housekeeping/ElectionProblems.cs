using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.Rules.Election;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using static HaAgent.Model.Findings.FindingCatalog;
using static HaAgent.Runtime.Housekeeping.FindingFactory;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Finds what keeps a cluster without a leader from electing one. The functions are pure.</summary>
internal static class ElectionProblems
{
    /// <summary>Until an election has lasted this long, it is no problem that this member cannot win it.</summary>
    private static readonly TimeSpan NormalElectionTime = TimeSpan.FromSeconds(5);

    public static Finding? FindElectionBlocker(NodeView view)
    {
        if (LockReclaim.GetDeadline(view) is not null)
        {
            return ElectionBlocked.Critical(
                "the DCS was restored or wiped: waiting up to one ttl for the primary to reclaim the leader lock",
                "Wait for that time.",
                command: null
            );
        }

        var obstacle = FindObstacle(view);

        // The usual advice is a failover, and one to this member could replace the cluster's data with another's.
        // A former standby cluster is expected to be on its source's timeline, and has advice of its own.
        if (obstacle is { Id: not ReasonId.StandbyConfigLost } && IsUnrecorded(view, view.Timeline()))
        {
            return ElectionBlocked.Critical(
                $"the server is on timeline {view.Timeline()}, which no leader of this cluster has recorded",
                "It may have replayed the WAL of another cluster. Prefer another member, or check this one's data first.",
                new AdviceCommands(view.Scope, view.Self).List()
            );
        }

        return obstacle is { } reason ? Report(view, ElectionBlocked, reason, GetMemberForAdvice(view, reason)) : null;
    }

    public static Finding? FindPauseProblem(NodeView view)
    {
        if (!view.IsPaused())
        {
            return null;
        }

        if (!view.IsRunning() && EarlyTakeoverPolicy.CheckDeposed(view) is { } deposed)
        {
            return Report(view, NotCandidate, deposed, view.Self);
        }

        if (!view.IsLeaderlessFor(NormalElectionTime))
        {
            return null;
        }

        var writer = OtherWriters.FindObstacle(view, ElectionRules.GetWriterCheck(view));
        if (writer is null || !view.IsRequestedCandidate())
        {
            return AskOperator(view, ElectionBlocked, "no leader is elected during a pause", Waits.Pause, view.Self);
        }

        // Each new poll makes the evidence NotPolled for a moment, which must not change the text.
        var isUnreachable = writer.Evidence is WriterEvidence.NotFencedInPause or WriterEvidence.NotPolled;
        return isUnreachable && !Eligibility.IsManualFailoverCandidate(view)
            ? ElectionBlocked.Critical(
                $"the switchover waits, because {writer.Description} does not respond and is not fenced during a pause",
                "Make sure that its PostgreSQL is stopped. Then fail over.",
                new AdviceCommands(view.Scope, FindMemberWithMostWal(view)).Failover()
            )
            : Report(view, ElectionBlocked, writer.ToReason(view.At), view.Self);
    }

    /// <summary>Returns the reason to report why this member does not become leader, or null.</summary>
    private static Reason? FindObstacle(NodeView view)
    {
        var immediate = FindImmediateObstacle(view);

        // While the election may still end normally, another member may win it, so eligibility is not reported.
        if (!view.IsLeaderlessFor(NormalElectionTime))
        {
            return immediate;
        }

        // A lasting reason takes precedence, as it does in the check of eligibility.
        if (LastingIneligibility.Find(view) is { } lasting)
        {
            return lasting;
        }

        // The advice for the other obstacles is a failover, without the warning that this wait needs.
        return BootWait.Check(view)
            ?? immediate
            ?? Eligibility.CheckAutomaticFailover(view)
            ?? Eligibility.CheckQuorum(view);
    }

    /// <summary>
    /// Returns an obstacle that is reported from the start of an election: a problem with the local data, or else a
    /// possible other primary that needs an operator. Returns null if there is neither.
    /// </summary>
    private static Reason? FindImmediateObstacle(NodeView view)
    {
        var writer = OtherWriters.FindLastingObstacle(view, ElectionRules.GetWriterCheck(view));
        var needsOperator =
            writer is { IsUnfenced: true } or { Evidence: WriterEvidence.RejectsQuery or WriterEvidence.MissedResume };
        return NewerRecords.Check(view)
            ?? Eligibility.CheckData(view)
            ?? (needsOperator ? writer?.ToReason(view.At) : null);
    }

    /// <summary>Returns the member that the operator's command should name; null if that is not known yet.</summary>
    private static NodeName? GetMemberForAdvice(NodeView view, Reason obstacle)
    {
        var end = Waits.FindEnd(obstacle.Id);
        if (end != Waits.MissingCommits && end != Waits.MissedResume)
        {
            return obstacle.Id == ReasonId.NotListedInFailsafe ? GetMemberToForget(view) : view.Self;
        }

        // Each member publishes its final position within one loop_wait.
        return view.IsLeaderlessFor(view.Settings.LoopWait) ? FindMemberWithMostWal(view) : null;
    }

    /// <summary>Returns the member to which a failover would lose the fewest commits.</summary>
    /// <remarks>Among equals, a member without the <c>nofailover</c> tag is preferred, and then this member.</remarks>
    private static NodeName FindMemberWithMostWal(NodeView view)
    {
        var members =
            from member in view.Cluster?.Members ?? []
            where member.Position.IsKnown && !IsUnrecorded(view, member.Timeline)
            let timeline = member.Timeline
            let walPosition = member.Position
            let mayBePromoted = !member.Tags.NoFailover
            let isSelf = member.Name == view.Self
            orderby timeline descending, walPosition descending, mayBePromoted descending, isSelf descending
            select member.Name;
        return members.FirstOrDefault(view.Self);
    }

    /// <summary>
    /// Returns the member to name in <c>haagentctl forget</c> when <c>/failsafe</c> may not list this member: the best
    /// guess at the leader that may still be primary.
    /// </summary>
    private static NodeName GetMemberToForget(NodeView view)
    {
        // Prefer a listed member that may be a primary without DCS access. Otherwise, take any listed member.
        var absent = view.Cluster?.GetAbsentFailsafeMembers() ?? [];
        var listed = view.Cluster?.Failsafe?.Keys ?? [];
        if (absent.Concat(listed).FirstOrDefault() is { } name)
        {
            return new(name);
        }

        // No list is available, so name the last leader. If this agent has not seen one, the command shows a
        // placeholder that the operator must replace.
        return view.State.Dcs.Loss?.Leader ?? new("PREVIOUS_LEADER");
    }

    private static bool IsUnrecorded(NodeView view, Timeline timeline) =>
        view.Settings.Standby is null
        && view.State.GetOwnTimelines() is { IsNewCluster: false, Cluster: { } cluster } own
        && timeline > Timeline.Max(own.Newest, cluster.HighestTimeline);
}

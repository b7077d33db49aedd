using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using static HaAgent.Model.Findings.FindingCatalog;
using static HaAgent.Runtime.Housekeeping.FindingFactory;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Finds the problems that follow from the view of the HA loop. The functions are pure.</summary>
internal static class NodeProblem
{
    private const int MaxDescribedCauses = 3;

    /// <summary>Returns the findings of this member, including those that the settings silence.</summary>
    public static ImmutableArray<Finding> Find(NodeView view)
    {
        var commands = new AdviceCommands(view.Scope, view.Self);
        if (view.UsesAbandonedDcs())
        {
            return [Report(view, DcsAbandoned, ReasonId.DcsAbandoned, view.Self).From(view.Self)];
        }

        if (view.GetHold() is not null)
        {
            return FindDuringHold(view, commands);
        }

        IEnumerable<Finding?> findings =
        [
            FindDataSafetyProblem(view)
                ?? ServerProblems.FindWriteFault(view)
                ?? ServerProblems.FindDelayedPromotion(view, commands)
                ?? ReplicationProblems.NoteBlockedCommits(view, ServerProblems.FindRepairProblem(view))
                ?? ServerProblems.FindServerProblem(view, commands)
                ?? ElectionProblems.FindPauseProblem(view),
            ReplicationProblems.FindSyncProblem(view),
            ReplicationProblems.FindCascadeCycle(view),
            AgentProblems.FindSubstituteDcs(view),
            .. SlotProblems.Find(view, commands),
            .. AgentProblems.Find(view, commands),
        ];
        return [.. findings.OfType<Finding>().Select(finding => finding.From(view.Self))];
    }

    /// <summary>Returns whether the data directory or the local server has a problem.</summary>
    public static bool HasServerProblem(NodeView view) =>
        (ServerProblems.FindRepairProblem(view) ?? ServerProblems.FindServerProblem(view, new(view.Scope, view.Self)))
            is not null;

    /// <summary>Returns what this member reports in its metrics and events, each cause before its symptoms.</summary>
    public static ImmutableArray<Finding> GetReported(NodeView view) =>
        [.. GroupReported(view).SelectMany(problem => problem.Findings)];

    private static ImmutableArray<FindingGroup> GroupReported(NodeView view) =>
        FindingGroup.Create(
            from finding in Find(view).Concat(view.CheckFindings)
            where !view.Settings.SilencedFindings.Contains(finding.Id)
            select view.Settings.Platform.Adapt(finding, view.Scope).ToPrintable() with
            {
                Detail = null,
            }
        );

    /// <summary>Returns the text of the member key that <c>haagentctl list</c> shows; null without a fault.</summary>
    /// <remarks>It omits the evidence, because each change of the text is a write to the DCS.</remarks>
    public static string? Describe(NodeView view)
    {
        // A write fault is listed even as a symptom, because only its text states whether there will be a failover.
        var causes =
            from problem in GroupReported(view)
            from cause in problem.Symptoms.Where(IsWriteFault).Concat(problem.Causes)
            where cause.IsFault && !cause.Kind.Has(FindingTraits.InTable)
            where !IsDescribedByOtherMember(cause)
            let subject = cause.Member is null || cause.Member == view.Self.Value ? "" : $"member {cause.Member}: "
            select $"{subject}{cause.Cause} [{cause.Id}]. {cause.DescribeRemedy()}";
        var text = string.Join(Finding.Separator, causes.Take(MaxDescribedCauses));
        return text.Length > 0 ? text : null;

        static bool IsWriteFault(Finding finding) => finding.Kind == FindingCatalog.WriteFault;

        // That member knows the cause, while this one may see only a symptom.
        bool IsDescribedByOtherMember(Finding finding)
        {
            if (finding.Member == view.Self.Value)
            {
                return false;
            }

            var other = view.Cluster?.Members.FirstOrDefault(member => member.Name.Value == finding.Member);
            return other is not null && other.ParseRecord().GetText("haagent", "problem") is not null;
        }
    }

    private static ImmutableArray<Finding> FindDuringHold(NodeView view, AdviceCommands commands)
    {
        // Without a leader, the operation must be resumed instead.
        var mustResume = view.Cluster is { IsUnlocked: true } cluster && cluster.Operations.Last?.CanContinue == true;
        var missed =
            !view.IsCuttingOver() && !mustResume
                ? Report(view, DataUnusable, ReasonId.GenerationMissed, view.Self)
                : null;
        var findings = AgentProblems.Find(view, commands).Prepend(missed);
        return [.. findings.OfType<Finding>().Select(finding => finding.From(view.Self))];
    }

    private static Finding? FindDataSafetyProblem(NodeView view)
    {
        // A restored backup is in recovery during a bootstrap, but is no candidate in an election.
        var isCandidate = view.IsReplica() && view.State.Procedure is not { CreatesCluster: true };
        var isInElection = isCandidate && view.IsLeaderless() && !view.IsPaused();
        if (isInElection && ElectionProblems.FindElectionBlocker(view) is { } blocker)
        {
            return blocker;
        }

        if (view.State.Data.Record.HasNewerHistory || (view.HasDiverged() && view.HasNewerHistory()))
        {
            const string Cause =
                "the local history may be newer than the leader's, or has acknowledged commits that the leader lacks, so it is neither rewound nor removed; "
                + "decide which history to keep (docs/maintain/restore.md)";
            return ReplicationProblems.NoteBlockedCommits(
                view,
                AskOperator(view, NewerHistory, Cause, Waits.UnusableData, view.Self)
            );
        }

        return null;
    }
}

using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Diagnostics.Explanations;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>Checks that the leader can be replaced, with the forecast of <c>haagentctl why</c>.</summary>
internal static class FailoverChecks
{
    private const string Advice = "Run haagentctl why to see each failed condition, and see the member's log.";

    public static IEnumerable<Finding> CheckFailover(ClusterEvidence evidence)
    {
        if (evidence.Survey is not { } survey)
        {
            return [Finding.Unknown("no election can be predicted without the DCS", "See the check dcs_quorum.")];
        }

        // The checks members and leader report these situations.
        var isSingleNode = survey.Cluster.Members.Length < 2 && evidence.FindMissingMembers().Count == 0;
        var hasNoFailover = survey.Settings.Pause || isSingleNode;
        if (hasNoFailover || survey.Cluster.IsUnlocked || evidence.HasLeaderChanged)
        {
            return [];
        }

        var warnings =
            from faulty in ClusterExplainer.FindFaultyCandidates(survey)
            select Finding.Warning($"the member cannot be promoted: {faulty.Cause}", Advice) with
            {
                Member = faulty.Name.Value,
            };
        return [CheckSuccessor(evidence, ClusterExplainer.Explain(survey)), .. warnings];
    }

    private static Finding CheckSuccessor(ClusterEvidence evidence, ClusterExplanation why)
    {
        if (!why.Successors.IsEmpty)
        {
            return Finding.Ok($"{string.Join(" or ", why.Successors)} would take over if {why.Leader} failed");
        }

        if (why.Members.FirstOrDefault(member => member.Verdict == MemberVerdict.Unknown) is { } unreachable)
        {
            return Finding.Unknown(
                $"{unreachable.Name} does not respond, and no other member would be promoted",
                "See the check members."
            );
        }

        var causes = why
            .Members.Where(member => member.Verdict != MemberVerdict.Leader)
            .Select(member => $"{member.Name}: {DescribeCause(evidence, member)}")
            .DefaultIfEmpty("all other members are down or cannot reach the DCS");
        return Finding.Critical(
            $"no member would be promoted if {why.Leader} failed ({string.Join("; ", causes)})",
            Advice
        );
    }

    /// <summary>Prefers the member's own problem, because a critical finding precedes the warning about it.</summary>
    private static string DescribeCause(ClusterEvidence evidence, MemberExplanation explained)
    {
        var member = evidence.Members.First(member => member.Name == explained.Name);
        var condition = explained.FailedConditions[0];
        return MemberChecks.CheckMember(member, evidence) is { Status: not CheckStatus.Ok } problem
            ? problem.Message
            : $"{condition.Condition}: {condition.Actual}";
    }
}

using HaAgent.Model.Findings;
using HaAgent.Model.Formats;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Finds the defaults of <c>synchronous_commit</c> that take commits out of synchronous replication.</summary>
internal static class LocalCommits
{
    /// <summary>Returns a clause that names all such defaults; null if none is known.</summary>
    public static string? Describe(ClusterSurvey survey)
    {
        var targets = FindTargets(survey).ToList();
        if (IsServerWide(survey))
        {
            targets.Insert(0, "the server");
        }

        return IsSynchronous(survey) && targets.Count > 0 ? DescribeTarget(string.Join(", ", targets)) : null;
    }

    public static IEnumerable<Finding> Find(ClusterSurvey survey)
    {
        if (!IsSynchronous(survey))
        {
            yield break;
        }

        if (IsServerWide(survey))
        {
            yield return Report("the server", "Unless that is intended, set it to on where it is set.", command: null);
        }

        var leader = survey.Cluster.LeaderName;
        foreach (var target in FindTargets(survey))
        {
            var reset = $"ALTER {target} RESET synchronous_commit";
            yield return Report(
                target,
                "Unless that is intended, reset it, and let the clients connect again.",
                leader.IsNone ? null : survey.GetCommands(leader).Query(reset)
            );
        }
    }

    private static Finding Report(string target, string advice, string? command) =>
        FindingCatalog.LocalCommits.Warning(
            $"{DescribeTarget(target)}, so a failover can lose its acknowledged commits",
            advice,
            command
        );

    private static string DescribeTarget(string target) =>
        $"synchronous_commit is local or off for {PrintableText.Escape(target)}";

    private static bool IsSynchronous(ClusterSurvey survey) => survey.Settings is { Sync.IsOn: true, Standby: null };

    private static bool IsServerWide(ClusterSurvey survey) => GetLeaderKnowledge(survey) is { CommitsLocally: true };

    /// <summary>The defaults are replicated, so the standbys can answer for a leader that does not.</summary>
    private static IEnumerable<string> FindTargets(ClusterSurvey survey)
    {
        var targets = GetLeaderKnowledge(survey)?.LocalCommitTargets
            ?? survey.Reports.SelectMany(report => report.Knowledge?.LocalCommitTargets ?? []);
        return targets.OfType<string>().Distinct().Order(StringComparer.Ordinal);
    }

    private static LocalKnowledge? GetLeaderKnowledge(ClusterSurvey survey) =>
        survey.GetReport(survey.Cluster.LeaderName).Knowledge;
}

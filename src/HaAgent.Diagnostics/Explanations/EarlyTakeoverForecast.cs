using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>States whether an early takeover would happen now, from what the members have published.</summary>
internal static class EarlyTakeoverForecast
{
    /// <summary>Returns a sentence for <c>why</c>; null without a leader, or if the subject does not arise.</summary>
    public static string? Describe(ClusterSurvey survey)
    {
        if (
            survey.Cluster.IsUnlocked
            || survey.Settings is { EarlyTakeover: EarlyTakeoverMode.Off, Sync.Mode: not SyncMode.On }
        )
        {
            return null;
        }

        return FindObstacle(survey) is { } obstacle
            ? $"A lost host would be replaced when its lease ends, not by an early takeover: {obstacle}."
            : "A lost host would be replaced by an early takeover, without waiting for its lease.";
    }

    public static IEnumerable<Finding> Find(ClusterSurvey survey)
    {
        var mode = survey.Settings.EarlyTakeover;

        // A missing synchronous standby has a finding of its own.
        var lacksStandby = survey.Settings.Sync.Mode == SyncMode.On && survey.Cluster.Sync.Voters.IsEmpty;
        if (survey.Cluster.IsUnlocked || mode == EarlyTakeoverMode.Off || lacksStandby)
        {
            yield break;
        }

        yield return FindObstacle(survey) switch
        {
            null => FindingCatalog.EarlyTakeover.Ok("an early takeover is ready"),
            var obstacle when mode == EarlyTakeoverMode.Observe => FindingCatalog.EarlyTakeover.Ok(
                $"no early takeover, because {obstacle}"
            ),
            var obstacle => FindingCatalog.EarlyTakeover.Warning(
                $"no early takeover would happen, because {obstacle}",
                "a lost host would be replaced when its lease ends",
                "Remove the cause, or set haagent.early_takeover to off.",
                survey.GetCommands(survey.Cluster.LeaderName).Why()
            ),
        };
    }

    private static string? FindObstacle(ClusterSurvey survey) =>
        survey.Settings.EarlyTakeover switch
        {
            EarlyTakeoverMode.Off => "haagent.early_takeover is off",
            EarlyTakeoverMode.Observe => FindMemberObstacle(survey) ?? "haagent.early_takeover is observe",
            _ => FindMemberObstacle(survey),
        };

    private static string? FindMemberObstacle(ClusterSurvey survey)
    {
        var cluster = survey.Cluster;
        if (cluster.LeaderMember is { IsReadyForTakeover: false } leader)
        {
            return leader.RunsHaAgent
                ? leader.EarlyTakeover ?? $"{leader.Name} has not applied the setting"
                : $"{leader.Name} runs Patroni";
        }

        // A member key outlives its agent, so count only the standbys that respond.
        var statuses = cluster
            .Members.Where(member => member.Name != cluster.LeaderName && cluster.Sync.Lists(member.Name))
            .Where(member => survey.Reports.Any(report => report.Name == member.Name && report.Error is null))
            .Select(member => member.EarlyTakeover)
            .ToList();
        return statuses.Contains(Member.EarlyTakeoverReady)
            ? null
            : statuses.FirstOrDefault() ?? "no synchronous standby is ready";
    }
}

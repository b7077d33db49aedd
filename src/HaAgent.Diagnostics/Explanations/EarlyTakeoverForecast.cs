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

        if (FindObstacle(survey) is { } obstacle)
        {
            return $"There would be no early takeover, because {obstacle}.";
        }

        // The leader's host often runs a server of the DCS too.
        return survey.Names.Any(name => survey.HasFinding(name, FindingCatalog.DcsServerDown))
            ? "A server of the DCS is down. An early takeover would replace the primary's host only if the DCS keeps its quorum without that host."
            : "If the primary's host were lost, it would be replaced by an early takeover, without waiting for its lease.";
    }

    public static IEnumerable<Finding> Find(ClusterSurvey survey)
    {
        var mode = survey.Settings.EarlyTakeover;
        if (survey.Cluster.IsUnlocked || mode == EarlyTakeoverMode.Off)
        {
            yield break;
        }

        // A missing synchronous standby has a finding of its own, and a new one publishes its status within moments.
        var lacksStandby = survey.Settings.Sync.Mode == SyncMode.On && GetStandbyStatuses(survey) is [];
        yield return FindObstacle(survey) switch
        {
            null => FindingCatalog.EarlyTakeover.Ok("an early takeover is ready"),
            var obstacle when mode == EarlyTakeoverMode.Observe || lacksStandby || survey.Settings.Pause =>
                FindingCatalog.EarlyTakeover.Ok($"there would be no early takeover, because {obstacle}"),
            var obstacle => FindingCatalog.EarlyTakeover.Warning(
                $"no early takeover would happen, because {obstacle}",
                "a failover after the loss of the primary's host would wait for its lease",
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
        // The members publish this obstacle too, but only after the command that pauses has returned.
        if (survey.Settings.Pause)
        {
            return "the cluster is paused";
        }

        var cluster = survey.Cluster;
        if (cluster.LeaderMember is { IsReadyForTakeover: false } leader)
        {
            return leader.RunsHaAgent
                ? leader.EarlyTakeover ?? $"{leader.Name} has not applied the setting"
                : $"{leader.Name} runs Patroni";
        }

        var statuses = GetStandbyStatuses(survey);
        return statuses.Contains(Member.EarlyTakeoverReady)
            ? null
            : statuses.FirstOrDefault() ?? "no synchronous standby is ready";
    }

    /// <summary>A member key outlives its agent, so only the synchronous standbys that respond count.</summary>
    private static List<string> GetStandbyStatuses(ClusterSurvey survey) =>
        [
            .. from member in survey.Cluster.Members
            where member.Name != survey.Cluster.LeaderName && survey.Cluster.Sync.Lists(member.Name)
            where survey.Reports.Any(report => report.Name == member.Name && report.Error is null)
            where member.EarlyTakeover is not null || !member.RunsHaAgent
            select member.EarlyTakeover ?? $"{member.Name} runs Patroni",
        ];
}

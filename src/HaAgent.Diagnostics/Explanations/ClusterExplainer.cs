using System.Collections.Immutable;
using HaAgent.Core;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Explains what a cluster is doing and would do if its leader failed. The functions are pure.</summary>
public static class ClusterExplainer
{
    private const string LastKnownPause = "The cluster was paused when the DCS was last read.";

    public static ClusterExplanation Explain(ClusterSurvey survey)
    {
        var forecast = FailoverForecast.Predict(survey);
        var successors = forecast.Successors;
        var leader = survey.Cluster.LeaderName;
        var (summary, premise) = DescribeLeader(survey);
        return new ClusterExplanation
        {
            Summary = summary,
            Forecast = $"{premise}, {DescribeOutcome(survey, forecast)}",
            EarlyTakeover = EarlyTakeoverForecast.Describe(survey, forecast),
            StandbyExchange = DescribeStandbyExchange(survey),
            Health = ClusterFindings.Assess(survey),
            Operations = [.. survey.Cluster.Operations.Describe()],
            Leader = leader.IsNone ? null : leader.Value,
            Successors = [.. successors.Select(successor => successor.Name.Value)],
            BytesAtRisk = GetBytesAtRisk(survey, successors),
            AreCommitsProtected = forecast.AreCommitsProtected,
            Members =
            [
                .. survey.Names.Select(name =>
                    ExplainMember(survey, name, forecast.Candidates.FirstOrDefault(candidate => candidate.Name == name))
                ),
            ],
        };
    }

    /// <summary>Explains what the members report while the DCS cannot be read. No election is predicted.</summary>
    /// <param name="error">Why the DCS cannot be read, as a sentence.</param>
    /// <param name="reports">The reports of the members whose addresses are known; may be empty.</param>
    public static ClusterExplanation ExplainWithoutDcs(
        string scope,
        string error,
        IReadOnlyList<MemberReport> reports,
        AdvicePlatform platform = default
    ) =>
        new ClusterExplanation
        {
            Summary = SummarizeWithoutDcs(reports) + (IsPaused(reports) ? $" {LastKnownPause}" : ""),
            Forecast = "No election can be predicted. A member that cannot reach the DCS is not promoted.",
            Health = Assessment.Create(
                platform.Adapt(ClusterSources.ReadWithoutDcs(reports), scope),
                ClusterFindings.FindWithoutDcs(scope, error, reports).Select(finding => platform.Adapt(finding, scope)),
                []
            ),
            Members = [.. reports.Select(report => ExplainReport(report, MemberVerdict.Unknown))],
        };

    /// <summary>Returns whether the members' responses show that neither a primary nor a standby leader runs.</summary>
    /// <remarks>A single response shows nothing, because that agent may never have seen the other members.</remarks>
    internal static bool ShowsNoPrimary(IReadOnlyList<MemberReport> reports) =>
        reports.Count > 1 && reports.All(report => report.Role is "replica" or "demoted" || report.State == "stopped");

    /// <summary>Returns whether a member still applies a pause, which it remembers while the DCS is down.</summary>
    internal static bool IsPaused(IReadOnlyList<MemberReport> reports) =>
        reports.Any(report => report.Document.IsTrue("pause"));

    /// <summary>Returns a clause such as <c>b would be promoted</c>.</summary>
    internal static string DescribeSuccessors(ClusterSurvey survey, ImmutableArray<CandidateForecast> successors)
    {
        var names = string.Join(" or ", successors.Select(successor => successor.Name));
        var action = survey.Settings.Standby is null ? "would be promoted" : "would become the standby leader";
        return successors.Length == 1
            ? $"{names} {action}"
            : $"{names} {action} (they are equal, and the first to acquire the leader lock wins)";
    }

    /// <summary>Returns a sentence on the WAL that a promotion without a handover would lose.</summary>
    internal static string DescribeLoss(ClusterSurvey survey, ImmutableArray<CandidateForecast> successors)
    {
        var atRisk = GetBytesAtRisk(survey, successors);
        var bytes = ConditionText.FormatBytes(atRisk ?? 0);
        if (survey.Settings.Standby is not null)
        {
            return atRisk is null
                ? "It would receive any WAL that it lacks from the remote primary."
                : $"It lacks {bytes} of WAL, which it would receive from the remote primary.";
        }

        var amount = atRisk switch
        {
            null => "An unknown amount",
            _ when survey.LeaderPosition.IsKnown => bytes,
            _ => $"At least {bytes}",
        };
        var cause = LocalCommits.Describe(survey) ?? "they do not wait for this successor";
        return successors.All(successor => successor.HasAllCommits)
            ? $"{amount} of WAL would be lost; acknowledged commits are protected."
            : $"{amount} of WAL would be lost; acknowledged commits can be lost, because {cause}.";
    }

    /// <summary>Without the leader's position the lag is a lower bound, and a lower bound of 0 says nothing.</summary>
    internal static long? GetBytesAtRisk(ClusterSurvey survey, ImmutableArray<CandidateForecast> successors)
    {
        var bytes = successors.Max(successor => survey.GetLag(successor.Name));
        return survey.LeaderPosition.IsKnown || bytes > 0 ? bytes : null;
    }

    private static string SummarizeWithoutDcs(IReadOnlyList<MemberReport> reports)
    {
        if (ShowsNoPrimary(reports))
        {
            return "The DCS is unavailable. No member runs as primary, so the cluster accepts no writes.";
        }

        var primaries = reports
            .Where(report => report.RunsPrimary)
            .Select(report => $" {report.Name} runs as primary.")
            .DefaultIfEmpty(reports.Count > 1 ? " No member that responds runs as primary." : "");
        return $"The DCS is unavailable, so the leader is unknown.{string.Concat(primaries)}";
    }

    private static (string Summary, string Premise) DescribeLeader(ClusterSurvey survey)
    {
        var leader = survey.Cluster.LeaderName;
        if (leader.IsNone)
        {
            return ("The cluster has no leader.", "In an election now");
        }

        if (survey.GetReport(leader).Error is not null)
        {
            return (
                $"{leader} holds the leader lock, but does not respond.",
                $"When the lease of {leader} expires, unless its PostgreSQL still responds as a primary"
            );
        }

        return ($"{leader} is the {DescribeLeadership(survey)}.", $"If {leader} failed now");
    }

    private static string DescribeOutcome(ClusterSurvey survey, FailoverForecast forecast)
    {
        var successors = forecast.Successors;
        if (!successors.IsEmpty)
        {
            var caveat =
                forecast.Quorum == QuorumOutcome.Unknown ? " Whether the DCS would keep its quorum is unknown." : "";
            return $"{DescribeSuccessors(survey, successors)}. {DescribeLoss(survey, successors)}{caveat}";
        }

        var subject = forecast.MayHaveUnknownSuccessor ? "no member that responded" : "no member";
        return forecast.DescribeObstacles() is { } obstacles
            ? $"{subject} would be promoted ({obstacles})."
            : "no member would be promoted, because there is no other member.";
    }

    private static string? DescribeStandbyExchange(ClusterSurvey survey) =>
        survey.GetReport(survey.Cluster.LeaderName).Knowledge is { IsFastExchangeSpent: true }
            ? "There would be no fast exchange of a stalled standby, because the last one was less than haagent.min_failover_interval ago."
            : null;

    private static string DescribeLeadership(ClusterSurvey survey) =>
        (survey.Settings.Standby, survey.Settings.Sync.Mode) switch
        {
            (not null, _) => "standby leader",
            (_, SyncMode.Off) =>
                "leader, with asynchronous replication: a failover can lose acknowledged commits, unless you turn on synchronous_mode",
            _ when DescribeMissingStandby(survey) is { } consequence =>
                $"leader, but has no synchronous standby, so {consequence}",
            _ when LocalCommits.Describe(survey) is { } cause =>
                $"leader, but {cause}, so those commits do not wait for a standby",
            (_, SyncMode.Quorum) => "leader, with quorum commit",
            _ => "leader, with synchronous replication",
        };

    /// <summary>Returns what happens to commits without a synchronous standby; null if there may be one.</summary>
    private static string? DescribeMissingStandby(ClusterSurvey survey)
    {
        var leader = survey.GetReport(survey.Cluster.LeaderName);
        if (!leader.RunsPrimary || leader.HasSynchronousStandby)
        {
            return null;
        }

        var requiresStandby = leader.Knowledge?.RequiresStandby
            ?? (survey.Settings.Sync.IsStrict || survey.Cluster.Sync.Voters.Any());
        return requiresStandby ? "commits wait" : "acknowledged commits may exist on this one host only";
    }

    /// <param name="forecast">Null for the leader.</param>
    private static MemberExplanation ExplainMember(ClusterSurvey survey, NodeName name, CandidateForecast? forecast)
    {
        var member = survey.Cluster.FindMember(name);
        var explanation = ExplainReport(survey.GetReport(name), forecast?.Verdict ?? MemberVerdict.Leader);
        return explanation with
        {
            Role = explanation.Role ?? member?.RoleText,
            LagBytes = forecast is null ? null : survey.GetLag(name),
            FailedConditions = forecast?.FailedConditions ?? [],
        };
    }

    private static MemberExplanation ExplainReport(MemberReport report, MemberVerdict verdict) =>
        new()
        {
            Name = report.Name.Value,
            Verdict = verdict,
            Role = report.Role,
            State = report.Answer is { IsStreaming: true } && report.State == "running" ? "streaming" : report.State,
            Timeline = report.Answer?.Timeline.IsKnown == true ? report.Answer.Timeline.Value : null,
            Lsn = report.Answer?.Position.IsKnown == true ? report.Answer.Position.ToString() : null,
            Rule = report.Rule,
            RuleDescription = Decider
                .RuleSets.SelectMany(ruleSet => ruleSet.Rules)
                .FirstOrDefault(rule => rule.Id == report.Rule)
                ?.Description,
            Reason = report.Reason,
            Missing = DescribeMissing(report),
        };

    private static string? DescribeMissing(MemberReport report) =>
        report switch
        {
            { Error: { } error } => $"It does not respond: {error.TrimEnd('.')}.",
            { IsPatroni: true } => "It runs Patroni, which reports no rule. HaAgent's rules are applied to its status.",
            { Knowledge: null } => "Its agent is starting, so the checks of its data directory are not shown.",
            _ => null,
        };
}

using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Lists what is wrong or unknown in a cluster, one sentence each, the most likely cause first.</summary>
internal static class ClusterFindings
{
    /// <summary>The default size of a WAL segment. A smaller replay backlog is normal under load.</summary>
    private const long MaxUnreplayedBytes = 16 << 20;

    public static IEnumerable<string> Find(ClusterSurvey survey) =>
        [
            .. survey.Cluster.Unreadable.Select(record =>
                $"The DCS record {record.Key} is unreadable: {record.Problem}."
            ),
            .. survey
                .Names.Select(name => FindFault(survey.GetReport(name)) ?? FindReplicationFault(survey, name))
                .OfType<string>(),
            .. FindAbsentMembers(survey)
                .Select(name => $"{name} has no member key: its agent is down or cannot reach the DCS."),
            .. FindOperatorActions(survey),
        ];

    /// <summary>Returns the most important fault that a member's report shows by itself, or null.</summary>
    public static string? FindFault(MemberReport report) =>
        report switch
        {
            { Error: { } error } => $"{report.Name} does not respond: {error.TrimEnd('.')}.",
            { Knowledge.IsLoopStalled: true } => $"The agent of {report.Name} responds, but its HA loop has stopped.",
            { Knowledge.FailedConditions: [{ Kind: ConditionKind.DcsUnavailable }] } => report.Problem is null
                ? $"{report.Name} cannot reach the DCS."
                : $"{report.Name} cannot reach the DCS. It reports: {report.Problem}.",
            { Problem: { } problem } => $"{report.Name}: {problem}.",
            { State: "unknown" } => $"PostgreSQL on {report.Name} does not respond to its agent.",
            { State: not "running", Reason: { } reason } =>
                $"The state of {report.Name} is \"{report.State}\": {reason.TrimEnd('.')}.",
            { State: not "running" } => $"The state of {report.Name} is \"{report.State}\".",
            _ => null,
        };

    /// <summary>Describes a candidate's replay lag if it would delay a promotion; otherwise returns null.</summary>
    public static string? FindReplayBacklog(MemberReport report)
    {
        if (report.Answer is not { Replayed.IsKnown: true, Tags.NoFailover: false } answer)
        {
            return null;
        }

        if (answer.ReplayBlocker is { } session)
        {
            return $"A query of {session} blocks WAL replay on {report.Name}. A failover to it would end that session.";
        }

        var bytes = answer.Position.AheadOf(answer.Replayed).Value;
        var limit = answer.ReplayPaused ? 0 : MaxUnreplayedBytes;
        return bytes > limit
            ? $"{report.Name} must replay {ConditionText.FormatBytes(bytes)} of WAL before it can be promoted."
            : null;
    }

    private static string? FindReplicationFault(ClusterSurvey survey, NodeName name)
    {
        var answer = survey.GetReport(name).Answer;
        if (name == survey.Cluster.LeaderName || answer is null)
        {
            return null;
        }

        var lag = survey.GetLag(name) ?? 0;
        var behind = $"{ConditionText.FormatBytes(lag)} behind";

        // Without the leader's position the lag is only a lower bound.
        var lagClause = survey.LeaderPosition.IsKnown ? $", and is {behind}" : "";
        return answer switch
        {
            { InRecovery: false } => $"{name} runs as primary without the leader lock.",
            { ReplayPaused: true } => $"WAL replay is paused on {name}.",
            { IsWalReceiverHung: true } => $"{name} has a hung WAL receiver{lagClause}.",
            _ when survey.Cluster.IsUnlocked => null,
            { IsStreaming: false, Tags.NoStream: false } => $"{name} is not streaming{lagClause}.",
            _ when survey.HasStalled(name) => $"{name} is connected, but has stopped receiving WAL{lagClause}.",
            _ when lag > survey.Settings.MaximumLagOnFailover.Value =>
                $"{name} is {behind}, which exceeds maximum_lag_on_failover.",
            _ => FindReplayBacklog(survey.GetReport(name)),
        };
    }

    /// <summary>Describes the members that have no key, but that other keys or retained slots still name.</summary>
    private static IEnumerable<string> FindAbsentMembers(ClusterSurvey survey)
    {
        var cluster = survey.Cluster;
        IEnumerable<string> named =
        [
            .. cluster.Sync is { IsActive: true, IsUnreadable: false }
                ? [cluster.Sync.Leader.Value]
                : Array.Empty<string>(),
            .. cluster.Sync.Voters,
            .. cluster.Failsafe?.Keys ?? [],
        ];
        return named
            .Concat(cluster.Status.RetainSlots)
            .ExceptBy(survey.Names.Select(name => name.ToSlotName()), name => new NodeName(name).ToSlotName())
            .Select(name => named.Contains(name) ? name : $"The member with the slot {name}");
    }

    private static IEnumerable<string> FindOperatorActions(ClusterSurvey survey)
    {
        if (survey.Settings.Pause)
        {
            yield return "The cluster is paused (maintenance mode), so there is no automatic failover.";
        }

        if (survey.Cluster.Failover is { IsPresent: true, IsScheduled: false } request)
        {
            yield return $"A {request.Action} has been requested and has not finished.";
        }
    }
}

namespace HaAgent.Core.Explanations;

/// <summary>Lists the steps of a switchover or a manual failover for the operator.</summary>
internal static class DryRunSteps
{
    /// <param name="action"><c>switchover</c> or <c>failover</c>.</param>
    /// <param name="successor">The name of the new leader, or the alternatives.</param>
    public static IEnumerable<string> List(ClusterSurvey survey, string action, string successor)
    {
        var leader = survey.Cluster.LeaderName;
        var isStandbyCluster = survey.Settings.Standby is not null;
        yield return $"The {action} request is written to the DCS.";
        if (survey.LeaderPosition.IsKnown && !isStandbyCluster)
        {
            yield return $"{leader} runs a checkpoint while it still accepts writes.";
            yield return $"{leader} shuts PostgreSQL down cleanly, which disconnects its clients.";
            yield return $"{leader} waits until {successor} has all WAL, and starts as primary again after a timeout.";
        }

        if (!leader.IsNone)
        {
            yield return survey.LeaderPosition.IsKnown
                ? $"{leader} releases the leader lock."
                : $"{leader} releases the leader lock, or the lock expires.";
        }

        yield return isStandbyCluster
            ? $"{successor} acquires the leader lock and follows the remote primary."
            : $"{successor} acquires the leader lock and is promoted to a new timeline.";
        yield return survey.LeaderPosition.IsKnown
            ? $"{leader} and the other members follow the new leader."
            : "The other members follow the new leader. A member with more WAL must first be rewound or reinitialized.";
    }
}

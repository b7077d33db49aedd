using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Lists the steps of a switchover or a manual failover for the operator.</summary>
internal static class DryRunSteps
{
    /// <param name="successors">The new leader, or the alternatives.</param>
    public static IEnumerable<string> List(ClusterSurvey survey, bool isSwitchover, ImmutableArray<NodeName> successors)
    {
        var leader = survey.Cluster.LeaderName;
        var successor = string.Join(" or ", successors);
        var isStandbyCluster = survey.Settings.Standby is not null;
        var stopsPrimary = survey.LeaderPosition.IsKnown && !isStandbyCluster;
        var leaderRouting = stopsPrimary ? GetRouting(leader) : null;

        // A failover never waits for a pooler.
        var pausesPoolers = isSwitchover && leaderRouting is { PausesPoolers: true };
        yield return $"The {(isSwitchover ? "switchover" : "failover")} request is written to the DCS.";
        if (stopsPrimary)
        {
            yield return isSwitchover
                ? $"While it still accepts writes, {leader} runs a checkpoint and waits until {successor} has replayed it."
                : $"{leader} runs a checkpoint while it still accepts writes.";
            if (pausesPoolers)
            {
                yield return $"{leader} pauses PgBouncer, and waits a limited time for the open transactions.";
            }

            yield return pausesPoolers
                ? $"{leader} shuts PostgreSQL down cleanly. Clients of a paused pooler wait; others are disconnected."
                : $"{leader} shuts PostgreSQL down cleanly, which disconnects its clients.";
            yield return $"{leader} waits until {successor} has all WAL. "
                + $"Only if that times out, {leader} starts as primary again.";
        }

        if (leaderRouting is { HasFloatingIp: true })
        {
            yield return $"{leader} removes the floating IP address.";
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
        if (!isStandbyCluster && successors.All(name => GetRouting(name) is { HasFloatingIp: true }))
        {
            yield return $"{successor} takes the floating IP address.";
        }

        if (!isStandbyCluster && survey.Names.Any(name => GetRouting(name) is { PushesToHaProxy: true }))
        {
            yield return "The agents mark the new primary as up in HAProxy, and the other servers as down.";
        }

        if (pausesPoolers)
        {
            yield return "PgBouncer is resumed when the new primary accepts writes.";
        }

        yield return survey.LeaderPosition.IsKnown
            ? $"{leader} and the other members follow the new leader."
            : "The other members follow the new leader. A member with more WAL must first be rewound or reinitialized.";

        ClientRouting? GetRouting(NodeName name) => survey.GetReport(name).Knowledge?.Routing;
    }
}

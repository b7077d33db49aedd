using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;

namespace HaAgent.Core.Operations;

/// <summary>What operators are told when an admitted request has come to its end: HTTP status and sentence (rest-api.md 10).</summary>
internal static class Endings
{
    public static (int Code, string Text) OfRestart(RestartOutcome outcome) =>
        outcome switch
        {
            RestartOutcome.Done => (200, "restarted successfully"),
            RestartOutcome.StillStarting => (503, "postgres is still starting"),
            _ => (503, "restart failed"),
        };

    /// <returns>Null: it has not come to its end.</returns>
    public static (int Code, string Text)? OfHandOver(ClusterState cluster, OperatorRequest request, NodeName oldLeader)
    {
        var isSwitchover = request is OperatorRequest.Switchover;
        var candidate = request is OperatorRequest.Switchover switchover
            ? switchover.Candidate
            : ((OperatorRequest.Failover)request).Candidate;
        var leader = cluster.LeaderName;
        if (!leader.IsNobody && leader != oldLeader)
        {
            var done = isSwitchover ? "witched over" : "ailed over";
            return candidate.IsNobody || candidate == leader
                ? (200, $"Successfully {(isSwitchover ? "s" : "f")}{done} to \"{leader}\"")
                : (200, $"{(isSwitchover ? "S" : "F")}{done} to \"{leader}\" instead of \"{candidate}\"");
        }

        // The request is gone and the old leader still leads: somebody cleared it unfulfilled.
        return !cluster.Failover.IsPresent && leader == oldLeader && !leader.IsNobody
            ? (503, isSwitchover ? "Switchover failed" : "Failover failed")
            : null;
    }
}

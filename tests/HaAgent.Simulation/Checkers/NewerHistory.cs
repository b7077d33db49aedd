using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>newer-history: no agent rewinds or removes data that is newer than the leader's, unless told to.</summary>
internal sealed class NewerHistory(SimCluster cluster)
{
    /// <summary>
    /// The server is on a higher timeline than the leader, or on another timeline of the same number.
    /// </summary>
    public static bool IsNewer(SimServer server, SimServer leader)
    {
        if (
            server.Directory is not { Branch: { } own, IsBroken: false }
            || leader.Directory.Branch is not { } theirs
            || server.Directory.SystemIdentifier != leader.Directory.SystemIdentifier
        )
        {
            return false;
        }

        return own.Number > theirs.Number || (own.Number == theirs.Number && own.Beginning != theirs.Beginning);
    }

    /// <param name="how">"rewound" or "removed".</param>
    public void Touched(SimServer server, SimServer leader, string how)
    {
        if (IsNewer(server, leader))
        {
            cluster.Violations.Add(
                "newer-history",
                $"{server.Name} on timeline {server.Directory.Branch} was {how} "
                    + $"to follow {leader.Name} on timeline {leader.Directory.Branch}"
            );
        }
    }
}

using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks the invariant "newer-history": an agent does not rewind or remove data that is newer than the leader's unless
/// the operator requests it.
/// </summary>
internal sealed class NewerHistory(SimCluster cluster)
{
    /// <summary>
    /// Returns true if the server is on a higher timeline than the leader, or on a different timeline with the same ID.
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

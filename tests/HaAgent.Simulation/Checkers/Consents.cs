using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that the <c>pre_promote</c> script, if there is one, has succeeded since the promoted node acquired the
/// leader lock.
/// </summary>
internal sealed class Consents(SimCluster cluster)
{
    private readonly HashSet<SimNode> _agreed = [];

    public void Agreed(SimNode node) => _agreed.Add(node);

    /// <summary>
    /// Discards an earlier approval when the node acquires the leader lock again. The loss of the lock does not discard
    /// it, because the holder cannot notice a manual deletion or a DCS wipe immediately.
    /// </summary>
    public void Granted(SimNode node) => _agreed.Remove(node);

    /// <summary>Called when an agent promotes its server.</summary>
    public void Issued(SimNode node)
    {
        if (cluster.Plan.HasScripts && !_agreed.Contains(node))
        {
            cluster.Violations.Add(
                "scripts",
                $"{node} was promoted, but its pre_promote script has not succeeded since it acquired the lock"
            );
        }
    }
}

using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that the <c>pre_promote</c> script, if there is one, has succeeded since the promoted node acquired the
/// leader lock.
/// </summary>
internal sealed class PrePromoteChecker(SimCluster cluster)
{
    private readonly HashSet<SimNode> _approved = [];

    public void OnPrePromoteSucceeded(SimNode node) => _approved.Add(node);

    /// <summary>
    /// Discards an earlier <c>pre_promote</c> success when the node acquires the leader lock again. The success is not
    /// discarded as soon as the lock is lost, because the holder cannot notice a manual deletion or a DCS wipe
    /// immediately.
    /// </summary>
    public void OnLockAcquired(SimNode node) => _approved.Remove(node);

    /// <summary>Called when an agent promotes its server.</summary>
    public void OnPromoteIssued(SimNode node)
    {
        if (cluster.Plan.HasScripts && !_approved.Contains(node))
        {
            cluster.Violations.Add(
                "scripts",
                $"{node} was promoted, but its pre_promote script has not succeeded since it acquired the lock"
            );
        }
    }
}

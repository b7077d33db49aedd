using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Where there is a <c>pre_promote</c> script, it has agreed under the very key that a promotion is made with.</summary>
internal sealed class Consents(SimCluster cluster)
{
    private readonly HashSet<SimNode> _agreed = [];

    public void Agreed(SimNode node) => _agreed.Add(node);

    /// <summary>The leader key is this node's, anew. That it was taken, by hand or with all that the store had, no holder knows at once.</summary>
    public void Granted(SimNode node) => _agreed.Remove(node);

    /// <summary>A promotion was issued by an agent.</summary>
    public void Issued(SimNode node)
    {
        if (cluster.Plan.HasScripts && !_agreed.Contains(node))
        {
            cluster.Violations.Add(
                "scripts",
                $"{node} was promoted, and its pre_promote script has not agreed under this key"
            );
        }
    }
}

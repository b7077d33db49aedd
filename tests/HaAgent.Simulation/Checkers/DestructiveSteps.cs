using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks invariants S5 and S6. S5: a data directory that has served the cluster is rewound or removed only if another
/// server was recently primary. S6: an agent removes a data directory only if it has recently read the DCS.
/// </summary>
/// <remarks>S6 does not apply to a rewind, because pg_rewind connects to the primary itself.</remarks>
internal sealed class DestructiveSteps(SimCluster cluster)
{
    /// <summary>The time allowed between an observation and the destructive action that relies on it.</summary>
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(15);

    public const string Removed = "removed";

    private readonly Dictionary<SimNode, TimeSpan> _lastPrimary = [];

    public long Checked { get; private set; }

    /// <summary>Called before each round of client writes.</summary>
    public void Look()
    {
        foreach (var node in cluster.Nodes)
        {
            if (node.Server.Run is { IsInRecovery: false, Postmaster.IsDead: false })
            {
                _lastPrimary[node] = cluster.World.Time.Now;
            }
        }
    }

    public void Touched(SimNode node, string how)
    {
        Checked++;
        Look();
        if (how == Removed && node.Agent is { } agent && cluster.World.Time.Now - agent.HeardTheStoreAt > Moment)
        {
            cluster.Violations.Add(
                "S6",
                $"the data directory of {node} was {how} by an agent that had no recent response from the DCS"
            );
        }

        foreach (var (other, at) in _lastPrimary)
        {
            if (
                other != node
                && other.Server.Directory.SystemIdentifier == node.Server.Directory.SystemIdentifier
                && cluster.World.Time.Now - at <= Moment
            )
            {
                return;
            }
        }

        cluster.Violations.Add(
            "S5",
            $"the data directory of {node} was {how}, but no other server of this cluster was recently primary"
        );
    }
}

using HaAgent.Guard;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that agents write the lease guard's deadline record as ADR 10 specifies. After a wrong write, nothing would
/// stop the primary if the agent froze later.
/// </summary>
internal sealed class GuardedWord(SimCluster cluster, Exceptions exceptions)
{
    public long Checked { get; private set; }

    /// <summary>
    /// Called when an agent writes the deadline record. An agent must never overwrite the fired state.
    /// </summary>
    public void Written(SimNode node, WordState before, WordState after)
    {
        Checked++;
        if (before == WordState.Fired)
        {
            cluster.Violations.Add("guard", $"the agent of {node} changed the deadline record from Fired to {after}");
        }

        var wasDisarmed = before == WordState.Armed && after == WordState.Disarmed;
        if (wasDisarmed && node.Server.IsWritable && !exceptions.IsLockUnreliable)
        {
            cluster.Violations.Add(
                "guard",
                $"the agent of {node} disarmed its guard while PostgreSQL accepts writes ({node.ServerState})"
            );
        }
    }

    public void Promoted(SimNode node) => MustBeWatched(node, "was promoted");

    public void BecameWritable(SimNode node) => MustBeWatched(node, "accepts writes");

    private void MustBeWatched(SimNode node, string how)
    {
        Checked++;
        var isExempt = exceptions.IsLockUnreliable || cluster.IsFounding || node.Agent is null;
        if (node.Guard.State == WordState.Disarmed && !isExempt)
        {
            cluster.Violations.Add("guard", $"{node} {how} and its guard is disarmed");
        }
    }
}

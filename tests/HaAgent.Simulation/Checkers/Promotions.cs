using HaAgent.Guard;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Checks invariant S3: a server becomes primary only while its node holds the leader lock.</summary>
/// <remarks>
/// An agent may decide to promote in time, freeze, and issue the promotion after the lock has expired. That is allowed
/// if the lease guard is armed with a deadline that has passed, because the guard then stops the server.
/// </remarks>
internal sealed class Promotions(SimCluster cluster, Exceptions exceptions, PromisesKept promises)
{
    public long Checked { get; private set; }

    public void Issued(SimNode node)
    {
        Checked++;
        if (IsHeldBy(node) || IsGuarded(node))
        {
            return;
        }

        cluster.Violations.Add("S3", $"{node} was promoted while the leader key holds {cluster.Leader ?? "nothing"}");
    }

    /// <summary>Called when a server starts to accept writes, after a promotion or a start as primary.</summary>
    public void TookEffect(SimNode node)
    {
        Checked++;
        var hasAuthority = IsHeldBy(node) || promises.IsAgreed(node);
        if (!hasAuthority && !node.HasJustThawed && !node.IsUnwatched)
        {
            cluster.Violations.Add(
                "S3",
                $"{node} became writable while the leader key holds {cluster.Leader ?? "nothing"}"
            );
        }
    }

    private bool IsHeldBy(SimNode node) =>
        cluster.Leader == node.Name || exceptions.IsLockUnreliable || cluster.IsFounding;

    private bool IsGuarded(SimNode node)
    {
        var isGuarded =
            node.Guard.State == WordState.Fired
            || (node.Guard.Deadline is { } deadline && deadline <= node.Host.Boottime);
        if (isGuarded)
        {
            cluster.World.Count("promotion after the deadline, under an armed guard");
        }

        return isGuarded;
    }
}

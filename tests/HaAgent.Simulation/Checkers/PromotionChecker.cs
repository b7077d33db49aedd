using HaAgent.Guard.Deadlines;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Checks invariant S3: a server becomes primary only while its node holds the leader lock.</summary>
/// <remarks>
/// An agent may decide to promote while it holds the lock, freeze, and issue the promotion after the lock has expired.
/// That is allowed if the deadline of the lease guard has passed, because the guard process then stops the server.
/// </remarks>
internal sealed class PromotionChecker(SimCluster cluster, InvariantJudge judge, FailsafePromiseChecker failsafe)
{
    public long CheckCount { get; private set; }

    public void OnPromoteIssued(SimNode node)
    {
        CheckCount++;
        if (HoldsLockOrBootstraps(node) || IsGuardDue(node))
        {
            return;
        }

        var message = $"{node} was promoted while the leader key holds {cluster.Leader ?? "nothing"}";
        judge.Report(new("S3", Symptom.PrimaryWithoutLock, node, message));
    }

    /// <summary>Called when a server starts to accept writes, after a promotion or a start as primary.</summary>
    public void OnBecameWritable(SimNode node)
    {
        CheckCount++;
        var hasAuthority = HoldsLockOrBootstraps(node) || failsafe.HasFailsafeAuthority(node);
        if (!hasAuthority)
        {
            var message = $"{node} became writable while the leader key holds {cluster.Leader ?? "nothing"}";
            judge.Report(new("S3", Symptom.PrimaryWithoutLock, node, message));
        }
    }

    private bool HoldsLockOrBootstraps(SimNode node) => cluster.Leader == node.Name || cluster.IsBootstrapping(node);

    private bool IsGuardDue(SimNode node)
    {
        var isDue =
            node.Guard.State == DeadlineState.Fired
            || (node.Guard.Deadline is { } deadline && deadline <= node.Host.Boottime);
        if (isDue)
        {
            cluster.World.Count("promotion after the deadline, under an armed guard");
        }

        return isDue;
    }
}

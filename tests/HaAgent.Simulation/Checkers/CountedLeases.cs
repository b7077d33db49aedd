using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that no agent relies on its lease for longer than etcd will keep it. Such an error leads to two primaries
/// only together with a second fault, so this check finds it earlier than S1 does.
/// </summary>
internal sealed class CountedLeases(SimCluster cluster, Exceptions exceptions)
{
    /// <summary>Each clock may drift by 0.1% over the longest lease. The agent's safety margins cover this.</summary>
    private static readonly TimeSpan Drift = TimeSpan.FromSeconds(0.1);

    public long Checked { get; private set; }

    /// <param name="leaseEnd">The lease expiry that the agent assumes, in ticks of its host's clock.</param>
    public void Armed(SimNode node, long leaseEnd, long lease)
    {
        if (lease == 0 || exceptions.IsLockUnreliable || cluster.Etcd.LeaseLeft(lease) is not { } kept)
        {
            return;
        }

        Checked++;
        var counted = node.Host.ToRun(TimeSpan.FromTicks(leaseEnd - node.Host.Boottime));
        if (counted > kept + Drift)
        {
            cluster.Violations.Add(
                "lease",
                string.Create(
                    System.Globalization.CultureInfo.InvariantCulture,
                    $"{node} relies on lease {lease:x} for {counted.TotalSeconds:0.000} s, "
                        + $"but etcd keeps it for only {kept.TotalSeconds:0.000} s"
                )
            );
        }
    }
}

using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks invariants S1 and S2. S1: at most one server can acknowledge a write. S2: no server can acknowledge a write
/// after its lease has expired or when another node acquires the leader lock.
/// </summary>
/// <remarks>
/// The check runs before each round of client writes, when a server becomes writable, and when the lock changes owner.
/// </remarks>
internal sealed class SingleWriterChecker(SimCluster cluster, InvariantJudge judge)
{
    /// <summary>Allows for a drift of 0.1% per clock over the longest lease.</summary>
    private static readonly TimeSpan ClockDriftTolerance = TimeSpan.FromSeconds(0.1);

    public long CheckCount { get; private set; }

    public void Check()
    {
        CheckCount++;
        var writers = cluster.Nodes.Where(node => node.Server.IsWritable).ToList();
        foreach (var node in writers.Where(node => node.IsPastLeaseEnd))
        {
            var message = $"{node} could acknowledge a write after the end of its lease by its own clock";
            judge.Report(new("S2", Symptom.WritableAfterLease, node, message));
        }

        if (writers.Count < 2)
        {
            return;
        }

        // Every writer but one needs an excuse of its own.
        var problem = $"{string.Join(" and ", writers)} could each acknowledge a write";
        var unexcused = writers
            .OrderByDescending(node => node == cluster.LeaderNode)
            .Select(node => new Breach("S1", Symptom.SecondWriter, node, problem))
            .Where(breach => !judge.TryExcuse(breach));
        foreach (var breach in unexcused.Skip(1))
        {
            judge.Report(breach);
        }
    }

    /// <summary>Called when the agent of <paramref name="holder"/> acquires the leader lock.</summary>
    public void OnLockAcquired(SimNode holder)
    {
        CheckCount++;
        foreach (var node in cluster.Nodes.Where(node => node != holder))
        {
            if (node.Server.IsWritable || ClaimsFloatingIp(node))
            {
                var (symptom, ability) = node.Server.IsWritable
                    ? (Symptom.LockOverlap, "acknowledge writes")
                    : (Symptom.AddressOverlap, "have the floating IP address");
                var message = $"{holder} acquired the leader lock while {node} could still {ability}";
                judge.Report(new("S2", symptom, node, message));
            }
        }
    }

    /// <summary>Returns whether the node's last claim, without the extension of a pause, is still in effect.</summary>
    private static bool ClaimsFloatingIp(SimNode node) =>
        node.Agent is { HasRemovedFloatingIp: false, StatusCache.Latest.FloatingIpClaim: var claim }
        && claim.Until.Ticks - node.Host.Boottime > ClockDriftTolerance.Ticks;
}

using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks invariants S1 and S2. S1: at most one server can acknowledge a write. S2: no server can acknowledge a write
/// after its lease has expired or when another node acquires the leader lock.
/// </summary>
/// <remarks>
/// The check runs before each round of client writes, when a server becomes writable, and when the lock changes owner.
/// <para>
/// docs/safety/guarantees.md lists the exemptions: a pause, until the node has had time to notice its end; a frozen
/// host, until its agent or lease guard runs again; a node whose agent and guard are both dead or frozen; a lease that
/// etcd revoked early; and the cases in <see cref="UndetectableRollbacks"/>.
/// </para>
/// </remarks>
internal sealed class SingleWriterChecker
{
    /// <summary>The time that a restarted or resumed agent or guard needs for its first action.</summary>
    private static readonly TimeSpan RestartGracePeriod = TimeSpan.FromSeconds(1);

    /// <summary>Allows for a drift of 0.1% per clock over the longest lease.</summary>
    private static readonly TimeSpan ClockDriftTolerance = TimeSpan.FromSeconds(0.1);

    private readonly SimCluster _cluster;
    private readonly InvariantExemptions _exemptions;
    private readonly Dictionary<SimNode, TimeSpan> _lastUnguardedAt = [];

    public SingleWriterChecker(SimCluster cluster, InvariantExemptions exemptions)
    {
        _cluster = cluster;
        _exemptions = exemptions;
    }

    public long CheckCount { get; private set; }

    public void Check()
    {
        CheckCount++;
        _exemptions.Sample();
        SimNode? writer = null;
        foreach (var node in _cluster.Nodes)
        {
            if (node.IsUnguarded)
            {
                _lastUnguardedAt[node] = _cluster.World.Time.Now;
            }

            if (!node.Server.IsWritable)
            {
                continue;
            }

            if (node.IsPastLeaseEnd && !_exemptions.IsPaused && !IsExempt(node))
            {
                _cluster.Violations.Add(
                    "S2",
                    $"{node} could acknowledge a write after the end of its lease by its own clock"
                );
            }

            if (_exemptions.IsDeposed(node))
            {
                continue; // EarlyTakeoverChecker checks its commits.
            }

            var hasOtherWriter = writer is not null && !IsExempt(writer);
            if (hasOtherWriter && !_exemptions.AreTwoWritersAllowed && !IsExempt(node))
            {
                _cluster.Violations.Add("S1", $"{writer} and {node} could both acknowledge a write");
            }

            writer = node;
        }
    }

    /// <summary>Called when <paramref name="holder"/> acquires the leader lock.</summary>
    public void OnLockAcquired(string holder)
    {
        CheckCount++;
        foreach (var node in _cluster.Nodes.Where(node => !_exemptions.IsDeposed(node)))
        {
            var isOtherWriter = node.Name != holder && node.Server.IsWritable;
            if (isOtherWriter && !_exemptions.IsLockUnreliable && !IsExempt(node))
            {
                _cluster.Violations.Add(
                    "S2",
                    $"{holder} acquired the leader lock while {node} could still acknowledge writes"
                );
            }

            if (node.Name != holder && !_exemptions.IsLockUnreliable && ClaimsFloatingIp(node))
            {
                _cluster.Violations.Add(
                    "S2",
                    $"{holder} acquired the leader lock while {node} could still have the floating IP address"
                );
            }
        }
    }

    /// <summary>Returns whether the node's last claim, without the extension of a pause, is still in effect.</summary>
    private static bool ClaimsFloatingIp(SimNode node) =>
        node.Agent?.StatusCache.Latest?.FloatingIpClaim.Until.Ticks - node.Host.Boottime > ClockDriftTolerance.Ticks;

    private bool IsExempt(SimNode node)
    {
        var now = _cluster.World.Time.Now;
        return node.HasJustThawed
            || node.IsUnguarded
            || _exemptions.MayStillBePaused(node)
            || (_lastUnguardedAt.TryGetValue(node, out var unguardedAt) && now - unguardedAt <= RestartGracePeriod);
    }
}

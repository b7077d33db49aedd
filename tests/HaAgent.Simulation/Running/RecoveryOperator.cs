using HaAgent.Core.State.Requests;
using HaAgent.Model.Values;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Running;

/// <summary>
/// Simulates an operator who follows the operations guide when the agents deliberately wait for manual intervention.
/// </summary>
/// <remarks>
/// The operator acts only if an agent reports the wait and an excuse justifies it. An agent that waits without cause
/// still violates invariant L1 (the cluster recovers after the last fault).
/// </remarks>
internal sealed class RecoveryOperator(SimCluster cluster, InvariantJudge judge)
{
    /// <summary>
    /// The operator tries several times, because a <c>pre_promote</c> script sometimes times out even without faults.
    /// </summary>
    private const int MaxFailovers = 4;

    private readonly HashSet<SimNode> _reinitialized = [];
    private TimeSpan? _leaderlessSince;
    private int _failovers;

    /// <summary>
    /// How long the operator waits for a leader before forcing a failover. This exceeds the agents' own longest wait,
    /// which is one lease expiry plus one <c>ttl</c> after a DCS rollback.
    /// </summary>
    private TimeSpan ElectionTimeout => TimeSpan.FromSeconds((2 * cluster.Config.LongestTtl) + 20);

    /// <summary>Starts a wait for a recovery. The time without a leader in an earlier one does not count.</summary>
    public void BeginWaiting() => _leaderlessSince = null;

    /// <summary>Intervenes if necessary. Called once a second while the cluster has not recovered.</summary>
    /// <returns>True if the operator did anything.</returns>
    public bool TryIntervene()
    {
        if (cluster.LeaderNode is { Server.IsWritable: true } leader)
        {
            _leaderlessSince = null;
            return TryReinitialize(leader);
        }

        _leaderlessSince ??= cluster.World.Time.Now;
        return cluster.World.Time.Now - _leaderlessSince >= ElectionTimeout && TryFailOver();
    }

    private bool TryReinitialize(SimNode leader)
    {
        // An agent refuses the request until it has reached the DCS again.
        var waiting = cluster.Nodes.FirstOrDefault(node =>
            node.Agent?.StatusCache.Latest?.Cluster is not null
            && FindNeedForReinit(node) is { } symptom
            && judge.TryExcuse(new("L1", symptom, node, $"{node} does not follow {leader}"))
        );
        if (waiting is null || !_reinitialized.Add(waiting))
        {
            return false;
        }

        RecordAction("reinit", waiting);
        cluster.Operator.SendRequest(waiting, new OperatorRequest.Reinitialize(Force: true, FromLeader: false));
        return true;
    }

    private static Symptom? FindNeedForReinit(SimNode node)
    {
        var problem = node.Agent?.StatusCache.Latest?.Problem ?? "";
        if (problem.Contains("newer than the leader", StringComparison.Ordinal))
        {
            return Symptom.KeepsNewerHistory;
        }

        string[] causes = ["the data directory is invalid", "the creation of the data directory was interrupted"];
        return causes.Any(cause => problem.Contains(cause, StringComparison.Ordinal))
            ? Symptom.KeepsInvalidDirectory
            : null;
    }

    private bool TryFailOver()
    {
        var isReported = cluster.Nodes.Any(node =>
            node.Agent?.StatusCache.Latest is { IneligibilityReason: not null } or { Problem: not null }
        );
        var running = cluster
            .Nodes.Where(node =>
                node.Agent?.StatusCache.Latest is { Postgres.IsRunning: true, IneligibilityReason: null }
            )
            .ToList();
        if (_failovers == MaxFailovers || !isReported || running.Count == 0)
        {
            return false;
        }

        var highestPosition = running.Select(node => node.Server.Directory.WalEnd).Aggregate(WalPosition.Max);
        var candidate = running.First(node => node.Server.Directory.WalEnd == highestPosition);
        if (!judge.TryExcuse(new("L1", Symptom.WaitsForFailover, candidate, $"{candidate} does not take over")))
        {
            return false;
        }

        _failovers = _failovers + 1;
        _leaderlessSince = null;
        RecordAction("failover", candidate);
        cluster.Operator.Failover(candidate);
        return true;
    }

    private void RecordAction(string command, SimNode node)
    {
        cluster.World.Log.Write("operator", $"{command} {node}");
    }
}

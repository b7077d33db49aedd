using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks invariant S9: without a crash or a cut, no acknowledged commit is lost. It has no excuses, and applies to
/// asynchronous commits too.
/// </summary>
internal sealed class CleanStopChecker(SimCluster cluster)
{
    /// <summary>The coverage counter for elections in which every running member lacks a commit.</summary>
    public const string AsynchronousRisk = "only outdated members run (asynchronous)";

    /// <inheritdoc cref="AsynchronousRisk"/>
    public const string SynchronousRisk = "only outdated members run (synchronous)";

    /// <summary>A server that has this commit also has the earlier ones, because each primary was checked.</summary>
    private CommitAck? _lastCommit;
    private CommitAck? _lastCommitAtRisk;
    private bool _isChecking;

    /// <summary>Starts the check. The cluster must be healthy, and no fault may follow.</summary>
    public void OnFaultsEnded() => _isChecking = true;

    public void OnCommitAcknowledged(CommitAck commit) => _lastCommit = _isChecking ? commit : null;

    public void OnBecameWritable(SimNode node)
    {
        if (_lastCommit is { } commit && !node.Server.Contains(commit))
        {
            cluster.Violations.Add(
                "S9",
                $"after clean stops, {node} is primary without the commit of {commit.Server.Name} at {commit.Lsn}"
            );
        }
    }

    /// <summary>Called before each round of client writes.</summary>
    public void Sample()
    {
        if (_lastCommit is not { } commit || commit == _lastCommitAtRisk)
        {
            return;
        }

        if (cluster.Leader is not null || !cluster.Etcd.HasQuorum)
        {
            return;
        }

        var running = cluster.Nodes.Where(node => node.Server.Instance is { CanServeNewConnections: true }).ToList();
        if (running.Count > 0 && !running.Exists(node => node.Server.Contains(commit)))
        {
            _lastCommitAtRisk = commit;
            cluster.World.Count(cluster.Config.Synchronous.Mode == "off" ? AsynchronousRisk : SynchronousRisk);
        }
    }
}

using HaAgent.Core.Reasons;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Values;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks invariant L1: after the last fault, the cluster recovers without manual intervention. In a recovered cluster,
/// one node holds the leader lock and is primary, and every other server streams from that node.
/// </summary>
internal sealed class ConvergenceChecker(SimCluster cluster)
{
    /// <summary>The prefix of the coverage counters for states that only an operator can resolve.</summary>
    public const string OperatorNeeded = "operator needed";

    /// <summary>The prefix of the coverage counter for replicas whose WAL is no longer available.</summary>
    public const string ReinitNeeded = "reinit needed";

    private readonly HashSet<string> _countedExemptions = [];

    /// <summary>Returns why the cluster has not recovered yet, or null if it has recovered or is exempt.</summary>
    public string? FindProblem()
    {
        if (cluster.LeaderNode is not { } leader)
        {
            if (FindLeaderlessExemption() is not { } exemption)
            {
                return $"no node is the leader (the leader key holds {cluster.Leader ?? "nothing"})";
            }

            CountOnce($"{OperatorNeeded}: {exemption}");
            return null;
        }

        if (!leader.Server.IsWritable)
        {
            return $"the leader {leader} does not accept writes ({Describe(leader)})";
        }

        return FindPendingShutdown() ?? FindPendingRequest() ?? FindBrokenReplica(leader);
    }

    private string? FindLeaderlessExemption()
    {
        var nodes = cluster.Nodes;
        if (
            cluster.Plan.CheckTimeline
            && nodes.Any(IsOnOldTimeline)
            && nodes.All(node => IsBarredFromElection(node) || HasNoData(node))
        )
        {
            return "check_timeline is on, and the only data directory on the latest timeline was lost";
        }

        if (nodes.Any(LagsTooMuch) && nodes.All(node => LagsTooMuch(node) || HasNoData(node)))
        {
            return "the up-to-date data directories were lost, and the other nodes lag too much";
        }

        if (
            nodes.Any(IsNotSynchronous)
            && nodes.All(node => IsNotSynchronous(node) || node.Server.Directory.WasRemounted)
        )
        {
            return "the only directory with every commit is hidden by a remounted volume";
        }

        // The operator must override maximum_lag_on_failover with "haagentctl failover --candidate".
        if (
            cluster.WasLeaderKeySetManually
            && nodes.All(node => node.Agent is { LastReason: ReasonId.LagTooLarge or ReasonId.PeerIsAhead })
        )
        {
            return "the old primary kept writing after a manual edit of the leader key, and all nodes lag too much";
        }

        // A node bootstrapped a second cluster after a DCS wipe, and then its volume returned with the original data.
        if (cluster.Etcd.WasRolledBack && IsRegisteredClusterLost())
        {
            return "no node has data with the system identifier in /initialize";
        }

        return null;
    }

    private bool IsRegisteredClusterLost() =>
        cluster.Etcd.Find(SimCluster.Prefix + "initialize")?.Value is { Length: > 0 } systemIdentifier
        && cluster.Nodes.All(node => node.Server.Directory.SystemIdentifier != systemIdentifier);

    private string? FindPendingShutdown()
    {
        var stopping = cluster.Nodes.FirstOrDefault(node =>
            node.Agent is { IsShutdownRequested: true, Process.IsDead: false }
        );
        return stopping is null ? null : $"the agent of {stopping} has not completed its shutdown";
    }

    private string? FindPendingRequest()
    {
        foreach (var (agent, pending) in cluster.Requests)
        {
            // The result of a switchover or failover depends on other members and may stay unknown for minutes.
            var isLocal = pending.Request is not (OperatorRequest.Switchover or OperatorRequest.Failover);
            if (isLocal && !agent.Process.IsDead && !pending.Finished.IsCompleted)
            {
                return $"{agent.Process.Host} has not responded to {pending.Request}";
            }
        }

        return null;
    }

    private string? FindBrokenReplica(SimNode leader)
    {
        foreach (var node in cluster.Nodes.Where(node => node != leader && !node.StreamsFrom(leader)))
        {
            if (FindReplicaExemption(node, leader) is not { } exemption)
            {
                return $"{node} does not stream from {leader} ({Describe(node)})";
            }

            CountOnce(exemption);
        }

        return null;
    }

    private string? FindReplicaExemption(SimNode node, SimNode leader)
    {
        var directory = node.Server.Directory;

        // pg_rewind finds nothing to do, and "haagentctl list" shows the replica as diverged.
        if (
            HasDuplicateTimeline(node, leader)
            && !cluster.Plan.MayRemoveData
            && node.Agent is { StatusCache.Latest.State: PostgresState.Diverged }
        )
        {
            return $"{OperatorNeeded}: manual promotions reused a timeline ID, and the data must not be removed";
        }

        // An agent does not reinitialize a replica that has not diverged. The operator must run "haagentctl reinit".
        if (node.Server.Instance?.Receiver.Problem.EndsWith("was removed", StringComparison.Ordinal) == true)
        {
            return $"{ReinitNeeded}: the WAL that the replica needs was removed";
        }

        // A node without data bootstrapped before the other members could register again.
        var isOtherCluster =
            directory.SystemIdentifier.Length > 0
            && directory.SystemIdentifier != leader.Server.Directory.SystemIdentifier;
        if (cluster.Etcd.WasRolledBack && isOtherCluster)
        {
            return $"{OperatorNeeded}: a second cluster was bootstrapped after the DCS lost its data";
        }

        if (directory.IsPartiallyRewound && !cluster.Plan.MayRemoveData)
        {
            return $"{OperatorNeeded}: pg_rewind was interrupted, and the data must not be removed";
        }

        // A later base backup removed the marker file, so the agent cannot prove that it created these files.
        if (directory is { WasRemounted: true, Content: DirectoryContent.Partial, HasCreationMarker: false })
        {
            return $"{OperatorNeeded}: a remounted volume contains an incomplete base backup";
        }

        return null;
    }

    /// <summary>Increments the exemption's coverage counter, at most once per simulation run.</summary>
    private void CountOnce(string exemption)
    {
        if (_countedExemptions.Add(exemption))
        {
            cluster.World.Count(exemption);
        }
    }

    private static string Describe(SimNode node) => $"{node.ServerState}; {node.Agent?.StatusCache.Latest?.ReasonText}";

    private static bool IsBarredFromElection(SimNode node) =>
        IsOnOldTimeline(node) || IsNotSynchronous(node) || LagsTooMuch(node);

    private static bool IsOnOldTimeline(SimNode node) => node.Agent is { LastReason: ReasonId.TimelineBehind };

    private static bool LagsTooMuch(SimNode node) => node.Agent is { LastReason: ReasonId.LagTooLarge };

    private static bool IsNotSynchronous(SimNode node) => node.Agent is { LastReason: ReasonId.NotSynchronous };

    private static bool HasNoData(SimNode node) =>
        node.Server.Directory.Content is DirectoryContent.Empty or DirectoryContent.Partial;

    /// <summary>
    /// Returns true if the leader's history contains a different timeline with the same ID as the node's timeline.
    /// </summary>
    private static bool HasDuplicateTimeline(SimNode node, SimNode leader)
    {
        var own = node.Server.Instance is null ? null : node.Server.Directory.Branch;
        for (var branch = leader.Server.Directory.Branch; own is not null && branch is not null; branch = branch.Parent)
        {
            if (branch.TimelineId == own.TimelineId)
            {
                return branch != own;
            }
        }

        return false;
    }
}

using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks part of invariant S7: no agent starts a timeline with an ID that another server has already used.
/// </summary>
internal sealed class TimelineNumbersAreUsedOnce(SimCluster cluster)
{
    private readonly Dictionary<(string System, uint Number), Branch> _used = [];

    /// <summary>
    /// The timelines that started while etcd was out of space, so that their IDs could not be reserved. The agent
    /// promotes anyway, because waiting would leave the cluster without a primary.
    /// </summary>
    private readonly HashSet<Branch> _untold = [];

    /// <summary>The servers that an operator promoted. PostgreSQL chose their timeline IDs without the agent.</summary>
    private readonly HashSet<SimServer> _byHand = [];

    public void PromoteIssued(SimServer server, string by)
    {
        if (by == "agent")
        {
            _byHand.Remove(server);
        }
        else
        {
            _byHand.Add(server);
        }
    }

    public void BecameWritable(SimServer server)
    {
        var branch = server.Directory.Branch!.Beginning; // A primary always has a branch.

        if (cluster.Etcd.RefusesWrites)
        {
            _untold.Add(branch);
        }

        var key = (server.Directory.SystemIdentifier, branch.Number.Value);
        if (_used.TryAdd(key, branch) || _used[key] == branch)
        {
            cluster.World.Count("timelines checked");
        }
        else if (!_byHand.Contains(server) && !cluster.Etcd.WasRolledBack && !_untold.Contains(_used[key]))
        {
            cluster.Violations.Add("S7", $"{server.Name} started a second timeline {branch.Number}");
        }
        else
        {
            cluster.World.Count("timeline ID reused after a manual promotion or a DCS failure");
        }
    }
}

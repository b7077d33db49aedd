using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>S7: no agent begins a timeline whose number another server has used already.</summary>
internal sealed class TimelineNumbersAreUsedOnce(SimCluster cluster)
{
    private readonly Dictionary<(string System, uint Number), Branch> _used = [];

    /// <summary>
    /// Begun while the store was out of space: it renewed the lease and took no number. To wait longer would leave the cluster without a primary.
    /// </summary>
    private readonly HashSet<Branch> _untold = [];

    /// <summary>An operator promoted a server by hand: what it takes is PostgreSQL's choice alone.</summary>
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
        var branch = server.Directory.Branch!.Beginning; // it is a primary

        if (cluster.Etcd.RefusesWrites)
        {
            _untold.Add(branch);
        }

        if (
            _used.TryAdd((server.Directory.SystemIdentifier, branch.Number.Value), branch)
            || _used[(server.Directory.SystemIdentifier, branch.Number.Value)] == branch
        )
        {
            cluster.World.Count("timelines judged");
        }
        else if (
            !_byHand.Contains(server)
            && !cluster.Etcd.WasRolledBack
            && !_untold.Contains(_used[(server.Directory.SystemIdentifier, branch.Number.Value)])
        )
        {
            cluster.Violations.Add("S7", $"{server.Name} has begun a second timeline {branch.Number}");
        }
        else
        {
            cluster.World.Count("a timeline number was used twice, by hand, or the store did not know it");
        }
    }
}

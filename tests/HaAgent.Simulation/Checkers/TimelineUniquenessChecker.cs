using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks part of invariant S7: no agent starts a timeline with an ID that another server has already used, and no
/// server follows the timeline of another cluster.
/// </summary>
internal sealed class TimelineUniquenessChecker(SimCluster cluster, InvariantJudge judge)
{
    private readonly Dictionary<(string System, uint Number), WalBranch> _used = [];

    /// <summary>The servers that an operator promoted. PostgreSQL chose their timeline IDs without the agent.</summary>
    private readonly HashSet<SimPostgresServer> _manuallyPromoted = [];

    public void Sample()
    {
        foreach (var node in cluster.Nodes.Where(node => node.Server.Directory.Branch is { IsForeign: true }))
        {
            cluster.Violations.Add("S7", $"{node.Name} has replayed the WAL of another cluster");
        }
    }

    public void OnPromoteIssued(SimPostgresServer server, string originator)
    {
        if (originator == "agent")
        {
            _manuallyPromoted.Remove(server);
        }
        else
        {
            _manuallyPromoted.Add(server);
        }
    }

    public void OnBecameWritable(SimPostgresServer server)
    {
        var branch = server.Directory.Branch!.TimelineStart; // A primary always has a branch.

        var node = cluster.Find(server.Name)!;
        if (cluster.IsBootstrapping(node))
        {
            _used.Clear(); // A bootstrap from a backup begins a new cluster with the old system identifier.
        }

        var key = (server.Directory.SystemIdentifier, branch.TimelineId.Value);
        if (_used.TryAdd(key, branch) || _used[key] == branch)
        {
            cluster.World.Count("timelines checked");
        }
        else if (!_manuallyPromoted.Contains(server))
        {
            var message = $"{server.Name} started a second timeline {branch.TimelineId}";
            judge.Report(new("S7", Symptom.ReusedTimeline, node, message) { Branch = _used[key] });
        }
    }
}

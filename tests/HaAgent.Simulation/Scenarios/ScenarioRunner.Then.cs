using System.Text.Json;
using System.Text.RegularExpressions;
using HaAgent.Guard.Deadlines;
using HaAgent.Runtime.Requests;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Scenarios;

/// <summary>The <c>then</c> steps, which assert conditions.</summary>
internal sealed partial class ScenarioRunner
{
    private void RunThen(string text)
    {
        if (Regex.Match(text, @"^within ([\d.]+) s (.+)$") is { Success: true } match)
        {
            var condition = match.Groups[2].Value;
            WaitUntil(condition, ParseSeconds(match.Groups[1].Value), () => CheckCondition(condition));
        }
        else if (CheckCondition(text) is { } problem)
        {
            throw new ScenarioException(problem);
        }
    }

    /// <summary>Returns why the condition does not hold, or null if it holds.</summary>
    private string? CheckCondition(string condition)
    {
        foreach (var (pattern, check) in Conditions)
        {
            if (Regex.Match(condition, $"^{pattern}$") is { Success: true } match)
            {
                return check(this, match.Groups);
            }
        }

        throw new ScenarioException("unknown condition");
    }

    private static readonly (string Pattern, Func<ScenarioRunner, GroupCollection, string?> Check)[] Conditions =
    [
        ("the cluster is healthy", (runner, _) => runner.Monitor.Convergence.FindProblem()),
        ("there is no leader", (runner, _) => runner.Cluster.Leader is { } leader ? $"{leader} is the leader" : null),
        (@"(\w+) or (\w+) is the leader", (runner, groups) =>
            runner.Cluster.Leader is { } leader
            && (leader == runner.GetNode(groups[1].Value).Name || leader == runner.GetNode(groups[2].Value).Name)
                ? null
                : $"{runner.Cluster.Leader ?? "no node"} is the leader"
        ),
        (@"(\w+) is the leader", (runner, groups) =>
            runner.Cluster.Leader == runner.GetNode(groups[1].Value).Name
                ? null
                : $"{runner.Cluster.Leader ?? "no node"} is the leader"
        ),
        ("the leader serves clients", (runner, _) => runner.CheckLeaderServesClients()),
        ("no server accepts writes", (runner, _) =>
            runner.Cluster.Nodes.FirstOrDefault(node => node.Server.IsWritable) is { } node ? $"{node} does" : null
        ),
        (@"(\w+) or (\w+) accepts writes", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.IsWritable || runner.GetNode(groups[2].Value).Server.IsWritable
                ? null
                : $"neither does ({runner.GetNode(groups[1].Value).ServerState}; {runner.GetNode(groups[2].Value).ServerState})"
        ),
        (@"(\w+) accepts writes", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.IsWritable
                ? null
                : $"it does not ({runner.GetNode(groups[1].Value).ServerState})"
        ),
        (@"(\w+) has acknowledged a write in the last second", (runner, groups) =>
            runner._lastAck.GetValueOrDefault(runner.GetNode(groups[1].Value).Server)?.At
            > runner.World.Time.Now - TimeSpan.FromSeconds(1)
                ? null
                : "it has not"
        ),
        (@"(\w+) is a synchronous standby", (runner, groups) =>
            runner.IsInSyncKey(groups[1].Value) ? null : "/sync does not list it"
        ),
        (@"(\w+) is not a synchronous standby", (runner, groups) =>
            runner.IsInSyncKey(groups[1].Value) ? "/sync lists it" : null
        ),
        (@"the key (\S+) does not exist", (runner, groups) =>
            runner.Cluster.Etcd.Find(SimCluster.Prefix + groups[1].Value) is null ? null : "it does"
        ),
        (@"(\w+)'s host was reset", (runner, groups) => runner.GetNode(groups[1].Value).WasReset ? null : "it was not"),
        (@"(\w+)'s host was not reset", (runner, groups) => runner.GetNode(groups[1].Value).WasReset ? "it was" : null),
        (@"(\w+) does not accept writes", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.IsWritable ? "it does" : null
        ),
        (@"the leader has every write that (\w+) acknowledged", (runner, groups) =>
            runner.CheckLeaderHasCommits(runner.GetNode(groups[1].Value))
        ),
        (@"(\w+)'s PostgreSQL is stopped", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.HasProcesses ? "it runs" : null
        ),
        (@"(\w+)'s PostgreSQL runs", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.HasProcesses ? null : "it does not"
        ),
        (@"(\w+)'s guard has fired", (runner, groups) =>
            runner.GetNode(groups[1].Value).Guard.State == DeadlineState.Fired
                ? null
                : $"its state is {runner.GetNode(groups[1].Value).Guard.State}"
        ),
        (@"(\w+)'s guard has not fired", (runner, groups) =>
            runner.GetNode(groups[1].Value).Guard.State != DeadlineState.Fired ? null : "it has"
        ),
        (@"(\w+) has decided (\w+(?: for \w+)?)", (runner, groups) =>
            runner.HasDecided(runner.GetNode(groups[1].Value), groups[2].Value) ? null : "it has not"
        ),
        (@"(\w+) has not decided (\w+(?: for \w+)?)", (runner, groups) =>
            runner.HasDecided(runner.GetNode(groups[1].Value), groups[2].Value) ? "it has" : null
        ),
        (@"the last request is refused with: (.+)", (runner, groups) => runner.CheckLastRefusal(groups[1].Value)),
        (@"(\w+) streams from (\w+)", (runner, groups) =>
            runner.GetNode(groups[1].Value).StreamsFrom(runner.GetNode(groups[2].Value))
                ? null
                : $"it does not ({runner.GetNode(groups[1].Value).ServerState})"
        ),
        (@"(\w+)'s last callbacks were (.+)", (runner, groups) =>
            runner.CheckLastCallbacks(runner.GetNode(groups[1].Value), groups[2].Value)
        ),
        (@"(\w+) is listed as streaming on timeline (\d+)", (runner, groups) =>
        {
            var listed = runner.DescribeMemberRecord(groups[1].Value);
            return listed == $"streaming on timeline {groups[2].Value}" ? null : $"it is listed as {listed}";
        }),
        (@"the history key records where timeline (\d+) ended", (runner, groups) =>
            runner.Cluster.Etcd.Find(SimCluster.Prefix + "history")?.Value is { } lines
            && lines.Contains($"[{groups[1].Value},", StringComparison.Ordinal)
                ? null
                : "it does not"
        ),
        (@"(\w+) reports: (.+)", (runner, groups) =>
            runner.CheckReportedProblem(runner.GetNode(groups[1].Value), groups[2].Value)
        ),
        (@"the key (\S+) contains (.+)", (runner, groups) => runner.CheckKeyContains(groups[1].Value, groups[2].Value)),
        (@"(\w+) is on timeline (\d+)", (runner, groups) =>
            runner.GetTimeline(groups[1].Value) == ParseInt(groups[2].Value)
                ? null
                : $"it is on {runner.GetTimeline(groups[1].Value)}"
        ),
    ];

    private bool IsInSyncKey(string alias) =>
        Cluster.Etcd.Find(SimCluster.Prefix + "sync") is { } key
        && SyncKeyValue.Parse(key.Value).Standbys.Contains(GetNode(alias).Name);

    private bool HasDecided(SimNode node, string decision) =>
        FindDecisionKinds(decision).Exists(kind => _decisions.Contains((node.Name, kind)));

    /// <summary>Returns the kinds of decision that match a name in a scenario.</summary>
    /// <param name="decision">
    /// A reason, such as <c>LagTooLarge</c>, or a decision type with a reason, such as <c>Stop for RewindNeeded</c>.
    /// </param>
    private static List<DecisionKind> FindDecisionKinds(string decision)
    {
        var kinds = DecisionCatalog
            .All.Where(kind => decision == kind.Reason.ToString() || decision == kind.ToString())
            .ToList();
        return kinds.Count > 0 ? kinds : throw new ScenarioException($"unknown decision: {decision}");
    }

    private string? CheckLeaderServesClients()
    {
        if (Cluster.LeaderNode is not { Server.Instance.IsServingPrimary: true } leader)
        {
            return "no leader accepts new connections as a primary";
        }

        var hasRecentCommit =
            _lastAck.GetValueOrDefault(leader.Server) is { } ack && ack.At > World.Time.Now - TimeSpan.FromSeconds(1);
        return hasRecentCommit ? null : $"{leader} acknowledges no writes";
    }

    private string? CheckLastRefusal(string expected)
    {
        var actual = GetLastRefusal();
        return actual?.StartsWith(expected, StringComparison.Ordinal) == true
            ? null
            : $"the last refusal is: {actual ?? "none yet"}";
    }

    private string? CheckLastCallbacks(SimNode node, string expected)
    {
        var actual = string.Join(
            ", ",
            _callbacks.Where(entry => entry.Node == node.Name).Select(entry => entry.Callback)
        );
        return actual.EndsWith(expected, StringComparison.Ordinal) ? null : $"the callbacks were {actual}";
    }

    /// <summary>Returns the error text of the operator's last request, or null if it has not been refused.</summary>
    private string? GetLastRefusal() =>
        Cluster.Operator.Requests[^1].Pending.Evaluated is { IsCompleted: true, Result: RequestStatus.Rejected refused }
            ? refused.Text
            : null;

    private string? CheckLeaderHasCommits(SimNode node) =>
        !_lastAck.TryGetValue(node.Server, out var ack) || Leader.Server.Contains(ack)
            ? null
            : $"{Leader} lacks {ack.Lsn}";

    private string? CheckReportedProblem(SimNode node, string text)
    {
        var problem = node.Agent?.StatusCache.Latest?.Problem ?? "nothing";
        return problem.Contains(text, StringComparison.Ordinal) ? null : $"at {World.Time.Now} it reports {problem}";
    }

    private string? CheckKeyContains(string key, string text)
    {
        var value = Cluster.Etcd.Find(SimCluster.Prefix + key)?.Value ?? "nothing";
        return value.Contains(text, StringComparison.Ordinal) ? null : $"it holds {value}";
    }

    /// <summary>Returns the state and the timeline in the node's member key.</summary>
    private string DescribeMemberRecord(string name)
    {
        using var record = JsonDocument.Parse(
            Cluster.Etcd.Find(SimCluster.Prefix + "members/" + GetNode(name).Name)?.Value ?? "{}"
        );
        return $"{GetField("replication_state") ?? GetField("state")} on timeline {GetField("timeline")}";

        string? GetField(string field) =>
            record.RootElement.TryGetProperty(field, out var value) ? value.ToString() : null;
    }

    private int GetTimeline(string name) => (int)(GetNode(name).Server.Directory.Branch?.TimelineId.Value ?? 0);
}

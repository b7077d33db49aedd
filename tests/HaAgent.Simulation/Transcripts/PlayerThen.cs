using System.Text.Json;
using System.Text.RegularExpressions;
using HaAgent.Core.Node;
using HaAgent.Guard;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Transcripts;

/// <summary>The <c>then</c> steps, which assert conditions.</summary>
internal sealed partial class Player
{
    private void Then(string text)
    {
        if (Regex.Match(text, @"^within ([\d.]+) s (.+)$") is { Success: true } match)
        {
            var condition = match.Groups[2].Value;
            Await(condition, Seconds(match.Groups[1].Value), () => WhatIsMissing(condition));
        }
        else if (WhatIsMissing(text) is { } missing)
        {
            throw new TranscriptException(missing);
        }
    }

    /// <summary>Returns why the condition does not hold, or null if it holds.</summary>
    private string? WhatIsMissing(string condition)
    {
        foreach (var (pattern, ask) in Conditions)
        {
            if (Regex.Match(condition, $"^{pattern}$") is { Success: true } match)
            {
                return ask(this, match.Groups);
            }
        }

        throw new TranscriptException("unknown condition");
    }

    private static readonly (string Pattern, Func<Player, GroupCollection, string?> Check)[] Conditions =
    [
        ("the cluster is healthy", (p, _) => p.Watch.Convergence.WhatIsMissing()),
        ("there is no leader", (p, _) => p.Cluster.Leader is { } leader ? $"{leader} is the leader" : null),
        (@"(\w+) or (\w+) is the leader", (p, g) =>
            p.Cluster.Leader is { } leader && (leader == p.Node(g[1].Value).Name || leader == p.Node(g[2].Value).Name)
                ? null
                : $"{p.Cluster.Leader ?? "no node"} is the leader"
        ),
        (@"(\w+) is the leader", (p, g) =>
            p.Cluster.Leader == p.Node(g[1].Value).Name ? null : $"{p.Cluster.Leader ?? "no node"} is the leader"
        ),
        ("no server accepts writes", (p, _) =>
            p.Cluster.Nodes.FirstOrDefault(node => node.Server.IsWritable) is { } node ? $"{node} does" : null
        ),
        (@"(\w+) or (\w+) accepts writes", (p, g) =>
            p.Node(g[1].Value).Server.IsWritable || p.Node(g[2].Value).Server.IsWritable
                ? null
                : $"neither does ({p.Node(g[1].Value).ServerState}; {p.Node(g[2].Value).ServerState})"
        ),
        (@"(\w+) accepts writes", (p, g) =>
            p.Node(g[1].Value).Server.IsWritable ? null : $"it does not ({p.Node(g[1].Value).ServerState})"
        ),
        (@"(\w+)'s host was reset", (p, g) => p.Node(g[1].Value).WasReset ? null : "it was not"),
        (@"(\w+)'s host was not reset", (p, g) => p.Node(g[1].Value).WasReset ? "it was" : null),
        (@"(\w+) does not accept writes", (p, g) => p.Node(g[1].Value).Server.IsWritable ? "it does" : null),
        (@"the leader has every write that (\w+) acknowledged", (p, g) => p.WhatTheLeaderLacks(p.Node(g[1].Value))),
        (@"(\w+)'s PostgreSQL is stopped", (p, g) => p.Node(g[1].Value).Server.AnyProcess ? "it runs" : null),
        (@"(\w+)'s PostgreSQL runs", (p, g) => p.Node(g[1].Value).Server.AnyProcess ? null : "it does not"),
        (@"(\w+)'s guard has fired", (p, g) =>
            p.Node(g[1].Value).Guard.State == WordState.Fired ? null : $"its state is {p.Node(g[1].Value).Guard.State}"
        ),
        (@"(\w+)'s guard has not fired", (p, g) => p.Node(g[1].Value).Guard.State != WordState.Fired ? null : "it has"),
        (@"(\w+) has decided (\w+(?: for \w+)?)", (p, g) =>
            p.HasDecided(p.Node(g[1].Value), g[2].Value) ? null : "it has not"
        ),
        (@"(\w+) has not decided (\w+(?: for \w+)?)", (p, g) =>
            p.HasDecided(p.Node(g[1].Value), g[2].Value) ? "it has" : null
        ),
        (@"the last request is refused with: (.+)", (p, g) => p.CheckLastRefusal(g[1].Value)),
        (@"(\w+) streams from (\w+)", (p, g) =>
            p.Node(g[1].Value).StreamsFrom(p.Node(g[2].Value))
                ? null
                : $"it does not ({p.Node(g[1].Value).ServerState})"
        ),
        (@"(\w+)'s last callbacks were (.+)", (p, g) => p.CheckLastCallbacks(p.Node(g[1].Value), g[2].Value)),
        (@"(\w+) is listed as streaming on timeline (\d+)", (p, g) =>
            p.Listed(g[1].Value) is var listed && listed == $"streaming on timeline {g[2].Value}"
                ? null
                : $"it is listed as {listed}"
        ),
        (@"the history key records where timeline (\d+) ended", (p, g) =>
            p.Cluster.Etcd.Find(SimCluster.Prefix + "history")?.Value is { } lines
            && lines.Contains($"[{g[1].Value},", StringComparison.Ordinal)
                ? null
                : "it does not"
        ),
        (@"(\w+) reports: (.+)", (p, g) => p.WhatIsNotReported(p.Node(g[1].Value), g[2].Value)),
        (@"the key (\S+) contains (.+)", (p, g) => p.WhatTheKeyLacks(g[1].Value, g[2].Value)),
        (@"(\w+) is on timeline (\d+)", (p, g) =>
            p.Timeline(g[1].Value) == Number(g[2].Value) ? null : $"it is on {p.Timeline(g[1].Value)}"
        ),
    ];

    private bool HasDecided(SimNode node, string deed) =>
        Meant(deed).Exists(kind => _decided.Contains((node.Name, kind)));

    /// <param name="deed">
    /// A reason, such as <c>LagTooLarge</c>, or a decision type with a reason, such as <c>Stop for RewindNeeded</c>.
    /// </param>
    private static List<Deed> Meant(string deed)
    {
        var kinds = Deeds.All.Where(kind => deed == kind.Why.ToString() || deed == kind.ToString()).ToList();
        return kinds.Count > 0 ? kinds : throw new TranscriptException($"unknown decision: {deed}");
    }

    private string? CheckLastRefusal(string expected)
    {
        var actual = Refusal();
        return actual == expected ? null : $"the last refusal is: {actual ?? "none yet"}";
    }

    private string? CheckLastCallbacks(SimNode node, string expected)
    {
        var actual = string.Join(", ", _told.Where(entry => entry.Node == node.Name).Select(entry => entry.Callback));
        return actual.EndsWith(expected, StringComparison.Ordinal) ? null : $"the callbacks were {actual}";
    }

    /// <summary>Returns the error text of the operator's last request, or null if it has not been refused.</summary>
    private string? Refusal() =>
        Cluster.Asked[^1].Pending.Judged is { IsCompleted: true, Result: TicketState.Refused refused }
            ? refused.Text
            : null;

    private string? WhatTheLeaderLacks(SimNode node) =>
        !_lastAck.TryGetValue(node.Server, out var ack) || Leader.Server.Contains(ack)
            ? null
            : $"{Leader} lacks {ack.Lsn}";

    private string? WhatIsNotReported(SimNode node, string text)
    {
        var trouble = node.Agent?.Board.Latest?.Trouble ?? "nothing";
        return trouble.Contains(text, StringComparison.Ordinal) ? null : $"at {World.Time.Now} it reports {trouble}";
    }

    private string? WhatTheKeyLacks(string key, string text)
    {
        var value = Cluster.Etcd.Find(SimCluster.Prefix + key)?.Value ?? "nothing";
        return value.Contains(text, StringComparison.Ordinal) ? null : $"it holds {value}";
    }

    /// <summary>Returns the state and the timeline in the node's member key.</summary>
    private string Listed(string name)
    {
        using var record = JsonDocument.Parse(
            Cluster.Etcd.Find(SimCluster.Prefix + "members/" + Node(name).Name)?.Value ?? "{}"
        );
        return $"{Of("replication_state") ?? Of("state")} on timeline {Of("timeline")}";

        string? Of(string field) => record.RootElement.TryGetProperty(field, out var value) ? value.ToString() : null;
    }

    private int Timeline(string name) => (int)(Node(name).Server.Directory.Branch?.Number.Value ?? 0);
}

using System.Text.Json;
using System.Text.RegularExpressions;
using HaAgent.Core.Node;
using HaAgent.Guard;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Transcripts;

/// <summary>What must be so: the steps that begin with "then".</summary>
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

    /// <summary>Null: the condition holds.</summary>
    private string? WhatIsMissing(string condition)
    {
        foreach (var (pattern, ask) in Conditions)
        {
            if (Regex.Match(condition, $"^{pattern}$") is { Success: true } match)
            {
                return ask(this, match.Groups);
            }
        }

        throw new TranscriptException("no such condition is known");
    }

    private static readonly (string Pattern, Func<Player, GroupCollection, string?> Ask)[] Conditions =
    [
        ("all is well", (p, _) => p.Watch.Convergence.WhatIsMissing()),
        ("nobody leads", (p, _) => p.Cluster.Leader is { } leader ? $"{leader} leads" : null),
        (@"(\w+) or (\w+) leads", (p, g) =>
            p.Cluster.Leader is { } leader && (leader == p.Node(g[1].Value).Name || leader == p.Node(g[2].Value).Name)
                ? null
                : $"{p.Cluster.Leader ?? "nobody"} leads"
        ),
        (@"(\w+) leads", (p, g) =>
            p.Cluster.Leader == p.Node(g[1].Value).Name ? null : $"{p.Cluster.Leader ?? "nobody"} leads"
        ),
        ("nobody takes writes", (p, _) =>
            p.Cluster.Nodes.FirstOrDefault(node => node.Server.IsWritable) is { } node ? $"{node} does" : null
        ),
        (@"(\w+) or (\w+) takes writes", (p, g) =>
            p.Node(g[1].Value).Server.IsWritable || p.Node(g[2].Value).Server.IsWritable
                ? null
                : $"neither does ({p.Node(g[1].Value).ServerState}; {p.Node(g[2].Value).ServerState})"
        ),
        (@"(\w+) takes writes", (p, g) =>
            p.Node(g[1].Value).Server.IsWritable ? null : $"it does not ({p.Node(g[1].Value).ServerState})"
        ),
        (@"(\w+)'s host was reset", (p, g) => p.Node(g[1].Value).WasReset ? null : "it was not"),
        (@"(\w+)'s host was not reset", (p, g) => p.Node(g[1].Value).WasReset ? "it was" : null),
        (@"(\w+) takes no writes", (p, g) => p.Node(g[1].Value).Server.IsWritable ? "it does" : null),
        (@"the leader has every write that (\w+) acknowledged", (p, g) => p.WhatTheLeaderLacks(p.Node(g[1].Value))),
        (@"(\w+)'s PostgreSQL is gone", (p, g) => p.Node(g[1].Value).Server.AnyProcess ? "it runs" : null),
        (@"(\w+)'s PostgreSQL runs", (p, g) => p.Node(g[1].Value).Server.AnyProcess ? null : "it does not"),
        (@"(\w+)'s guard has fired", (p, g) =>
            p.Node(g[1].Value).Guard.State == WordState.Fired ? null : $"its word says {p.Node(g[1].Value).Guard.State}"
        ),
        (@"(\w+)'s guard has not fired", (p, g) => p.Node(g[1].Value).Guard.State != WordState.Fired ? null : "it has"),
        (@"(\w+) has decided (\w+(?: for \w+)?)", (p, g) =>
            p.HasDecided(p.Node(g[1].Value), g[2].Value) ? null : "it has not"
        ),
        (@"(\w+) has not decided (\w+(?: for \w+)?)", (p, g) =>
            p.HasDecided(p.Node(g[1].Value), g[2].Value) ? "it has" : null
        ),
        (@"the operator is told: (.+)", (p, g) =>
            p.Refusal() is var told && told == g[1].Value ? null : $"the last answer is: {told ?? "none yet"}"
        ),
        (@"(\w+) streams from (\w+)", (p, g) =>
            p.Node(g[1].Value).StreamsFrom(p.Node(g[2].Value))
                ? null
                : $"it does not ({p.Node(g[1].Value).ServerState})"
        ),
        (@"(\w+)'s scripts were told (.+)", (p, g) =>
            string.Join(", ", p._told.Where(told => told.Node == p.Node(g[1].Value).Name).Select(told => told.News))
                is var told
            && told.EndsWith(g[2].Value, StringComparison.Ordinal)
                ? null
                : $"they were told {told}"
        ),
        (@"(\w+) is listed as streaming on timeline (\d+)", (p, g) =>
            p.Listed(g[1].Value) is var listed && listed == $"streaming on timeline {g[2].Value}"
                ? null
                : $"it is listed as {listed}"
        ),
        (@"the history tells where timeline (\d+) ended", (p, g) =>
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
        Meant(deed).Exists(meant => _decided.Contains((node.Name, meant)));

    /// <param name="deed">The reason, <c>LagTooLarge</c>; where it is one of several decisions, the kind too: <c>Stop for RewindNeeded</c>.</param>
    private static List<Deed> Meant(string deed) =>
        Deeds.All.Where(known => deed == known.Why.ToString() || deed == known.ToString()).ToList()
            is { Count: > 0 } meant
            ? meant
            : throw new TranscriptException($"no agent ever decides {deed}");

    /// <summary>Of the last request; null while it is not refused.</summary>
    private string? Refusal() =>
        Cluster.Asked[^1].Ticket.Judged is { IsCompleted: true, Result: TicketState.Refused refused }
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

    /// <summary>By its member key.</summary>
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

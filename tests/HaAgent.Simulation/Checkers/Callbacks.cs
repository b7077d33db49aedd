using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>The operator's scripts hear what the agent says of its server elsewhere: all of it, once, and nothing else.</summary>
internal sealed class Callbacks(SimCluster cluster)
{
    private readonly Dictionary<SimNode, Callback> _news = [];
    private readonly Dictionary<SimNode, Known> _known = [];

    /// <param name="Pid">0: they heard that it is down.</param>
    private sealed record Known(SimAgent? Agent, PostgresRole Role, int Pid);

    public long Checked { get; private set; }

    public void Told(SimNode node, Callback news)
    {
        if (news.Kind == CallbackKind.OnReload)
        {
            return;
        }

        if (news.Kind == CallbackKind.OnStop && node.Server.HasPostmaster)
        {
            Fail(node, $"{news} was told while the server runs");
        }

        if (!_news.TryAdd(node, news))
        {
            Fail(node, $"{news} was told in one breath with {_news[node]}");
        }
    }

    /// <summary>After each turn: what it published against what it told.</summary>
    public void Turned(SimNode node, NodeStatus status)
    {
        Checked++;
        var news = _news.Remove(node, out var told) ? told : null;
        var known = _known.GetValueOrDefault(node) is { } before && before.Agent == node.Agent ? before : null;
        var pid = status.Postgres.Process is ServerProcess.Running running ? running.Pid : 0;
        if (Claimed(status) is { } role && (known?.Role, known?.Pid) != (role, pid))
        {
            if (news?.Role != role || news.Kind == CallbackKind.OnStop)
            {
                Fail(node, $"it runs as {role} (pid {pid}), and scripts were told {news?.ToString() ?? "nothing"}");
            }
        }
        else if (news is not null && (news.Role, pid) == (known?.Role, known?.Pid))
        {
            Fail(node, $"{news} was told again");
        }

        if (news is not null)
        {
            _known[node] = new(node.Agent, news.Role, pid);
        }
    }

    /// <summary>Null: it claims to be nothing at present that scripts must have heard.</summary>
    private static PostgresRole? Claimed(NodeStatus status) =>
        status switch
        {
            { Postgres.InRecovery: null } or { Postgres.IsRunning: false } => null,
            { Postgres.InRecovery: true } => PostgresRole.Replica,
            { IsPaused: false } when status.IsLeader(status.PublishedAt) => PostgresRole.Primary,
            _ => null,
        };

    private void Fail(SimNode node, string what) => cluster.Violations.Add("callbacks", $"{node}: {what}");
}

using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that the callback scripts run exactly once for each change of role or postmaster that the agent publishes.
/// </summary>
internal sealed class Callbacks(SimCluster cluster)
{
    private readonly Dictionary<SimNode, Callback> _news = [];
    private readonly Dictionary<SimNode, Known> _known = [];

    /// <summary>The server state that the last callback reported.</summary>
    /// <param name="Pid">The PID of the postmaster, or 0 if the server was stopped.</param>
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
            Fail(node, $"callback {news} ran while the server was still running");
        }

        if (!_news.TryAdd(node, news))
        {
            Fail(node, $"callbacks {news} and {_news[node]} ran in the same iteration");
        }
    }

    /// <summary>Compares the status that an iteration published with the callback that it ran.</summary>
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
                Fail(node, $"the server runs as {role} (pid {pid}), but the callback was {news?.ToString() ?? "none"}");
            }
        }
        else if (news is not null && (news.Role, pid) == (known?.Role, known?.Pid))
        {
            Fail(node, $"callback {news} ran twice");
        }

        if (news is not null)
        {
            _known[node] = new(node.Agent, news.Role, pid);
        }
    }

    /// <summary>Returns null if the status shows no role that requires a callback.</summary>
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

using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that a callback script runs exactly once each time the agent publishes a new role or a new postmaster.
/// </summary>
internal sealed class CallbackChecker(SimCluster cluster)
{
    private readonly Dictionary<SimNode, Callback> _pendingCallbacks = [];
    private readonly Dictionary<SimNode, NotifiedState> _lastNotified = [];

    /// <summary>The server state that the last callback reported.</summary>
    /// <param name="Pid">The PID of the postmaster, or 0 if the server was stopped.</param>
    private sealed record NotifiedState(SimAgent? Agent, PostgresRole Role, int Pid);

    public long CheckCount { get; private set; }

    public void OnCallback(SimNode node, Callback callback)
    {
        if (callback.Kind == CallbackKind.OnReload)
        {
            return;
        }

        if (callback.Kind == CallbackKind.OnStop && node.Server.HasPostmaster && !node.Server.IsKillPending)
        {
            Fail(node, $"callback {callback} ran while the server was still running");
        }

        if (!_pendingCallbacks.TryAdd(node, callback))
        {
            Fail(node, $"callbacks {callback} and {_pendingCallbacks[node]} ran in the same iteration");
        }
    }

    /// <summary>Compares the status that an iteration published with the callback that the iteration ran.</summary>
    public void OnIterationCompleted(SimNode node, NodeStatus status)
    {
        CheckCount++;
        var callback = _pendingCallbacks.Remove(node, out var pending) ? pending : null;
        var notified =
            _lastNotified.GetValueOrDefault(node) is { } before && before.Agent == node.Agent ? before : null;
        var pid = status.Postgres.IsKilled ? 0 : status.Postgres.Process.GetPostmasterId();
        if (GetPublishedRole(status) is { } role && (notified?.Role, notified?.Pid) != (role, pid))
        {
            if (callback?.Role != role || callback.Kind == CallbackKind.OnStop)
            {
                Fail(
                    node,
                    $"the server runs as {role} (pid {pid}), but the callback was {callback?.ToString() ?? "none"}"
                );
            }
        }
        else if (callback is not null && (callback.Role, pid) == (notified?.Role, notified?.Pid))
        {
            Fail(node, $"callback {callback} ran twice");
        }

        if (callback is not null)
        {
            _lastNotified[node] = new(node.Agent, callback.Role, pid);
        }
    }

    /// <summary>
    /// Returns the role that a callback must report for this status, or null if no callback is required.
    /// </summary>
    private static PostgresRole? GetPublishedRole(NodeStatus status) =>
        status switch
        {
            { Postgres.InRecovery: null } or { Postgres.IsRunning: false } => null,
            { Postgres.InRecovery: true } => PostgresRole.Replica,
            { IsPaused: false } when status.IsLeader(status.PublishedAt) => PostgresRole.Primary,
            _ => null,
        };

    private void Fail(SimNode node, string message) => cluster.Violations.Add("callbacks", $"{node}: {message}");
}

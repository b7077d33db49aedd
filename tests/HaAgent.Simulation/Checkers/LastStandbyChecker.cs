using HaAgent.Core.Node;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Applies the invariant last-standby: a primary does not make its commits asynchronous because its last standby has
/// been silent for less than <c>ttl</c>, or for less than 10 s.
/// </summary>
internal sealed class LastStandbyChecker(SimCluster cluster)
{
    private const string MembersPrefix = SimCluster.Prefix + "members/";

    /// <summary>Allows for a host whose clock runs fast.</summary>
    private const double ClockTolerance = 0.9;

    private static readonly TimeSpan MinSilence = TimeSpan.FromSeconds(10);

    /// <summary>Since when each member key has shown a streaming standby without <c>nosync</c>.</summary>
    private readonly Dictionary<string, TimeSpan> _eligibleSince = [];
    private readonly Dictionary<string, HaSettings> _settings = [];

    private TimeSpan Now => cluster.World.Time.Now;

    public void OnIterationCompleted(SimNode node, NodeStatus status) => _settings[node.Name] = status.Settings;

    public void OnKeyChanged(KeyChange change)
    {
        if (!change.Path.StartsWith(MembersPrefix, StringComparison.Ordinal))
        {
            return;
        }

        var name = change.Path[MembersPrefix.Length..];
        var record = change.After?.Value.ToStringUtf8() ?? "";
        var isStreaming = record.Contains("\"replication_state\":\"streaming\"", StringComparison.Ordinal);
        if (isStreaming && !record.Contains("nosync", StringComparison.Ordinal))
        {
            _eligibleSince.TryAdd(name, Now);
        }
        else
        {
            _eligibleSince.Remove(name);
        }
    }

    public void OnEventApplied(SimAgent agent, NodeEvent nodeEvent, NodeState state)
    {
        if (nodeEvent is not SyncStepStarted { StandbyNames: "" })
        {
            return;
        }

        var name = agent.Process.Host.Name;
        if (cluster.Find(name)?.Server.Instance is not { } primary || !_settings.TryGetValue(name, out var settings))
        {
            return;
        }

        var limit = (settings.Ttl > MinSilence ? settings.Ttl : MinSilence) * ClockTolerance;
        var abandoned =
            from stream in primary.Senders.Streams
            where stream.IsStreaming && !stream.IsLinkUp && primary.SyncRep.Standbys.GetPriority(stream.Name) > 0
            where Now - stream.AdvancedAt < limit
            where _eligibleSince.TryGetValue(stream.Name, out var since) && since < stream.AdvancedAt
            select stream;
        if (abandoned.FirstOrDefault() is { } standby)
        {
            var seconds = (Now - standby.AdvancedAt).TotalSeconds;
            cluster.Violations.Add(
                "last-standby",
                $"{name} continues without a standby, although {standby.Name} has been silent for only {seconds:0.0} s"
            );
        }
    }
}

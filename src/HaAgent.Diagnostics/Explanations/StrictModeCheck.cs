using System.Text.Json.Nodes;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Synchronous mode is off in a standby cluster, so a missing standby shows only at the promotion.</summary>
public static class StrictModeCheck
{
    /// <summary>Returns why commits would block if the leader were a primary, or null.</summary>
    public static string? FindProblem(string name, ClusterState cluster, JsonObject config)
    {
        var sync = SyncSettings.Read(config) with { Mode = SyncSchema.Mode.ReadOrDefault(config) };
        var hasStandby = SyncCandidates.Predict(cluster, sync, cluster.LeaderName).Any(member => member.IsStreaming);
        return sync is { IsOn: true, IsStrict: true } && !hasStandby
            ? $"{name} has synchronous_mode_strict, but no replica that could confirm commits. Start one, or turn that setting off"
            : null;
    }
}

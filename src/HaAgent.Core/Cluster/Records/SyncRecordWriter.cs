using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Cluster.Records;

/// <summary>The value of <c>sync</c>: who may lead after the primary without losing a commit.</summary>
public static class SyncRecordWriter
{
    /// <param name="quorum">How many of the others a candidate must hear; 0: each standby has every commit.</param>
    /// <param name="standbys">In any order. The leader's own name is left out.</param>
    public static string Write(NodeName leader, int quorum, IEnumerable<string> standbys)
    {
        var names = string.Join(
            ',',
            standbys
                .Where(name => !name.Equals(leader.Value, StringComparison.OrdinalIgnoreCase))
                .Order(StringComparer.Ordinal)
        );
        return JsonText.Compact(
            new JsonObject
            {
                ["leader"] = leader.Value,
                ["quorum"] = quorum,
                ["sync_standby"] = names.Length > 0 ? names : null,
            }
        );
    }
}

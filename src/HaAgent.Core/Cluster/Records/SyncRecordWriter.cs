using System.Text.Json.Nodes;
using HaAgent.Core.Formats;
using HaAgent.Core.Model;

namespace HaAgent.Core.Cluster.Records;

/// <summary>Serializes the <c>/sync</c> key, which names the leader and its synchronous standbys.</summary>
public static class SyncRecordWriter
{
    /// <summary>Returns the JSON for the key.</summary>
    /// <param name="quorum">
    /// The number of other listed members that a candidate must compare its LSN with; 0 if every listed standby has
    /// every commit.
    /// </param>
    /// <param name="standbys">The standby names, in any order. The leader's name, if present, is left out.</param>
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

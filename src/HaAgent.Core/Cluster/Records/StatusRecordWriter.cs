using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Cluster.Records;

/// <summary>The value of <c>status</c>: the leader's last word on positions.</summary>
public static class StatusRecordWriter
{
    /// <param name="optime">Last known WAL position of the leader; must be known.</param>
    /// <param name="slots">In the order the server lists them, the leader's own name last. Empty: the field is left out.</param>
    /// <param name="retainSlots">Sorted here. Empty: the field is left out.</param>
    /// <param name="timeline">The primary's timeline. Unknown: the field <c>haagent</c> is left out.</param>
    /// <param name="flushed">By member name: the highest LSN on that timeline that the member has flushed.</param>
    public static string Write(
        Lsn optime,
        IEnumerable<KeyValuePair<string, Lsn>> slots,
        IEnumerable<string> retainSlots,
        Timeline timeline = default,
        IEnumerable<KeyValuePair<string, Lsn>>? flushed = null
    )
    {
        var record = new JsonObject { ["optime"] = optime.Value };
        var positions = new JsonObject();
        foreach (var (name, position) in slots)
        {
            positions[name] = position.Value;
        }

        if (positions.Count > 0)
        {
            record["slots"] = positions;
        }

        var retained = new JsonArray();
        foreach (var name in retainSlots.Order(StringComparer.Ordinal))
        {
            retained.Add((JsonNode)name);
        }

        if (retained.Count > 0)
        {
            record["retain_slots"] = retained;
        }

        if (timeline.IsKnown)
        {
            var members = (flushed ?? [])
                .OrderBy(member => member.Key, StringComparer.Ordinal)
                .Select(member => KeyValuePair.Create(member.Key, (JsonNode?)member.Value.Value));
            record["haagent"] = new JsonObject { ["timeline"] = timeline.Value, ["flushed"] = new JsonObject(members) };
        }

        return JsonText.Compact(record);
    }

    /// <summary>A new position with everything else carried over unchanged: what a leader writes as its last word.</summary>
    /// <param name="stored">The value as stored; null, a bare number or garbage carries nothing over.</param>
    public static string WithOptime(string? stored, Lsn optime)
    {
        var record = new JsonObject { ["optime"] = optime.Value };
        if (JsonInput.ParseObject(stored, allowDuplicates: true) is { } old)
        {
            foreach (var field in (ReadOnlySpan<string>)["slots", "retain_slots", "haagent"])
            {
                if (old[field] is { } kept)
                {
                    record[field] = kept.DeepClone();
                }
            }
        }

        return JsonText.Compact(record);
    }
}

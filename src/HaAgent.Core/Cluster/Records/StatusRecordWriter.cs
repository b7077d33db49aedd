using System.Text.Json.Nodes;
using HaAgent.Core.Formats;
using HaAgent.Core.Model;

namespace HaAgent.Core.Cluster.Records;

/// <summary>
/// Serializes the <c>/status</c> key, in which the leader publishes its WAL position and its slot positions.
/// </summary>
public static class StatusRecordWriter
{
    /// <summary>The JSON field for <see cref="ClusterStatus.FinalTimeline"/>. Patroni ignores it.</summary>
    public const string FinalTimelineField = "haagent_final_timeline";

    /// <summary>Returns the JSON for the key.</summary>
    /// <param name="optime">The leader's LSN, which must be known.</param>
    /// <param name="slots">
    /// The slot positions in output order, with the leader's own slot last. Omitted from the JSON if empty.
    /// </param>
    /// <param name="retainSlots">The names of the member slots to retain, in any order. Omitted if empty.</param>
    /// <param name="timeline">The primary's timeline. If it is unknown, the <c>haagent</c> field is omitted.</param>
    /// <param name="flushed">Each member's highest flush LSN on that timeline, by member name.</param>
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

    /// <summary>
    /// Returns the stored record with a new LSN. The leader writes the result just before it releases the leader lock.
    /// </summary>
    /// <param name="stored">The stored value. If it is not a JSON object, the result contains only the LSN.</param>
    /// <param name="finalTimeline">
    /// The timeline on which the primary stopped at <paramref name="optime"/>. Omitted from the JSON if unknown.
    /// </param>
    public static string WithOptime(string? stored, Lsn optime, Timeline finalTimeline = default)
    {
        var record = new JsonObject { ["optime"] = optime.Value };
        if (finalTimeline.IsKnown)
        {
            record[FinalTimelineField] = finalTimeline.Value;
        }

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

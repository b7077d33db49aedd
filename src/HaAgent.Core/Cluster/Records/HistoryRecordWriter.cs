using System.Text.Json.Nodes;
using HaAgent.Core.Formats;

namespace HaAgent.Core.Cluster.Records;

/// <summary>
/// Serializes the <c>/history</c> key, which records where each timeline ended and which member became leader.
/// </summary>
public static class HistoryRecordWriter
{
    /// <summary>
    /// Returns a JSON array of lines, each <c>[timeline, lsn, reason, timestamp, leader]</c>. The last two elements are
    /// optional.
    /// </summary>
    public static string Write(IEnumerable<HistoryLine> lines)
    {
        var record = new JsonArray();
        foreach (var line in lines)
        {
            var elements = new JsonArray(line.ParentTimeline.Value, line.SwitchPoint.Value, line.Reason);
            if (line.Timestamp is { } timestamp)
            {
                elements.Add((JsonNode)timestamp);
                if (line.NewLeader is { } newLeader)
                {
                    elements.Add((JsonNode)newLeader);
                }
            }

            record.Add((JsonNode)elements);
        }

        return JsonText.Compact(record);
    }
}

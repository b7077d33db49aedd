using System.Text.Json.Nodes;
using HaAgent.Core.Formats;
using HaAgent.Core.Model;

namespace HaAgent.Core.Cluster.Records;

/// <summary>Serializes the value of the <c>/failover</c> key.</summary>
public static class FailoverRecordWriter
{
    /// <summary>
    /// The value that means no request. The key is cleared by writing this value, never by deleting it.
    /// </summary>
    public const string Cleared = "{}";

    /// <summary>
    /// The name of the field that allows a switchover to a candidate that lacks a copy of a logical slot. The field
    /// appears in this record and in the body of <c>POST /switchover</c>. Patroni ignores the field.
    /// </summary>
    public const string AllowSlotLoss = "allow_slot_loss";

    /// <summary>Returns the JSON for a request. Empty names and a null time are omitted.</summary>
    public static string Write(
        NodeName leader,
        NodeName candidate,
        DateTimeOffset? scheduledAt,
        bool allowSlotLoss = false
    )
    {
        var record = new JsonObject();
        if (!leader.IsNone)
        {
            record["leader"] = leader.Value;
        }

        if (!candidate.IsNone)
        {
            record["member"] = candidate.Value;
        }

        if (scheduledAt is { } at)
        {
            record["scheduled_at"] = IsoTime.Format(at);
        }

        if (allowSlotLoss)
        {
            record[AllowSlotLoss] = true;
        }

        return JsonText.Compact(record);
    }
}

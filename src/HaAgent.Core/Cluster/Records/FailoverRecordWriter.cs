using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Cluster.Records;

/// <summary>The value of <c>failover</c>: a request, or none.</summary>
public static class FailoverRecordWriter
{
    /// <summary>No request. The key is cleared by writing this, never by deleting it.</summary>
    public const string Cleared = "{}";

    /// <summary>The field of this record and of <c>POST /switchover</c>. Patroni ignores it in both.</summary>
    public const string AllowSlotLoss = "allow_slot_loss";

    /// <summary>Names that are nobody's and a missing time are left out.</summary>
    public static string Write(
        NodeName leader,
        NodeName candidate,
        DateTimeOffset? scheduledAt,
        bool allowSlotLoss = false
    )
    {
        var record = new JsonObject();
        if (!leader.IsNobody)
        {
            record["leader"] = leader.Value;
        }

        if (!candidate.IsNobody)
        {
            record["member"] = candidate.Value;
        }

        if (scheduledAt is { } at)
        {
            record["scheduled_at"] = IsoTime.Text(at);
        }

        if (allowSlotLoss)
        {
            record[AllowSlotLoss] = true;
        }

        return JsonText.Compact(record);
    }
}

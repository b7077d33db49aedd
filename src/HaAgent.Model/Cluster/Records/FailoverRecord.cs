using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>Reads and writes the <c>failover</c> key, which contains a request for a switchover or failover.</summary>
public static class FailoverRecord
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

    /// <summary>
    /// The name of the field that allows a manual failover to a member with less WAL than another one. The field
    /// appears in this record and in the body of <c>POST /failover</c>. Patroni ignores the field.
    /// </summary>
    public const string AllowDataLoss = "allow_data_loss";

    private static readonly FieldRule[] Rules =
    [
        FieldRule.ShortText("leader"),
        FieldRule.ShortText("member"),
        FieldRule.ShortText("site"),
        FieldRule.Text("scheduled_at", ScheduleRange.Description, text => ParseTime(text) is not null),
    ];

    /// <summary>Parses the key. An unreadable value is treated as no request.</summary>
    /// <remarks>
    /// The whole request is discarded if <c>leader</c>, <c>member</c> or <c>scheduled_at</c> is invalid. Ignoring only
    /// that field could turn a scheduled switchover into an immediate one, or a switchover into a forced failover.
    /// </remarks>
    public static FailoverRequest Read(RecordValue key, RecordProblems problems)
    {
        var emptyRequest = FailoverRequest.None with { Version = key.Version };
        if (key.Value.Length == 0)
        {
            return emptyRequest;
        }

        // Early Patroni versions wrote "leader:candidate".
        var parts = key.Value.Split(':', 2, StringSplitOptions.TrimEntries);
        if (parts.Length == 2 && !LooksLikeJson(key.Value) && parts.All(PrintableText.IsName))
        {
            return emptyRequest with { Leader = new NodeName(parts[0]), Candidate = new NodeName(parts[1]) };
        }

        if (problems.ReadObject(key, Validate) is not { } record)
        {
            return emptyRequest;
        }

        return emptyRequest with
        {
            Leader = record.GetNodeName("leader"),
            Candidate = record.GetNodeName("member"),
            ScheduledAt = ParseTime(record.GetText("scheduled_at")),
            AllowSlotLoss = record.IsTrue(AllowSlotLoss),
            AllowDataLoss = record.IsTrue(AllowDataLoss),
            Site = record.GetText("site") is [_, ..] site ? site : null,
        };
    }

    /// <summary>Returns the JSON for a request. Empty names and a null time are omitted.</summary>
    public static string Write(
        NodeName leader,
        NodeName candidate,
        DateTimeOffset? scheduledAt,
        bool allowSlotLoss = false,
        string? site = null,
        bool allowDataLoss = false
    )
    {
        var record = new JsonObject
        {
            ["leader"] = leader.IsNone ? null : leader.Value,
            ["member"] = candidate.IsNone ? null : candidate.Value,
            ["scheduled_at"] = scheduledAt is { } at ? IsoTime.Format(at) : null,
            ["site"] = site,
            [AllowSlotLoss] = JsonText.Flag(allowSlotLoss),
            [AllowDataLoss] = JsonText.Flag(allowDataLoss),
        };
        return JsonText.Compact(record.WithoutNulls());
    }

    private static string? Validate(JsonElement record) => FieldRule.Check(record, Rules);

    private static bool LooksLikeJson(string value) => value.TrimStart() is ['{' or '[' or '"', ..];

    private static DateTimeOffset? ParseTime(string? text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
        && ScheduleRange.Contains(time)
            ? time
            : null;
}

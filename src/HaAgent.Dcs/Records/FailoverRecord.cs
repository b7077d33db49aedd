using System.Globalization;
using System.Text.Json;
using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Formats;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Dcs.Records;

/// <summary>Parses the <c>failover</c> key, which contains a request for a switchover or failover.</summary>
internal static class FailoverRecord
{
    private static readonly FieldRule[] Rules =
    [
        FieldRule.ShortText("leader"),
        FieldRule.ShortText("member"),
        FieldRule.Text("scheduled_at", ScheduleRange.Description, text => ParseTime(text) is not null),
    ];

    /// <summary>Parses the key. An unreadable value is treated as no request.</summary>
    /// <remarks>
    /// The whole request is discarded if <c>leader</c>, <c>member</c> or <c>scheduled_at</c> is invalid. Ignoring only
    /// that field could turn a scheduled switchover into an immediate one, or a switchover into a forced failover.
    /// </remarks>
    public static FailoverRequest Read(StoredKey key, RecordProblems problems)
    {
        var emptyRequest = FailoverRequest.None with { Version = new DcsVersion(key.ModRevision) };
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
            Leader = new NodeName(record.GetText("leader") ?? ""),
            Candidate = new NodeName(record.GetText("member") ?? ""),
            ScheduledAt = ParseTime(record.GetText("scheduled_at")),
            AllowSlotLoss = record.GetBool(FailoverRecordWriter.AllowSlotLoss) ?? false,
        };
    }

    private static string? Validate(JsonElement record) => FieldRule.Check(record, Rules);

    private static bool LooksLikeJson(string value) => value.TrimStart() is ['{' or '[' or '"', ..];

    private static DateTimeOffset? ParseTime(string? text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
        && ScheduleRange.Contains(time)
            ? time
            : null;
}

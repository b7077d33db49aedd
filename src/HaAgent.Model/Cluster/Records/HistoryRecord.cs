using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>
/// Reads and writes the <c>history</c> key, a JSON array of <c>[timeline, LSN, reason, timestamp, new leader]</c>
/// entries. The last two elements are optional.
/// </summary>
public static class HistoryRecord
{
    /// <summary>Parses the key.</summary>
    /// <returns>
    /// The entries, or <paramref name="lastGood"/> if the value is unreadable. If there is no last valid value, the
    /// result is null, which means that the cluster's timeline is unknown. Returning an empty history instead would
    /// wrongly imply timeline 1.
    /// </returns>
    public static ImmutableArray<HistoryLine>? Read(
        RecordValue key,
        ImmutableArray<HistoryLine>? lastGood,
        RecordProblems problems
    ) => problems.ReadArray(key, Validate) is { } lines ? [.. lines.EnumerateArray().Select(ReadLine)] : lastGood;

    /// <summary>
    /// Returns a JSON array of lines, each <c>[timeline, lsn, reason, timestamp, leader]</c>. The last two elements are
    /// optional.
    /// </summary>
    public static string Write(IEnumerable<HistoryLine> lines) => JsonText.Compact(ToJson(lines));

    /// <inheritdoc cref="Write"/>
    public static JsonArray ToJson(IEnumerable<HistoryLine> lines) => new([.. lines.Select(WriteLine)]);

    private static JsonArray WriteLine(HistoryLine line)
    {
        JsonNode?[] items =
        [
            line.ParentTimeline.Value,
            line.SwitchPoint.Value,
            line.Reason,
            line.Timestamp,
            line.NewLeader,
        ];
        return new([.. items.TakeWhile(item => item is not null)]);
    }

    private static string? Validate(JsonElement lines) =>
        lines.EnumerateArray().All(IsValidLine) ? null : "a line does not begin with a timeline, an LSN and a reason";

    private static bool IsValidLine(JsonElement line) =>
        line.ValueKind == JsonValueKind.Array
        && line.GetArrayLength() >= 3
        && line[0].GetTimeline() is { IsKnown: true, Value: < Timeline.MaxId }
        && line[1].GetLsn().IsKnown;

    private static HistoryLine ReadLine(JsonElement line) =>
        new(
            line[0].GetTimeline(),
            line[1].GetLsn(),
            line[2].GetText() ?? "",
            line.GetArrayLength() > 3 ? line[3].GetText() : null,
            line.GetArrayLength() > 4 ? line[4].GetText() : null
        );
}

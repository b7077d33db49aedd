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
    /// <summary>The most entries that a leader writes. They fit into <see cref="SizeLimit"/>.</summary>
    public const int MaxLines = 10_000;

    /// <summary>The size beyond which the key is unreadable.</summary>
    public static readonly DocumentSize SizeLimit = new(2 << 20, 100_000);

    private const int TimelineIndex = 0;
    private const int LsnIndex = 1;
    private const int ReasonIndex = 2;
    private const int TimestampIndex = 3;
    private const int LeaderIndex = 4;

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
        && line.GetArrayLength() > ReasonIndex
        && line[TimelineIndex].GetTimeline() is { IsKnown: true, Value: < Timeline.MaxId }
        && line[LsnIndex].GetLsn().IsKnown;

    private static HistoryLine ReadLine(JsonElement line) =>
        new(
            line[TimelineIndex].GetTimeline(),
            line[LsnIndex].GetLsn(),
            line[ReasonIndex].GetText() ?? "",
            ReadOptional(line, TimestampIndex),
            ReadOptional(line, LeaderIndex)
        );

    private static string? ReadOptional(JsonElement line, int index) =>
        index < line.GetArrayLength() ? line[index].GetText() : null;
}

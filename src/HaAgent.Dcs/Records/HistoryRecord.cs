using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Dcs.Records;

/// <summary>The <c>history</c> key: lines of three, four or five elements.</summary>
internal static class HistoryRecord
{
    /// <returns>
    /// For an unreadable record, <paramref name="lastGood"/>. Null leaves the cluster's timeline unknown, whereas an
    /// empty history would mean timeline 1.
    /// </returns>
    public static ImmutableArray<HistoryLine>? Read(
        StoredKey key,
        ImmutableArray<HistoryLine>? lastGood,
        RecordProblems problems
    ) => problems.ReadArray(key, Check) is { } lines ? [.. lines.EnumerateArray().Select(Line)] : lastGood;

    private static string? Check(JsonElement lines) =>
        lines.EnumerateArray().All(IsLine) ? null : "a line does not begin with a timeline, an LSN and a reason";

    private static bool IsLine(JsonElement line) =>
        line.ValueKind == JsonValueKind.Array
        && line.GetArrayLength() >= 3
        && TolerantJson.Timeline(line[0]) is { IsKnown: true, Value: < Timeline.Limit }
        && TolerantJson.Lsn(line[1]).IsKnown;

    private static HistoryLine Line(JsonElement line) =>
        new(
            TolerantJson.Timeline(line[0]),
            TolerantJson.Lsn(line[1]),
            TolerantJson.Text(line[2]) ?? "",
            line.GetArrayLength() > 3 ? TolerantJson.Text(line[3]) : null,
            line.GetArrayLength() > 4 ? TolerantJson.Text(line[4]) : null
        );
}

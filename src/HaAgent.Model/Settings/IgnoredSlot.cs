using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>
/// A pattern for replication slots that the agent must never drop. A null property matches any value.
/// </summary>
public sealed record IgnoredSlot(string? Name, string? Type = null, string? Database = null, string? Plugin = null)
{
    /// <summary>
    /// Matches every slot. Used if a slot setting is malformed, so that no slot is dropped by mistake.
    /// </summary>
    internal static readonly IgnoredSlot Any = new(Name: null);

    /// <summary>Reads the patterns in <c>ignore_slots</c>.</summary>
    /// <param name="document">The dynamic configuration.</param>
    public static IEnumerable<IgnoredSlot> ReadAll(JsonObject document) =>
        document[SlotSchema.Ignored.Key] switch
        {
            JsonArray entries => entries.Select(ReadEntry),
            var other => PythonTruth.IsTruthy(other) ? [Any] : [],
        };

    internal static IgnoredSlot ReadEntry(JsonNode? entry) =>
        entry is JsonObject mapping
            ? new IgnoredSlot(
                ReadText(mapping, "name"),
                ReadText(mapping, SlotSchema.SlotType.Key),
                ReadText(mapping, SlotSchema.Database.Key),
                ReadText(mapping, SlotSchema.Plugin.Key)
            )
            : Any;

    private static string? ReadText(JsonObject entry, string name) =>
        ValueParsers.GetText(entry[name]) is { Length: > 0 } text ? text : null;
}

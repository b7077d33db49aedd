using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>A pattern of replication slots that are never dropped. A null property matches any value.</summary>
public sealed record KeptSlot(string? Name, string? Type = null, string? Database = null, string? Plugin = null)
{
    /// <summary>Matches every slot. Used if a slot setting is unreadable.</summary>
    internal static readonly KeptSlot Any = new(Name: null);

    /// <summary>Reads the patterns in <c>ignore_slots</c>.</summary>
    /// <param name="document">The dynamic configuration.</param>
    public static IEnumerable<KeptSlot> In(JsonObject document)
    {
        ArgumentNullException.ThrowIfNull(document);
        if (!Truthy.Is(document["ignore_slots"]))
        {
            return [];
        }

        return document["ignore_slots"] is JsonArray entries ? entries.Select(Described) : [Any];
    }

    private static KeptSlot Described(JsonNode? entry) =>
        entry is JsonObject given
            ? new KeptSlot(Text(given, "name"), Text(given, "type"), Text(given, "database"), Text(given, "plugin"))
            : Any;

    private static string? Text(JsonObject entry, string name) =>
        ValueParsers.Text(entry[name]) is { Length: > 0 } text ? text : null;
}

using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>A replication slot that is never dropped, whoever made it: each part that is given must be the slot's own.</summary>
public sealed record KeptSlot(string? Name, string? Type = null, string? Database = null, string? Plugin = null)
{
    /// <summary>Stands for a setting that cannot be read: it may mean any slot.</summary>
    internal static readonly KeptSlot Any = new(Name: null);

    /// <summary>What <c>ignore_slots</c> describes.</summary>
    /// <param name="document">The dynamic configuration.</param>
    public static IEnumerable<KeptSlot> In(JsonObject document)
    {
        ArgumentNullException.ThrowIfNull(document);
        return !Truthy.Is(document["ignore_slots"]) ? []
            : document["ignore_slots"] is JsonArray entries ? entries.Select(Described)
            : [Any];
    }

    private static KeptSlot Described(JsonNode? entry) =>
        entry is JsonObject given
            ? new(Text(given, "name"), Text(given, "type"), Text(given, "database"), Text(given, "plugin"))
            : Any;

    private static string? Text(JsonObject entry, string name) =>
        ValueParsers.Text(entry[name]) is { Length: > 0 } text ? text : null;
}

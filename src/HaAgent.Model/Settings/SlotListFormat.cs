using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>Reads and writes a JSON array of slots with their names, databases and plugins.</summary>
internal static class SlotListFormat
{
    public static JsonArray Write(IEnumerable<PermanentSlot> slots) => new([.. slots.Select(WriteSlot)]);

    /// <summary>Parses the items of the array, and skips those without a valid name. Never throws.</summary>
    public static IEnumerable<PermanentSlot> Read(IEnumerable<JsonElement> items) =>
        from item in items
        let name = item.GetText("name") ?? ""
        where PermanentSlot.IsValidName(name)
        select new PermanentSlot(name, item.GetText("database"), item.GetText("plugin"));

    private static JsonObject WriteSlot(PermanentSlot slot) =>
        new JsonObject
        {
            ["name"] = slot.Name,
            ["database"] = slot.Database,
            ["plugin"] = slot.Plugin,
        }.WithoutNulls();
}

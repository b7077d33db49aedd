using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Cluster.Records;

/// <summary>
/// Reads and writes the <c>haagent/recreated_slots</c> key. For each logical replication slot that was lost and created
/// again, the key records which member recreated the slot, and when.
/// </summary>
public static class RecreatedSlotsRecord
{
    private static readonly FieldRule[] Rules = [FieldRule.ShortText("member"), FieldRule.ShortText("at")];

    public static RecreatedSlots Read(RecordValue? key, RecreatedSlots lastGood, RecordProblems problems)
    {
        if (key is null)
        {
            return RecreatedSlots.None;
        }

        if (problems.ReadObject(key, Validate) is not { } record)
        {
            return lastGood with { Version = key.Version };
        }

        var slots = record
            .EnumerateObject()
            .Where(entry => entry.Value.ValueKind == JsonValueKind.Object)
            .Select(entry => new RecreatedSlot(
                entry.Name,
                entry.Value.GetNodeName("member"),
                entry.Value.GetText("at") ?? ""
            ));
        return new([.. slots.DistinctBy(slot => slot.Name)], key.Version);
    }

    /// <summary>
    /// Returns the JSON for the key, for example <c>{"reports":{"member":"b","at":"2030-01-01T03:00:00+00:00"}}</c>.
    /// </summary>
    /// <param name="slots">The slots, which must have distinct names.</param>
    public static string Write(IEnumerable<RecreatedSlot> slots) =>
        JsonText.Compact(
            slots.ToJsonObject(
                slot => slot.Name,
                slot => new JsonObject { ["member"] = slot.Member.Value, ["at"] = slot.At }
            )
        );

    private static string? Validate(JsonElement record) =>
        record.EnumerateObject().All(IsPrintable) ? null : "an entry is not short, printable text";

    private static bool IsPrintable(JsonProperty entry) =>
        PrintableText.IsName(entry.Name) && FieldRule.Check(entry.Value, Rules) is null;
}

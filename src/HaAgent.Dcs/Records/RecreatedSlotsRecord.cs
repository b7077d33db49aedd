using System.Text.Json;
using HaAgent.Core.Cluster;
using HaAgent.Core.Formats;
using HaAgent.Core.Model;

namespace HaAgent.Dcs.Records;

/// <summary>
/// Parses the <c>haagent/recreated_slots</c> key. For each logical replication slot that was lost and created again,
/// the key records which member recreated the slot, and when.
/// </summary>
internal static class RecreatedSlotsRecord
{
    private static readonly FieldRule[] Rules = [FieldRule.ShortText("member"), FieldRule.ShortText("at")];

    public static RecreatedSlots Read(StoredKey? key, RecreatedSlots lastGood, RecordProblems problems)
    {
        if (key is null)
        {
            return RecreatedSlots.None;
        }

        var version = new DcsVersion(key.ModRevision);
        if (problems.ReadObject(key, Validate) is not { } record)
        {
            return lastGood with { Version = version };
        }

        var slots = record
            .EnumerateObject()
            .Where(entry => entry.Value.ValueKind == JsonValueKind.Object)
            .Select(entry => new RecreatedSlot(
                entry.Name,
                new NodeName(entry.Value.GetText("member") ?? ""),
                entry.Value.GetText("at") ?? ""
            ));
        return new([.. slots.DistinctBy(slot => slot.Name)], version);
    }

    private static string? Validate(JsonElement record) =>
        record.EnumerateObject().All(IsPrintable) ? null : "an entry is not short, printable text";

    private static bool IsPrintable(JsonProperty entry) =>
        PrintableText.IsName(entry.Name)
        && (entry.Value.ValueKind != JsonValueKind.Object || FieldRule.Check(entry.Value, Rules) is null);
}

using System.Text.Json;
using HaAgent.Core.Cluster;

namespace HaAgent.Dcs.Records;

/// <summary>The <c>haagent/recreated_slots</c> key.</summary>
internal static class RecreatedSlotsRecord
{
    public static RecreatedSlots Read(StoredKey? key)
    {
        if (key is null)
        {
            return RecreatedSlots.None;
        }

        var version = new DcsVersion(key.ModRevision);
        if (TolerantJson.Parse(key.Value, JsonValueKind.Object) is not { } record)
        {
            return new([], version);
        }

        var slots = record.EnumerateObject()
            .Where(entry => entry.Value.ValueKind == JsonValueKind.Object)
            .Select(entry => new RecreatedSlot(
                entry.Name, new(entry.Value.Text("member") ?? ""), entry.Value.Text("at") ?? ""));
        return new([.. slots.DistinctBy(slot => slot.Name)], version);
    }
}

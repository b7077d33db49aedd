using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>
/// Parses the LSNs of replication slots in the <c>status</c> key and in the body of <c>POST /failsafe</c>.
/// </summary>
public static class SlotPositionsRecord
{
    /// <summary>Returns the LSN of each slot, by slot name.</summary>
    /// <param name="record">
    /// An object whose <c>slots</c> field maps slot names to numeric LSNs. The field may also be a string that contains
    /// such a JSON object.
    /// </param>
    /// <remarks>
    /// A slot with an invalid LSN maps to <see cref="Lsn.Unknown"/>. If a name is repeated, the last entry applies.
    /// </remarks>
    public static ImmutableDictionary<string, Lsn> Read(JsonElement record)
    {
        var positions = ImmutableDictionary.CreateBuilder<string, Lsn>(StringComparer.Ordinal);
        if (record.GetStructure("slots", JsonValueKind.Object) is { } slots)
        {
            foreach (var slot in slots.EnumerateObject())
            {
                positions[slot.Name] = TolerantJson.GetLsn(slot.Value);
            }
        }

        return positions.ToImmutable();
    }
}

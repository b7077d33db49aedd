using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>
/// Reads and writes the LSNs of replication slots in the <c>status</c> key and in the body of <c>POST /failsafe</c>.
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
    public static ImmutableDictionary<string, Lsn> Read(JsonElement record) =>
        ImmutableDictionary<string, Lsn>.Empty.SetItems(ReadPositions(record.GetEmbedded("slots")));

    internal static IEnumerable<KeyValuePair<string, Lsn>> ReadPositions(JsonElement positions) =>
        positions.GetFields().Select(field => KeyValuePair.Create(field.Name, field.Value.GetLsn()));

    internal static JsonObject ToJson(IEnumerable<KeyValuePair<string, Lsn>> positions) =>
        positions.ToJsonObject(position => position.Key, position => position.Value.Value);
}

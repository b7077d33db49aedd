using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Cluster.Records;

/// <summary>Reads and writes the <c>haagent/recovery</c> key.</summary>
public static class RecoveryRecord
{
    /// <summary>Returns null if the key is absent or unreadable.</summary>
    public static QuorumRecovery? Read(RecordValue? key, RecordProblems problems) =>
        key is not null && problems.ReadVersioned(key, Validate) is { } record
            ? new(ReadId(record), [.. record.GetTexts("addresses")]) { IsCopy = record.IsTrue("copy") }
            : null;

    /// <summary>Returns the value of the key.</summary>
    public static string Write(QuorumRecovery recovery) =>
        JsonText.Compact(
            new JsonObject
            {
                [FormatVersion.Field] = FormatVersion.Current,
                ["abandoned_dcs"] = $"{recovery.AbandonedDcs:x}",
                ["copy"] = recovery.IsCopy,
                ["addresses"] = new JsonArray([.. recovery.Addresses.Select(address => JsonValue.Create(address))]),
            }
        );

    private static ulong ReadId(JsonElement record) => QuorumRecovery.ParseId(record.GetText("abandoned_dcs"));

    private static string? Validate(JsonElement record) =>
        ReadId(record) == 0 ? "abandoned_dcs is not a hexadecimal cluster ID" : null;
}

using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Cluster.Records;

/// <summary>Reads and writes the <c>haagent/recovery</c> key.</summary>
public static class RecoveryRecord
{
    /// <summary>Returns null if the key is absent or unreadable.</summary>
    /// <remarks>
    /// A key of a later version is returned only if it marks an abandoned DCS, which fences its members.
    /// </remarks>
    public static QuorumRecovery? Read(RecordValue? key, RecordProblems problems)
    {
        if (key is null)
        {
            return null;
        }

        if (problems.ReadVersioned(key, Validate) is { } record)
        {
            return Read(record);
        }

        return RecordProblems.ReadNewerForFencing(key, Validate) is { } newer && newer.IsTrue("copy")
            ? Read(newer)
            : null;
    }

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

    private static QuorumRecovery Read(JsonElement record) =>
        new(ReadId(record), [.. record.GetTexts("addresses")]) { IsCopy = record.IsTrue("copy") };

    private static ulong ReadId(JsonElement record) => QuorumRecovery.ParseId(record.GetText("abandoned_dcs"));

    private static string? Validate(JsonElement record) =>
        ReadId(record) == 0 ? "abandoned_dcs is not a hexadecimal cluster ID" : null;
}

using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Dcs.Records;

/// <summary>
/// Parses the <c>status</c> key, a JSON object with the leader's LSN and the LSNs of replication slots. Older Patroni
/// versions wrote only the leader's LSN as a plain number, either to this key or to <c>optime/leader</c>.
/// </summary>
internal static class StatusRecord
{
    private static readonly FieldRule OptimeRule = FieldRule.Lsn("optime");

    /// <summary>
    /// Parses the key. If the value is unreadable, the last valid LSNs are kept, because they are still lower bounds
    /// for the current LSNs.
    /// </summary>
    public static ClusterStatus Read(
        StoredKey? status,
        StoredKey? legacyOptime,
        ClusterStatus lastGood,
        RecordProblems problems
    )
    {
        if ((status ?? legacyOptime) is not { } key)
        {
            return ClusterStatus.Empty;
        }

        var raw = status?.Value;
        if (long.TryParse(key.Value, NumberStyles.None, CultureInfo.InvariantCulture, out var bareLsn))
        {
            return ClusterStatus.Empty with { Optime = new Lsn((ulong)bareLsn), Raw = raw };
        }

        if (problems.ReadObject(key, Validate) is not { } record)
        {
            return lastGood with { Raw = raw, FinalTimeline = default };
        }

        var extension = record.GetStructure("haagent", JsonValueKind.Object);
        return new(record.GetLsn("optime"), SlotPositionsRecord.Read(record), ReadRetainSlots(record))
        {
            Timeline = TolerantJson.GetTimeline(extension?.GetField("timeline")),
            Flushed = ReadFlushedLsns(extension),
            FinalTimeline = TolerantJson.GetTimeline(record.GetField(StatusRecordWriter.FinalTimelineField)),
            Raw = raw,
        };
    }

    private static string? Validate(JsonElement record) =>
        ReadRetainSlots(record).All(IsSlotName)
            ? FieldRule.Check(record, OptimeRule)
            : "retain_slots is not a list of slot names";

    private static bool IsSlotName(string name) => name.Length == 0 || PermanentSlot.IsValidName(name);

    private static ImmutableDictionary<string, Lsn> ReadFlushedLsns(JsonElement? extension)
    {
        var flushed = ImmutableDictionary<string, Lsn>.Empty;
        if (extension?.GetStructure("flushed", JsonValueKind.Object) is not { } members)
        {
            return flushed;
        }

        foreach (var member in members.EnumerateObject())
        {
            if (TolerantJson.GetLsn(member.Value) is { IsKnown: true } lsn)
            {
                flushed = flushed.SetItem(member.Name, lsn);
            }
        }

        return flushed;
    }

    private static ImmutableArray<string> ReadRetainSlots(JsonElement record) =>
        record.GetStructure("retain_slots", JsonValueKind.Array) is { } names
            ? [.. names.EnumerateArray().Select(name => TolerantJson.GetText(name)).OfType<string>()]
            : [];
}

using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>
/// Reads and writes the <c>status</c> key, a JSON object with the leader's LSN and the LSNs of replication slots. As in
/// Patroni, a plain number is read as the leader's LSN.
/// </summary>
public static class StatusRecord
{
    /// <summary>The JSON field for <see cref="ClusterStatus.FinalTimeline"/>. Patroni ignores it.</summary>
    public const string FinalTimelineField = "haagent_final_timeline";

    /// <summary>
    /// The JSON field for <see cref="ClusterStatus.CleanStop"/>. It is at the top level, so that the next status
    /// of any primary erases it, also one that runs Patroni.
    /// </summary>
    private const string CleanStopField = "haagent_clean_stop";

    /// <summary>The JSON field for <see cref="ClusterStatus.Paused"/>.</summary>
    private const string PausedField = "haagent_paused";

    private static readonly FieldRule OptimeRule = FieldRule.Lsn("optime");

    /// <summary>
    /// Parses the key. If the value is unreadable, the last valid LSNs are kept, because they are still lower bounds
    /// for the current LSNs.
    /// </summary>
    public static ClusterStatus Read(RecordValue? key, ClusterStatus lastGood, RecordProblems problems)
    {
        if (key is null)
        {
            return ClusterStatus.Empty;
        }

        var raw = key.Value;
        if (Digits.TryParse(key.Value, out long bareLsn))
        {
            return ClusterStatus.Empty with { Optime = new Lsn((ulong)bareLsn), Raw = raw };
        }

        if (problems.ReadObject(key, Validate) is not { } record)
        {
            return lastGood with { Raw = raw, FinalTimeline = default, CleanStop = null };
        }

        var flushed = SlotPositionsRecord.ReadPositions(record.GetField("haagent", "flushed"));
        return new(record.GetLsn("optime"), SlotPositionsRecord.Read(record), ReadRetainSlots(record))
        {
            Timeline = record.GetTimeline("haagent", "timeline"),
            Flushed = ClusterStatus.Empty.Flushed.SetItems(flushed.Where(member => member.Value.IsKnown)),
            FinalTimeline = record.GetTimeline(FinalTimelineField),
            CleanStop = ReadCleanStop(record.GetField(CleanStopField)),
            Paused = ReadPause(record.GetField(PausedField)),
            CurrentSite = record.GetText("current_site"),
            Primary = ReadPrimary(record.GetField("haagent")),
            Raw = raw,
        };
    }

    /// <summary>Returns the JSON for the key.</summary>
    /// <param name="optime">The leader's LSN, which must be known.</param>
    /// <param name="slots">
    /// The slot positions in output order, with the leader's own slot last. Omitted from the JSON if empty.
    /// </param>
    /// <param name="retainSlots">The names of the member slots to retain, in any order. Omitted if empty.</param>
    /// <param name="timeline">The primary's timeline. If it is unknown, the <c>haagent</c> field is omitted.</param>
    /// <param name="flushed">Each member's highest flush LSN on that timeline, by member name.</param>
    public static string Write(
        Lsn optime,
        IEnumerable<KeyValuePair<string, Lsn>> slots,
        IEnumerable<string> retainSlots,
        Timeline timeline = default,
        IEnumerable<KeyValuePair<string, Lsn>>? flushed = null,
        string? site = null,
        ServerAddress? primary = null
    )
    {
        var members = SlotPositionsRecord.ToJson((flushed ?? []).OrderBy(member => member.Key, StringComparer.Ordinal));
        var extension = new JsonObject
        {
            ["timeline"] = timeline.Value,
            ["flushed"] = members,
            ["primary"] = primary?.Name.Value,
            ["conn_url"] = primary?.ConnUrl,
        };
        var record = new JsonObject
        {
            ["optime"] = optime.Value,
            ["slots"] = JsonText.NonEmpty(SlotPositionsRecord.ToJson(slots)),
            ["retain_slots"] = JsonText.NonEmpty(retainSlots.Order(StringComparer.Ordinal).ToJsonArray()),
            ["current_site"] = site,
            ["haagent"] = timeline.IsKnown ? extension.WithoutNulls() : null,
        };
        return JsonText.Compact(record.WithoutNulls());
    }

    /// <summary>
    /// Returns the stored record with a new LSN. The leader writes the result just before it releases the leader lock.
    /// </summary>
    /// <param name="stored">The stored value. If it is not a JSON object, the result contains only the LSN.</param>
    /// <param name="finalTimeline">
    /// The timeline on which the primary stopped at <paramref name="optime"/>. Omitted from the JSON if unknown.
    /// </param>
    /// <param name="cleanStop">Null unless the primary was shut down cleanly.</param>
    public static string WithOptime(
        string? stored,
        Lsn optime,
        Timeline finalTimeline = default,
        CleanStop? cleanStop = null
    )
    {
        var old = JsonInput.Parse(stored);
        var record = new JsonObject
        {
            ["optime"] = optime.Value,
            [FinalTimelineField] = finalTimeline.IsKnown ? finalTimeline.Value : null,
            [CleanStopField] = cleanStop is null
                ? null
                : new JsonObject { ["leader"] = cleanStop.Leader.Value, ["timeline"] = cleanStop.Timeline.Value },
            ["slots"] = old.CopyField("slots"),
            ["retain_slots"] = old.CopyField("retain_slots"),
            ["current_site"] = old.CopyField("current_site"),
            ["haagent"] = old.CopyField("haagent"),
        };
        return JsonText.Compact(record.WithoutNulls());
    }

    /// <summary>Returns a record with <see cref="ClusterStatus.Paused"/> set or removed.</summary>
    /// <returns>The JSON, or null if <paramref name="stored"/> is not a JSON object.</returns>
    public static string? WithPause(string? stored, PausedLeader? pause)
    {
        if (JsonInput.ToNode(JsonInput.Parse(stored)) is not JsonObject record)
        {
            return null;
        }

        record.Remove(PausedField);
        if (pause is not null)
        {
            record[PausedField] = new JsonObject
            {
                ["leader"] = pause.Name.Value,
                ["commits_wait"] = pause.CommitsWait,
            };
        }

        return JsonText.Compact(record);
    }

    private static CleanStop? ReadCleanStop(JsonElement stop) =>
        stop.GetNodeName("leader") is { IsNone: false } name ? new(name, stop.GetTimeline("timeline")) : null;

    private static PausedLeader? ReadPause(JsonElement pause) =>
        pause.GetNodeName("leader") is { IsNone: false } name ? new(name, pause.IsTrue("commits_wait")) : null;

    private static ServerAddress? ReadPrimary(JsonElement extension) =>
        extension.GetNodeName("primary") is { IsNone: false } name ? new(name, extension.GetText("conn_url")) : null;

    private static string? Validate(JsonElement record) =>
        ReadRetainSlots(record).All(IsSlotName)
            ? FieldRule.Check(record, OptimeRule)
            : "retain_slots is not a list of slot names";

    private static bool IsSlotName(string name) => name.Length == 0 || PermanentSlot.IsValidName(name);

    private static ImmutableArray<string> ReadRetainSlots(JsonElement record) =>
        [.. record.GetEmbedded("retain_slots").GetTexts()];
}

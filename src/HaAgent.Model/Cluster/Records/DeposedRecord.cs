using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>
/// Reads and writes the <c>haagent/deposed</c> key, which has the last early takeover from each member.
/// </summary>
/// <remarks>
/// The old primary cannot infer the takeover from other keys, because the lock may be free again. An entry needs no
/// removal, because it names a timeline, and timeline IDs are used only once.
/// </remarks>
public static class DeposedRecord
{
    /// <summary>Limits the size of the key in a cluster whose members keep getting new names.</summary>
    private const int MaxEntries = 32;

    private static readonly FieldRule[] Rules =
    [
        FieldRule.ShortText("member"),
        FieldRule.TimelineId("timeline"),
        FieldRule.ShortText("system_identifier"),
        FieldRule.ShortText("successor"),
    ];

    public static ImmutableArray<DeposedPrimary> Read(
        RecordValue? key,
        ImmutableArray<DeposedPrimary> lastGood,
        RecordProblems problems
    )
    {
        if (key is null)
        {
            return [];
        }

        if (problems.ReadVersioned(key, Validate) is { } record)
        {
            return [.. ReadEntries(record)];
        }

        return RecordProblems.ReadNewerForFencing(key, Validate) is { } newer
            ? [.. lastGood.Union(ReadEntries(newer)).TakeLast(MaxEntries)]
            : lastGood;
    }

    public static string Write(IEnumerable<DeposedPrimary> primaries) =>
        JsonText.Compact(
            new JsonObject
            {
                [FormatVersion.Field] = FormatVersion.Current,
                ["primaries"] = new JsonArray([.. primaries.Select(WriteEntry)]),
            }
        );

    /// <summary>Returns the value of the key after a takeover from the leader of the snapshot.</summary>
    /// <remarks>The other members keep their entries, because they may still be cut off.</remarks>
    public static string WriteTakeover(ClusterState basis, NodeName successor)
    {
        // A member key has no timeline while a job runs.
        var timeline = basis.LeaderMember is { Timeline.IsKnown: true } leader
            ? leader.Timeline
            : basis.LastPrimaryTimeline;
        var deposed = new DeposedPrimary(basis.LeaderName, timeline, basis.Initialize ?? "", successor);
        return Write(basis.Deposed.Where(entry => entry.Member != deposed.Member).Append(deposed).TakeLast(MaxEntries));
    }

    private static string? Validate(JsonElement record) =>
        record.GetItems("primaries").Select(entry => FieldRule.Check(entry, Rules)).OfType<string>().FirstOrDefault();

    private static IEnumerable<DeposedPrimary> ReadEntries(JsonElement record) =>
        record.GetItems("primaries").Select(ReadEntry).Where(entry => entry.Timeline.IsKnown);

    private static DeposedPrimary ReadEntry(JsonElement entry) =>
        new(
            entry.GetNodeName("member"),
            entry.GetTimeline("timeline"),
            entry.GetText("system_identifier") ?? "",
            entry.GetNodeName("successor")
        );

    private static JsonObject WriteEntry(DeposedPrimary entry) =>
        new()
        {
            ["member"] = entry.Member.Value,
            ["timeline"] = entry.Timeline.Value,
            ["system_identifier"] = entry.SystemIdentifier,
            ["successor"] = entry.Successor.Value,
        };
}

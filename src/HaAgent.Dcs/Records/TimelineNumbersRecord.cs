using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Dcs.Records;

/// <summary>
/// Parses the <c>haagent/timelines</c> key. The key records the highest timeline ID that has been reserved for a
/// promotion, and where the current timeline branched off. See docs/adr/0015-timeline-numbers-are-used-once.md.
/// </summary>
internal static class TimelineNumbersRecord
{
    private static readonly FieldRule[] Rules =
    [
        FieldRule.TimelineId("highest"),
        FieldRule.TimelineId("current"),
        FieldRule.TimelineId("parent"),
        FieldRule.Lsn("from"),
        FieldRule.ShortText("leader"),
    ];

    public static TimelineNumbers Read(StoredKey key, TimelineNumbers lastGood, RecordProblems problems)
    {
        var version = new DcsVersion(key.ModRevision);
        return problems.ReadObject(key, fields => FieldRule.Check(fields, Rules)) is { } record
            ? new TimelineNumbers(
                TolerantJson.GetTimeline(record.GetField("highest")),
                TolerantJson.GetTimeline(record.GetField("current")),
                new NodeName(record.GetText("leader") ?? ""),
                new(TolerantJson.GetTimeline(record.GetField("parent")), record.GetLsn("from")),
                version
            )
            : lastGood with
            {
                Version = version,
            };
    }
}

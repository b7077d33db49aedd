using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Dcs.Records;

/// <summary>
/// Parses the <c>haagent/timelines</c> key, which records the highest reserved timeline ID and the origin of the
/// current timeline. See docs/adr/0015-timeline-numbers-are-used-once.md.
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
                TolerantJson.Timeline(record.Field("highest")),
                TolerantJson.Timeline(record.Field("current")),
                new NodeName(record.Text("leader") ?? ""),
                new(TolerantJson.Timeline(record.Field("parent")), record.Lsn("from")),
                version
            )
            : lastGood with
            {
                Version = version,
            };
    }
}

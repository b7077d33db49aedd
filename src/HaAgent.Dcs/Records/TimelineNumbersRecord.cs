using HaAgent.Core.Cluster;

namespace HaAgent.Dcs.Records;

/// <summary>The <c>haagent/timelines</c> key.</summary>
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
            ? new(
                TolerantJson.Timeline(record.Field("highest")),
                TolerantJson.Timeline(record.Field("current")),
                new(record.Text("leader") ?? ""),
                new(TolerantJson.Timeline(record.Field("parent")), record.Lsn("from")),
                version
            )
            : lastGood with
            {
                Version = version,
            };
    }
}

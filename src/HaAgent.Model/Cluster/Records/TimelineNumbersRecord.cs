using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>
/// Reads and writes the <c>haagent/timelines</c> key. The key records the highest timeline ID that has been reserved
/// for a promotion, and where the current timeline branched off. See
/// docs/develop/adr/0015-timeline-numbers-are-used-once.md.
/// </summary>
public static class TimelineNumbersRecord
{
    private static readonly FieldRule[] Rules =
    [
        FieldRule.TimelineId("highest"),
        FieldRule.TimelineId("current"),
        FieldRule.TimelineId("parent"),
        FieldRule.Lsn("from"),
        FieldRule.ShortText("leader"),
        FieldRule.ShortText("reserved_by"),
        FieldRule.TimelineId("reserved_parent"),
        FieldRule.Lsn("reserved_from"),
    ];

    /// <summary>Parses the key. If the value is unreadable, returns the last valid one with the new version.</summary>
    public static TimelineNumbers Read(RecordValue key, TimelineNumbers lastGood, RecordProblems problems)
    {
        if (problems.ReadVersioned(key, fields => FieldRule.Check(fields, Rules)) is not { } record)
        {
            return lastGood with { Version = key.Version };
        }

        return new TimelineNumbers(
            record.GetTimeline("highest"),
            record.GetTimeline("current"),
            record.GetNodeName("leader"),
            new(record.GetTimeline("parent"), record.GetLsn("from")),
            key.Version
        )
        {
            Reservation = ReadReservation(record),
            LeftByForce = [.. record.GetItems("left_by_force").Select(id => id.GetTimeline()).Where(id => id.IsKnown)],
        };
    }

    public static string Write(TimelineNumbers numbers)
    {
        var record = new JsonObject
        {
            [FormatVersion.Field] = FormatVersion.Current,
            ["highest"] = numbers.Highest.Value,
            ["current"] = numbers.Current.Value,
            ["leader"] = numbers.Leader.Value,
            ["parent"] = numbers.Parent.Timeline.Value,
            ["from"] = numbers.Parent.Lsn.Value,
        };
        if (!numbers.LeftByForce.IsEmpty)
        {
            record["left_by_force"] = new JsonArray([.. numbers.LeftByForce.Select(id => JsonValue.Create(id.Value))]);
        }

        if (numbers.Reservation is { } reservation)
        {
            record["reserved_by"] = reservation.Member.Value;
            record["reserved_parent"] = reservation.From.Timeline.Value;
            record["reserved_from"] = reservation.From.Lsn.Value;
            record["reserved_conn_url"] = reservation.ConnUrl;
        }

        return JsonText.Compact(record);
    }

    private static TimelineReservation? ReadReservation(JsonElement record) =>
        record.GetNodeName("reserved_by") is { IsNone: false } member
            ? new(member, new WalPosition(record.GetTimeline("reserved_parent"), record.GetLsn("reserved_from")))
            {
                ConnUrl = record.GetText("reserved_conn_url"),
            }
            : null;
}

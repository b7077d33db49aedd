using System.Text.Json;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>
/// The body of <c>POST /switchover</c> and <c>POST /failover</c>: what can be judged without looking at the cluster.
/// Pure.
/// </summary>
internal static class SwitchoverBody
{
    /// <param name="Request">What is asked of the core; null when refused.</param>
    /// <param name="Code">HTTP status of the refusal.</param>
    /// <param name="Text">The sentence of the refusal, as tools know it.</param>
    /// <param name="IsRenamedFailover">A failover that names a leader: it is taken for a switchover.</param>
    public sealed record Judgement(OperatorRequest? Request, int Code, string Text, bool IsRenamedFailover = false);

    public const string Unparsable =
        "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601";

    public const string OutOfRange = $"The scheduled timestamp is out of range: give {ScheduleRange.Description}";

    private static readonly string[] TextFields = ["leader", "candidate", "member", "scheduled_at"];

    /// <param name="isFailover">Sent to <c>/failover</c>.</param>
    public static Judgement Parse(bool isFailover, JsonElement body, bool isPaused, DateTimeOffset now)
    {
        if (Array.Find(TextFields, name => !IsShortText(body, name)) is { } field)
        {
            const int Longest = PrintableText.MaxNameLength;
            return new(null, 400, $"{field} must be printable text of at most {Longest} characters");
        }

        var leader = Text(body, "leader");
        var candidate = Text(body, "candidate");
        if (candidate.Length == 0)
        {
            candidate = Text(body, "member");
        }

        var scheduledAt = Text(body, "scheduled_at");
        var isRenamed = isFailover && leader.Length > 0;
        var isSwitchover = !isFailover || isRenamed;
        if (Refusal(isSwitchover, leader, candidate, scheduledAt, isPaused, now) is var (code, text))
        {
            return new(null, code, text, isRenamed);
        }

        body.TryGetProperty(FailoverRecordWriter.AllowSlotLoss, out var flag);
        var allowSlotLoss = flag.ValueKind == JsonValueKind.True;
        if (
            !allowSlotLoss
            && flag.ValueKind is not (JsonValueKind.False or JsonValueKind.Null or JsonValueKind.Undefined)
        )
        {
            return new(null, 400, $"allow_slot_loss must be true or false, not {flag.GetRawText()}", isRenamed);
        }

        DateTimeOffset? at =
            scheduledAt.Length > 0
            && LenientTimestamp.TryParse(scheduledAt, out var read) == TimestampReading.Understood
                ? read
                : null;
        return new(
            isSwitchover
                ? new OperatorRequest.Switchover(new(leader), new(candidate), at, allowSlotLoss)
                : new OperatorRequest.Failover(new(candidate)),
            0,
            "",
            isRenamed
        );
    }

    private static (int Code, string Text)? Refusal(
        bool isSwitchover,
        string leader,
        string candidate,
        string scheduledAt,
        bool isPaused,
        DateTimeOffset now
    )
    {
        if (!isSwitchover && candidate.Length == 0)
        {
            return (400, "Failover could be performed only to a specific candidate");
        }

        if (isSwitchover && leader.Length == 0)
        {
            return (400, "Switchover could be performed only from a specific leader");
        }

        if (scheduledAt.Length > 0 && ScheduleRefusal(isSwitchover, scheduledAt, isPaused, now) is { } schedule)
        {
            return schedule;
        }

        if (isPaused && candidate.Length == 0)
        {
            return (400, "Switchover is possible only to a specific candidate in a paused state");
        }

        if (leader == candidate)
        {
            return (400, "Switchover target and source are the same");
        }

        return null;
    }

    private static (int Code, string Text)? ScheduleRefusal(
        bool isSwitchover,
        string scheduledAt,
        bool isPaused,
        DateTimeOffset now
    )
    {
        if (!isSwitchover)
        {
            return (400, "Failover can't be scheduled");
        }

        if (isPaused)
        {
            return (400, "Can't schedule switchover in the paused state");
        }

        return LenientTimestamp.TryParse(scheduledAt, out var at) switch
        {
            TimestampReading.WithoutZone => (400, "Timezone information is mandatory for the scheduled switchover"),
            TimestampReading.OutOfRange => (400, OutOfRange),
            TimestampReading.Understood => at < now ? (422, "Cannot schedule switchover in the past") : null,
            _ => (422, Unparsable),
        };
    }

    /// <summary>Ignoring a list or an object in <c>scheduled_at</c> would start the switchover immediately.</summary>
    private static bool IsShortText(JsonElement body, string name) =>
        !body.TryGetProperty(name, out var value)
        || value.ValueKind switch
        {
            JsonValueKind.Object => value.GetPropertyCount() == 0,
            JsonValueKind.Array => value.GetArrayLength() == 0,
            _ => PrintableText.IsName(Text(body, name)),
        };

    /// <summary>Empty for what Patroni takes for "not given": missing, null, false, zero and empty values.</summary>
    private static string Text(JsonElement body, string name) =>
        !body.TryGetProperty(name, out var value)
            ? ""
            : value.ValueKind switch
            {
                JsonValueKind.String => value.GetString() ?? "",
                JsonValueKind.Number when value.GetRawText() != "0" => value.GetRawText(),
                JsonValueKind.True => "True",
                _ => "",
            };
}

using System.Text.Json;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Rest.Parsing;

/// <summary>
/// Parses the body of <c>POST /switchover</c> and <c>POST /failover</c>, and performs the checks that do not need the
/// cluster state.
/// </summary>
/// <remarks>Where Patroni has the same check, the error message uses Patroni's wording.</remarks>
internal static class SwitchoverRequestParser
{
    public const string UnparsableTimestampMessage =
        "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601";

    public const string TimestampOutOfRangeMessage =
        $"The scheduled timestamp is out of range. Use {ScheduleRange.Description}";

    private static readonly string[] TextFields = ["leader", "candidate", "member", "scheduled_at"];

    /// <param name="isFailover">
    /// The request was sent to <c>/failover</c>. If it names a leader, it is treated as a switchover.
    /// </param>
    public static ParsedRequest Parse(bool isFailover, JsonElement body, bool isPaused, DateTimeOffset now)
    {
        if (Array.Find(TextFields, name => !IsShortText(body, name)) is { } field)
        {
            const int MaxLength = PrintableText.MaxNameLength;
            return ParsedRequest.Reject(400, $"{field} must be printable text of at most {MaxLength} characters");
        }

        // Other unknown fields are ignored, as in Patroni. A client that asks for a dry run must not get a real one.
        if (body.TryGetProperty("dry_run", out var dryRun) && dryRun.ValueKind != JsonValueKind.False)
        {
            return ParsedRequest.Reject(400, "dry_run is not supported here. Use haagentctl with --dry-run");
        }

        var leader = ReadText(body, "leader");
        var candidate = ReadText(body, "candidate");
        if (candidate.Length == 0)
        {
            candidate = ReadText(body, "member");
        }

        var scheduledAt = ReadText(body, "scheduled_at");
        var isFailoverWithLeader = isFailover && leader.Length > 0;
        var isSwitchover = !isFailover || isFailoverWithLeader;
        if (Validate(isSwitchover, leader, candidate, scheduledAt, isPaused, now) is var (code, text))
        {
            return ParsedRequest.Reject(code, text) with { IsFailoverWithLeader = isFailoverWithLeader };
        }

        body.TryGetProperty(FailoverRecord.AllowSlotLoss, out var flag);
        var allowSlotLoss = flag.ValueKind == JsonValueKind.True;
        if (
            !allowSlotLoss
            && flag.ValueKind is not (JsonValueKind.False or JsonValueKind.Null or JsonValueKind.Undefined)
        )
        {
            var message = $"allow_slot_loss must be true or false, not {flag.GetRawText()}";
            return ParsedRequest.Reject(400, message) with { IsFailoverWithLeader = isFailoverWithLeader };
        }

        DateTimeOffset? at =
            scheduledAt.Length > 0
            && TimestampParser.Parse(scheduledAt, out var parsedTime) == TimestampParseResult.Valid
                ? parsedTime
                : null;
        OperatorRequest request = isSwitchover
            ? new OperatorRequest.Switchover(new NodeName(leader), new NodeName(candidate), at, allowSlotLoss)
            : new OperatorRequest.Failover(new NodeName(candidate));
        return ParsedRequest.Accept(request) with { IsFailoverWithLeader = isFailoverWithLeader };
    }

    private static (int Code, string Text)? Validate(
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

        if (scheduledAt.Length > 0 && ValidateSchedule(isSwitchover, scheduledAt, isPaused, now) is { } scheduleError)
        {
            return scheduleError;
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

    private static (int Code, string Text)? ValidateSchedule(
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

        return TimestampParser.Parse(scheduledAt, out var at) switch
        {
            TimestampParseResult.MissingTimeZone => (
                400,
                "Timezone information is mandatory for the scheduled switchover"
            ),
            TimestampParseResult.OutOfRange => (400, TimestampOutOfRangeMessage),
            TimestampParseResult.Valid => at < now ? (422, "Cannot schedule switchover in the past") : null,
            _ => (422, UnparsableTimestampMessage),
        };
    }

    /// <summary>
    /// Whether the field is absent, empty, or short printable text. A non-empty array or object is rejected rather than
    /// ignored, because an ignored <c>scheduled_at</c> would start the switchover immediately.
    /// </summary>
    private static bool IsShortText(JsonElement body, string name) =>
        !body.TryGetProperty(name, out var value)
        || value.ValueKind switch
        {
            JsonValueKind.Object => value.GetPropertyCount() == 0,
            JsonValueKind.Array => value.GetArrayLength() == 0,
            _ => PrintableText.IsName(ReadText(body, name)),
        };

    /// <summary>
    /// Returns the field as text. Returns an empty string for the values that Patroni treats as absent: missing, null,
    /// false, zero and empty.
    /// </summary>
    private static string ReadText(JsonElement body, string name) =>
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

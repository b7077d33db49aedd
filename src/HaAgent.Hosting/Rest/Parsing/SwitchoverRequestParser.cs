using System.Diagnostics;
using System.Text.Json;
using HaAgent.Core.State.Requests;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Rest.Parsing;

/// <summary>
/// Parses the body of <c>POST /switchover</c> and <c>POST /failover</c>, and performs the checks that do not need the
/// cluster state.
/// </summary>
/// <remarks>Where Patroni has the same check, the error message uses Patroni's wording.</remarks>
internal static class SwitchoverRequestParser
{
    private static readonly string[] TextFields = ["leader", "candidate", "member", "scheduled_at", "site"];

    /// <param name="isFailover">
    /// The request was sent to <c>/failover</c>. If it names a leader, it is treated as a switchover.
    /// </param>
    /// <exception cref="RequestRefusedException">The request is invalid.</exception>
    public static OperatorRequest Parse(bool isFailover, JsonElement body, bool isPaused, DateTimeOffset now)
    {
        const int MaxLength = PrintableText.MaxNameLength;
        var invalid = Array.Find(TextFields, name => !IsShortText(body, name));
        RefuseIf(invalid is not null, $"{invalid} must be printable text of at most {MaxLength} characters");

        // Other unknown fields are ignored, as in Patroni. A client that asks for a dry run must not get a real one.
        var isDryRun = body.TryGetProperty("dry_run", out var dryRun) && dryRun.ValueKind != JsonValueKind.False;
        RefuseIf(isDryRun, "dry_run is not supported here. Use haagentctl with --dry-run");

        var leader = ReadText(body, "leader");
        var candidate = ReadText(body, "candidate") is { Length: > 0 } named ? named : ReadText(body, "member");
        var isSwitchover = !isFailover || leader.Length > 0;
        RefuseIf(!isSwitchover && candidate.Length == 0, "Failover could be performed only to a specific candidate");
        RefuseIf(isSwitchover && leader.Length == 0, "Switchover could be performed only from a specific leader");

        DateTimeOffset? at = null;
        if (ReadText(body, "scheduled_at") is { Length: > 0 } scheduledAt)
        {
            RefuseIf(!isSwitchover, "Failover can't be scheduled");
            RefuseIf(isPaused, "Can't schedule switchover in the paused state");
            at = ParseSchedule(scheduledAt, "switchover", now);
        }

        RefuseIf(
            isPaused && candidate.Length == 0,
            "Switchover is possible only to a specific candidate in a paused state"
        );
        RefuseIf(leader == candidate, "Switchover target and source are the same");

        var allowSlotLoss = ReadFlag(body, FailoverRecord.AllowSlotLoss);
        var allowDataLoss = ReadFlag(body, FailoverRecord.AllowDataLoss);
        var site = candidate == "" && ReadText(body, "site") is { Length: > 0 } given ? given : null;
        return isSwitchover
            ? new OperatorRequest.Switchover(new NodeName(leader), new NodeName(candidate), at, allowSlotLoss, site)
            : new OperatorRequest.Failover(new NodeName(candidate), allowDataLoss);
    }

    /// <summary>Parses the time of a scheduled action.</summary>
    /// <exception cref="RequestRefusedException">The time is invalid or in the past.</exception>
    public static DateTimeOffset ParseSchedule(string text, string action, DateTimeOffset now)
    {
        RequestRefusedException? refusal = TimestampParser.Parse(text, out var at) switch
        {
            TimestampParseResult.Valid => at < now ? new(422, $"Cannot schedule {action} in the past") : null,
            TimestampParseResult.MissingTimeZone => new(
                400,
                $"Timezone information is mandatory for the scheduled {action}"
            ),
            TimestampParseResult.OutOfRange => new(
                400,
                $"The scheduled timestamp is out of range. Use {ScheduleRange.Description}"
            ),
            TimestampParseResult.Unparsable => new(
                422,
                "Unable to parse scheduled timestamp. It should be in an unambiguous format, e.g. ISO 8601"
            ),
            _ => throw new UnreachableException(),
        };
        return refusal is null ? at : throw refusal;
    }

    /// <summary>Accepts only a Boolean, because a text such as "no" must not allow a loss.</summary>
    private static bool ReadFlag(JsonElement body, string name)
    {
        body.TryGetProperty(name, out var flag);
        return flag.ValueKind switch
        {
            JsonValueKind.True => true,
            JsonValueKind.False or JsonValueKind.Null or JsonValueKind.Undefined => false,
            _ => throw new RequestRefusedException(400, $"{name} must be true or false, not {flag.GetRawText()}"),
        };
    }

    private static void RefuseIf(bool isInvalid, string message)
    {
        if (isInvalid)
        {
            throw new RequestRefusedException(400, message);
        }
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

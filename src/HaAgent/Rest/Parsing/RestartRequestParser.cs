using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Rest.Parsing;

/// <summary>
/// Parses the body of <c>POST /restart</c>, and performs the checks that do not depend on the state of PostgreSQL.
/// </summary>
/// <remarks>
/// As in Patroni, the fields are checked in the order in which they appear in the body, and the first error is
/// reported. Where Patroni has the same check, the error message uses Patroni's wording.
/// </remarks>
internal static class RestartRequestParser
{
    private const int MaxTimeoutSeconds = 7 * 24 * 60 * 60;

    private static readonly (string Text, PostgresRole Role)[] Roles =
    [
        ("primary", PostgresRole.Primary),
        ("standby_leader", PostgresRole.StandbyLeader),
        ("replica", PostgresRole.Replica),
    ];

    /// <param name="body">A JSON object; null if the request has no body.</param>
    public static ParsedRequest Parse(JsonElement? body, bool isPaused, DateTimeOffset now)
    {
        if (body is not { } fields)
        {
            return ParsedRequest.Accept(new OperatorRequest.Restart(default, null));
        }

        if (isPaused && fields.TryGetProperty("schedule", out _))
        {
            return ParsedRequest.Reject(500, "Can't schedule restart in the paused state");
        }

        var builder = new RequestBuilder(now);
        foreach (var field in fields.EnumerateObject())
        {
            if (builder.AddField(field) is { } rejection)
            {
                return rejection;
            }
        }

        return ParsedRequest.Accept(builder.Build());
    }

    /// <summary>Converts a version to <c>server_version_num</c> format: 15.4 is 150004, and 9.6.24 is 90624.</summary>
    private static (int Number, string? Problem) ParseVersion(string text)
    {
        var parts = text.Split('.');
        var numbers = new int[parts.Length];
        for (var i = 0; i < parts.Length; i++)
        {
            if (
                !int.TryParse(parts[i], NumberStyles.None, CultureInfo.InvariantCulture, out numbers[i])
                || numbers[i] > (i == 0 ? 1000 : 99)
            )
            {
                return (0, "Invalid PostgreSQL version");
            }
        }

        return (numbers.Length, numbers[0]) switch
        {
            (2, >= 10) => ((numbers[0] * 10000) + numbers[1], null),
            (3, < 10) => ((numbers[0] * 10000) + (numbers[1] * 100) + numbers[2], null),
            _ => (0, "Invalid PostgreSQL version format: X.Y or X.Y.Z is accepted"),
        };
    }

    /// <summary>Collects the fields of one request. Each setter returns a rejection, or null on success.</summary>
    private sealed class RequestBuilder(DateTimeOffset now)
    {
        private readonly JsonObject _fieldsToPublish = [];
        private RestartFilter _filter;
        private TimeSpan? _timeout;
        private DateTimeOffset? _scheduledAt;

        public ParsedRequest? AddField(JsonProperty field)
        {
            var value = JsonNode.Parse(field.Value.GetRawText());
            var text = ValueParsers.GetText(value) ?? "";

            // The body of a scheduled restart is published in this node's member key, which must stay small and
            // readable. If a value is not short, printable text, publish the JSON value true instead.
            _fieldsToPublish[field.Name] = value is null or JsonValue && PrintableText.IsName(text) ? value : true;
            return field.Name switch
            {
                "schedule" => SetSchedule(text),
                "role" => SetRole(text),
                "postgres_version" => SetVersion(text),
                "timeout" => SetTimeout(text),
                "restart_pending" => RequirePendingRestart(),
                _ => ParsedRequest.Reject(400, $"Unknown filter for the scheduled restart: {field.Name}"),
            };
        }

        public OperatorRequest Build() =>
            _scheduledAt is { } scheduledAt
                ? new OperatorRequest.ScheduleRestart(
                    new(scheduledAt, _filter, _timeout, JsonText.Compact(_fieldsToPublish))
                )
                : new OperatorRequest.Restart(_filter, _timeout);

        private ParsedRequest? SetSchedule(string text)
        {
            switch (TimestampParser.Parse(text, out var schedule))
            {
                case TimestampParseResult.MissingTimeZone:
                    return ParsedRequest.Reject(400, "Timezone information is mandatory for the scheduled restart");
                case TimestampParseResult.Unparsable:
                    return ParsedRequest.Reject(422, SwitchoverRequestParser.UnparsableTimestampMessage);
                case TimestampParseResult.OutOfRange:
                    return ParsedRequest.Reject(400, SwitchoverRequestParser.TimestampOutOfRangeMessage);
                case TimestampParseResult.Valid when schedule < now:
                    return ParsedRequest.Reject(422, "Cannot schedule restart in the past");
            }

            _scheduledAt = schedule;
            _fieldsToPublish["schedule"] = IsoTime.Format(schedule);
            return null;
        }

        private ParsedRequest? SetRole(string text)
        {
            if (Array.Find(Roles, role => role.Text == text) is not { Text: not null } known)
            {
                return ParsedRequest.Reject(
                    400,
                    "PostgreSQL role should be either primary, standby_leader, or replica"
                );
            }

            _filter = _filter with { Role = known.Role };
            return null;
        }

        private ParsedRequest? SetVersion(string text)
        {
            var (version, problem) = ParseVersion(text);
            if (problem is not null)
            {
                return ParsedRequest.Reject(400, $"{problem}: {text}");
            }

            _filter = _filter with { OlderThan = version };
            return null;
        }

        private ParsedRequest? SetTimeout(string text)
        {
            if (ValueParsers.ParseInteger(text, "s") is not ({ } seconds and > 0))
            {
                return ParsedRequest.Reject(400, "Timeout should be a positive number of seconds");
            }

            if (seconds > MaxTimeoutSeconds)
            {
                return ParsedRequest.Reject(400, $"Timeout should be at most {MaxTimeoutSeconds} seconds (7 days)");
            }

            _timeout = TimeSpan.FromSeconds(seconds);
            _fieldsToPublish["timeout"] = seconds;
            return null;
        }

        /// <summary>
        /// Enables the pending-restart filter. As in Patroni, only the presence of the field matters, not its value.
        /// </summary>
        private ParsedRequest? RequirePendingRestart()
        {
            _filter = _filter with { RequiresPendingRestart = true };
            return null;
        }
    }
}

using System.Text.Json;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>
/// Parses another member's response to <c>GET /patroni</c>, which reports its WAL position during an election.
/// </summary>
internal static class PeerAnswerReader
{
    /// <remarks>
    /// A body that is not a JSON object is treated like a timeout. Returning <see cref="PeerSilence.NoPosition"/> would
    /// count as evidence that the member's PostgreSQL is down.
    /// </remarks>
    public static PeerAnswer Read(ReadOnlyMemory<byte> body)
    {
        if (!JsonInput.TryParse(body.Span, out var root, out _) || root.ValueKind != JsonValueKind.Object)
        {
            return new PeerAnswer.Unreachable(PeerSilence.TimedOut);
        }

        return Position(root) is { } position
            ? Answer(root, position)
            : new PeerAnswer.Unreachable(PeerSilence.NoPosition);
    }

    private static PeerAnswer.Answered Answer(JsonElement root, JsonElement position)
    {
        var role = Text(root, "role");
        var inRecovery = !position.TryGetProperty("location", out _) && role is not ("primary" or "master");
        return new PeerAnswer.Answered(
            inRecovery,
            inRecovery
                ? Lsn.Max(Location(position, "received_location"), Location(position, "replayed_location"))
                : Location(position, "location"),
            Timeline.FromInput(root.TryGetProperty("timeline", out var timeline) ? timeline.TryAsUInt32() : null),
            root.TryGetProperty("tags", out var tags) ? TagsReader.ReadPublished(tags) : Tags.None,
            WatchdogFailed: root.TryGetProperty("watchdog_failed", out var failed) && IsTruthy(failed),
            Text(root, "state"),
            role
        )
        {
            ReplayPaused = position.TryGetProperty("paused", out var paused) && paused.ValueKind == JsonValueKind.True,
            HasMoreToReplay = Location(position, "received_location") > Location(position, "replayed_location"),
            ReplaysOwnWal =
                position.TryGetProperty(StatusDocument.ReplaysOwnWal, out var more)
                && more.ValueKind == JsonValueKind.True,
            IsStreaming = Text(root, "replication_state") == "streaming",
            ClusterTimeline = ClusterTimeline(root),
        };
    }

    private static Timeline? ClusterTimeline(JsonElement root)
    {
        if (!root.TryGetProperty("haagent", out var own) || own.ValueKind != JsonValueKind.Object)
        {
            return null;
        }

        return own.TryGetProperty(StatusDocument.ClusterTimeline, out var field) && field.TryAsUInt32() is { } number
            ? Timeline.FromInput(number)
            : null;
    }

    private static JsonElement? Position(JsonElement root) => FindObject(root, "xlog") ?? FindObject(root, "wal");

    private static JsonElement? FindObject(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.Object ? value : null;

    private static Lsn Location(JsonElement position, string name) =>
        position.TryGetProperty(name, out var value)
        && value.ValueKind == JsonValueKind.Number
        && value.TryGetInt64(out var lsn)
            ? new Lsn((ulong)Math.Max(lsn, 0))
            : Lsn.Unknown;

    private static string Text(JsonElement root, string name) =>
        root.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String
            ? PrintableText.Excerpt(value.GetString() ?? "")
            : "";

    private static uint? TryAsUInt32(this JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetUInt32(out var number) ? number : null;

    private static bool IsTruthy(JsonElement value) =>
        value.ValueKind is not (JsonValueKind.False or JsonValueKind.Null or JsonValueKind.Undefined);
}

using System.Text.Json;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>Reads the status document of another member as its answer in an election.</summary>
internal static class PeerAnswerReader
{
    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false };

    public static PeerAnswer Read(ReadOnlyMemory<byte> body)
    {
        try
        {
            using var document = JsonDocument.Parse(body, Strict);
            return document.RootElement.ValueKind == JsonValueKind.Object
                && Position(document.RootElement) is { } position
                ? Answer(document.RootElement, position)
                : new PeerAnswer.Unreachable(PeerSilence.NoPosition);
        }
        catch (JsonException)
        {
            return new PeerAnswer.Unreachable(PeerSilence.NoPosition);
        }
    }

    private static PeerAnswer.Answered Answer(JsonElement root, JsonElement position)
    {
        var role = Text(root, "role");
        var inRecovery = !position.TryGetProperty("location", out _) && role is not ("primary" or "master");
        return new(
            inRecovery,
            inRecovery
                ? Lsn.Max(Location(position, "received_location"), Location(position, "replayed_location"))
                : Location(position, "location"),
            new(root.TryGetProperty("timeline", out var timeline) && timeline.TryAsUInt32() is { } number ? number : 0),
            root.TryGetProperty("tags", out var tags) ? TagsReader.ReadPublished(tags) : Tags.None,
            WatchdogFailed: root.TryGetProperty("watchdog_failed", out var failed) && IsTruthy(failed),
            Text(root, "state"),
            role)
        {
            ReplayPaused = position.TryGetProperty("paused", out var paused) && paused.ValueKind == JsonValueKind.True,
            HasMoreToReplay = Location(position, "received_location") > Location(position, "replayed_location"),
            ReplaysOwnWal = position.TryGetProperty(StatusDocument.ReplaysOwnWal, out var more) && more.ValueKind == JsonValueKind.True,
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
            ? new Timeline(number)
            : null;
    }

    private static JsonElement? Position(JsonElement root) =>
        root.TryGetProperty("xlog", out var xlog) && xlog.ValueKind == JsonValueKind.Object ? xlog
        : root.TryGetProperty("wal", out var wal) && wal.ValueKind == JsonValueKind.Object ? wal
        : null;

    private static Lsn Location(JsonElement position, string name) =>
        position.TryGetProperty(name, out var value)
        && value.ValueKind == JsonValueKind.Number
        && value.TryGetUInt64(out var lsn)
            ? new(lsn)
            : Lsn.Unknown;

    private static string Text(JsonElement root, string name) =>
        root.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String
            ? value.GetString() ?? ""
            : "";

    private static uint? TryAsUInt32(this JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetUInt32(out var number) ? number : null;

    private static bool IsTruthy(JsonElement value) =>
        value.ValueKind is not (JsonValueKind.False or JsonValueKind.Null or JsonValueKind.Undefined);
}

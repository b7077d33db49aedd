using System.Text.Json;
using HaAgent.Core.State.Election;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>
/// Parses another member's response to <c>GET /patroni</c>. Elections use this response to learn the member's WAL
/// position.
/// </summary>
public static class PeerStatusParser
{
    /// <summary>
    /// The JSON key in the <c>xlog</c> object that marks a standby that is still replaying the local WAL it had at
    /// startup. Patroni does not have this key.
    /// </summary>
    public const string ReplayingLocalWalKey = "replays_own_wal";

    /// <summary>
    /// The JSON key in the <c>haagent</c> object for the timeline of the last known leader. The value is 0 if the
    /// timeline is unknown.
    /// </summary>
    public const string ClusterTimelineKey = "cluster_timeline";

    /// <summary>The JSON key in the <c>haagent</c> object that names the fault while the write probe fails.</summary>
    public const string WriteFaultKey = "write_fault";

    /// <summary>The JSON key in the <c>haagent</c> object that is present while the WAL receiver hangs.</summary>
    public const string WalReceiverHungKey = "wal_receiver_hung";

    /// <summary>The JSON key for <see cref="PeerResponse.Answered.IsBoundByPromise"/>.</summary>
    public const string BoundByPromiseKey = "bound_by_promise";

    /// <summary>The JSON key for <see cref="PeerResponse.Answered.ReplayBlocker"/>.</summary>
    public const string ReplayBlockerKey = "replay_blocked_by";

    private const int MaxTextLength = 200;

    /// <summary>Parses the response body.</summary>
    /// <remarks>
    /// A body that is not a JSON object is treated like a timeout, which proves nothing about the member. It must not
    /// yield <see cref="PeerFailure.NoPosition"/>, which the election takes as evidence that the member's PostgreSQL is
    /// down.
    /// </remarks>
    public static PeerResponse Parse(ReadOnlyMemory<byte> body)
    {
        if (!JsonInput.TryParse(body.Span, out var root, out _) || root.ValueKind != JsonValueKind.Object)
        {
            return new PeerResponse.Unreachable(PeerFailure.TimedOut);
        }

        return FindWalSection(root) is { } walSection
            ? ParseStatus(root, walSection)
            : new PeerResponse.Unreachable(PeerFailure.NoPosition);
    }

    private static PeerResponse.Answered ParseStatus(JsonElement root, JsonElement walSection)
    {
        var role = WireFormat.ParseRole(ReadText(root, "role"));
        var stateText = ReadText(root, "state");
        var inRecovery = !walSection.TryGetProperty("location", out _) && role != PostgresRole.Primary;
        return new PeerResponse.Answered(
            inRecovery,
            inRecovery
                ? Lsn.Max(ReadLsn(walSection, "received_location"), ReadLsn(walSection, "replayed_location"))
                : ReadLsn(walSection, "location"),
            Timeline.FromInput(root.TryGetProperty("timeline", out var timeline) ? timeline.TryAsUInt32() : null),
            root.TryGetProperty("tags", out var tags) ? TagsReader.ReadPublished(tags) : Tags.None,
            WatchdogFailed: root.TryGetProperty("watchdog_failed", out var failed) && IsTruthy(failed),
            WireFormat.ParseState(stateText)
        )
        {
            StateText = stateText,
            ReplayPaused = IsTrue(walSection, "paused"),
            Replayed = ReadLsn(walSection, "replayed_location"),
            HasMoreToReplay = ReadLsn(walSection, "received_location") > ReadLsn(walSection, "replayed_location"),
            IsReplayingLocalWal = IsTrue(walSection, ReplayingLocalWalKey),
            IsStreaming =
                WireFormat.ParseReplicationState(ReadText(root, "replication_state")) == ReplicationState.Streaming,
            IsWalReceiverHung = IsTrue(FindObject(root, "haagent"), WalReceiverHungKey),
            IsBoundByPromise = IsTrue(FindObject(root, "haagent"), BoundByPromiseKey),
            ClusterTimeline = ReadClusterTimeline(root),
            ReplayBlocker =
                FindObject(root, "haagent") is { } extension
                && ReadText(extension, ReplayBlockerKey) is { Length: > 0 } blocker
                    ? blocker
                    : null,
            HasWriteFault = FindObject(root, "haagent")?.TryGetProperty(WriteFaultKey, out _) == true,
        };
    }

    private static Timeline? ReadClusterTimeline(JsonElement root)
    {
        if (!root.TryGetProperty("haagent", out var extension) || extension.ValueKind != JsonValueKind.Object)
        {
            return null;
        }

        return extension.TryGetProperty(ClusterTimelineKey, out var field) && field.TryAsUInt32() is { } number
            ? Timeline.FromInput(number)
            : null;
    }

    private static JsonElement? FindWalSection(JsonElement root) => FindObject(root, "xlog") ?? FindObject(root, "wal");

    private static JsonElement? FindObject(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.Object ? value : null;

    private static bool IsTrue(JsonElement? parent, string name) =>
        parent is { } section && section.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.True;

    private static Lsn ReadLsn(JsonElement walSection, string name) =>
        walSection.TryGetProperty(name, out var value)
        && value.ValueKind == JsonValueKind.Number
        && value.TryGetInt64(out var lsn)
            ? new Lsn((ulong)Math.Max(lsn, 0))
            : Lsn.Unknown;

    private static string ReadText(JsonElement root, string name) =>
        root.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String
            ? PrintableText.Excerpt(value.GetString() ?? "", MaxTextLength)
            : "";

    private static uint? TryAsUInt32(this JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetUInt32(out var number) ? number : null;

    private static bool IsTruthy(JsonElement value) =>
        value.ValueKind is not (JsonValueKind.False or JsonValueKind.Null or JsonValueKind.Undefined);
}

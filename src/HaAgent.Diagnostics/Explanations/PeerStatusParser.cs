using System.Text.Json;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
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

    /// <summary>The JSON key for <see cref="PeerResponse.DcsId"/>, in hexadecimal.</summary>
    public const string DcsIdKey = "dcs_id";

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

        var walSection = root.GetField(root.IsObject("xlog") ? "xlog" : "wal");
        PeerResponse response = walSection.IsObject()
            ? ParseStatus(root, walSection)
            : new PeerResponse.Unreachable(PeerFailure.NoPosition);
        return response with { DcsId = QuorumRecovery.ParseId(root.GetField("haagent").GetText(DcsIdKey)) };
    }

    private static PeerResponse.Answered ParseStatus(JsonElement root, JsonElement walSection)
    {
        var role = WireFormat.ParseRole(root.GetText("role"));
        var stateText = PrintableText.Excerpt(root.GetText("state") ?? "", MaxTextLength);
        var inRecovery = !walSection.TryGetProperty("location", out _) && role != PostgresRole.Primary;
        var received = walSection.GetLsn("received_location");
        var replayed = walSection.GetLsn("replayed_location");
        var extension = root.GetField("haagent");
        return new PeerResponse.Answered(
            inRecovery,
            inRecovery ? Lsn.Max(received, replayed) : walSection.GetLsn("location"),
            root.GetTimeline("timeline"),
            TagsReader.ReadPublished(root.GetField("tags")),
            root.GetField("watchdog_failed").ValueKind is not (JsonValueKind.False or JsonValueKind.Undefined),
            WireFormat.ParseState(stateText)
        )
        {
            StateText = stateText,
            ReplayPaused = walSection.IsTrue("paused"),
            Replayed = replayed,
            HasMoreToReplay = received > replayed,
            IsReplayingLocalWal = walSection.IsTrue(ReplayingLocalWalKey),
            IsStreaming =
                WireFormat.ParseReplicationState(root.GetText("replication_state")) == ReplicationState.Streaming,
            IsWalReceiverHung = extension.IsTrue(WalReceiverHungKey),
            IsBoundByPromise = extension.IsTrue(BoundByPromiseKey),
            RememberedTimeline = extension.GetInteger(ClusterTimelineKey) is >= 0 and <= uint.MaxValue
                ? extension.GetTimeline(ClusterTimelineKey)
                : null,
            ReplayBlocker = extension.GetText(ReplayBlockerKey) is { } blocker
                ? PrintableText.Excerpt(blocker, MaxTextLength)
                : null,
            HasWriteFault = extension.HasField(WriteFaultKey),
        };
    }
}

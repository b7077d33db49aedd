using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Events;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>
/// The response to <c>GET /events/notes</c>: what one member knows about the causes of changes that another member
/// reports. All instants are on the monotonic clock of the responding member.
/// </summary>
/// <param name="Now">When the response was created.</param>
/// <param name="Utc">The same moment by the wall clock.</param>
/// <param name="Requests">The last operator requests that this member has received, oldest first.</param>
/// <param name="Stop">How this member's last term as the leader ended; null if it has not ended.</param>
public sealed record MemberNotes(
    Instant Now,
    DateTimeOffset Utc,
    ImmutableArray<NotedRequest> Requests,
    ServerStop? Stop = null
)
{
    /// <summary>The path in the REST API, without the leading slash. A POST to it adds a request.</summary>
    public const string Path = "events/notes";

    /// <summary>Instants beyond this value are invalid, and could overflow in arithmetic.</summary>
    private const long MaxTicks = long.MaxValue / 8;

    /// <summary>Parses a response; returns null if it is invalid. Never throws.</summary>
    public static MemberNotes? Parse(string body) =>
        JsonInput.Deserialize(body, EventJson.Default.MemberNotes) is { IsValid: true } notes ? notes : null;

    private bool IsValid =>
        !Requests.IsDefault
        && Requests.All(request => IsInRange(request.At))
        && new[] { Now, Stop?.DetectedAt, Stop?.StoppedAt, Stop?.NotBefore, Stop?.FencedAt }.All(IsInRange);

    /// <summary>Converts all instants to the monotonic clock of the member that has received the response.</summary>
    /// <param name="sentAt">When the request was sent.</param>
    /// <param name="receivedAt">When the response was received.</param>
    /// <param name="receivedUtc">The same moment by the receiver's wall clock.</param>
    /// <remarks>
    /// The response was created between the two instants, and the wall clocks only select a point in that interval.
    /// The error is therefore at most the round-trip time, however much the wall clocks differ.
    /// </remarks>
    public MemberNotes ToLocalClock(Instant sentAt, Instant receivedAt, DateTimeOffset receivedUtc)
    {
        var age = Math.Clamp((receivedUtc - Utc).Ticks, 0, (receivedAt - sentAt).Ticks);
        var offset = receivedAt - new TimeSpan(age) - Now;
        return new(
            Now + offset,
            Utc,
            [.. Requests.Select(request => request with { At = request.At + offset })],
            Stop?.Shift(offset)
        );
    }

    private static bool IsInRange(Instant? at) => at is null or { Ticks: > -MaxTicks and < MaxTicks };
}

/// <summary>An operator's request whose effect will appear in the DCS.</summary>
/// <param name="Subject">Identifies the effect; see <see cref="RequestSubjects"/>.</param>
public sealed record NotedRequest(string Subject, Instant At, RequestOrigin Origin);

/// <summary>Creates the keys by which a change in the DCS is matched with the request that caused it.</summary>
public static class RequestSubjects
{
    /// <param name="leader">The leader at the time of the request, or <see cref="NodeName.None"/>.</param>
    public static string ForLeaderChange(NodeName leader) => EventIdentity.Create("leader", leader);

    /// <param name="document">The dynamic configuration after the change.</param>
    /// <remarks>The key is public, so secrets are masked first. Otherwise they could be guessed from it.</remarks>
    public static string ForConfig(JsonObject document) =>
        EventIdentity.Create("config", string.Join('\n', ConfigDifference.Flatten(SecretMask.Apply(document))));
}

/// <summary>Why and when the local server stopped serving, or this member stopped being the leader.</summary>
/// <param name="Cause">A clause that names the member, such as <c>PostgreSQL crashed on a</c>.</param>
/// <param name="IsFailure">False if an operator's action was the cause.</param>
/// <param name="DetectedAt">When the agent noticed the failure or began to stop the server.</param>
public sealed record ServerStop(string Cause, EventInitiator Initiator, bool IsFailure, Instant DetectedAt)
{
    /// <summary>When the primary stopped accepting writes; null if the server was not a primary.</summary>
    public Instant? StoppedAt { get; init; }

    /// <summary>The earliest time at which writes may have stopped; null if that is <see cref="StoppedAt"/>.</summary>
    public Instant? NotBefore { get; init; }

    /// <summary>When the agent released the lock or, failing that, finished fencing; null until then.</summary>
    public Instant? FencedAt { get; init; }

    /// <summary>Whether the agent has released the leader lock.</summary>
    public bool IsReleased { get; init; }

    internal ServerStop Shift(TimeSpan offset) =>
        this with
        {
            DetectedAt = DetectedAt + offset,
            StoppedAt = StoppedAt + offset,
            NotBefore = NotBefore + offset,
            FencedAt = FencedAt + offset,
        };
}

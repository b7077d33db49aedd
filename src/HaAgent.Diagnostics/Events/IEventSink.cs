using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>Receives the events that the HA loop detects. Calls come from the loop thread and must not block.</summary>
public interface IEventSink
{
    /// <summary>The phases of the last leader change that promoted this member; empty if there was none.</summary>
    ImmutableArray<EventPhase> LastPromotion { get; }

    /// <summary>Records an event of this member.</summary>
    void Record(ClusterEvent entry);

    /// <summary>Records an event that every member sees in the DCS.</summary>
    void Record(SharedEvent change);

    /// <summary>Adds an entry to <see cref="MemberNotes.Requests"/>.</summary>
    void NoteRequest(string subject, RequestOrigin origin);

    /// <summary>Sets <see cref="MemberNotes.Stop"/>.</summary>
    void NoteStop(ServerStop? serverStop);
}

/// <summary>
/// An event of the whole cluster. One member completes and reports it, and the others copy the result.
/// </summary>
/// <param name="Draft">The event as far as the DCS shows it.</param>
/// <param name="Reporters">
/// The members that run HaAgent, including this one. The first of them that is reachable reports the event.
/// </param>
public sealed record SharedEvent(ClusterEvent Draft, ImmutableArray<Member> Reporters)
{
    /// <summary>The request that may have caused the event; null if no operator's request can be the cause.</summary>
    public RequestSearch? Request { get; init; }

    /// <summary>The details of a leader change; null for other events.</summary>
    public Takeover? Takeover { get; init; }
}

/// <summary>Selects the request that caused a change in the DCS.</summary>
/// <param name="Subject">See <see cref="RequestSubjects"/>.</param>
/// <param name="SeenAt">When this member first saw the effect of the request.</param>
public sealed record RequestSearch(string Subject, Instant SeenAt)
{
    /// <summary>How long it may take until the effect of a request appears in the DCS.</summary>
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(10);

    /// <summary>Returns the origin of the newest matching request, or null if there is none.</summary>
    public RequestOrigin? FindIn(IEnumerable<MemberNotes?> notes) =>
        notes
            .SelectMany(member => member?.Requests ?? [])
            .Where(request => request.Subject == Subject && request.At >= SeenAt - MaxDelay)
            .MaxBy(request => request.At)
            ?.Origin;
}

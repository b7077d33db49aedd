using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Failsafe;

/// <summary>
/// The leader has sent <c>POST /failsafe</c> to the members, asking to stay primary during a DCS outage.
/// </summary>
public sealed record FailsafeRequestSent(Instant At) : NodeEvent;

/// <summary>Every member has responded to the failsafe request, or the request has timed out.</summary>
/// <param name="SentAt">The time just before the first request was sent.</param>
/// <param name="PromisedFor">
/// The shortest time for which a member promised not to become leader, at most <c>ttl</c>; null if any member did not
/// acknowledge the request.
/// </param>
public sealed record FailsafeResponsesReceived(Instant SentAt, TimeSpan? PromisedFor, Instant At) : NodeEvent;

/// <summary>Slot positions have arrived in a failsafe request or in the responses to one.</summary>
/// <param name="Positions">For each slot name, the LSN before which the slot's consumer needs no WAL.</param>
public sealed record SlotPositionsReceived(ImmutableDictionary<string, Lsn> Positions) : NodeEvent;

/// <summary>
/// This node has promised the leader not to become leader for a limited time (a failsafe promise), or has found such a
/// promise on disk at startup.
/// </summary>
public sealed record PromiseGiven(FailsafePromise Promise) : NodeEvent;

/// <summary>
/// A write of <c>/failsafe</c> has started. The content of the key is unknown until the write completes.
/// </summary>
public sealed record FailsafeListWriteStarted : NodeEvent;

/// <summary>The write of <c>/failsafe</c> has ended.</summary>
/// <param name="Members">The API URLs by member name; null if the DCS did not confirm the write.</param>
public sealed record FailsafeListWriteEnded(ImmutableSortedDictionary<string, string>? Members) : NodeEvent;

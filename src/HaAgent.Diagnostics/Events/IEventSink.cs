using System.Collections.Immutable;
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

    /// <summary>Records shared events that take long to describe, and calls the function on another thread.</summary>
    void RecordLater(Func<IEnumerable<SharedEvent>> describe);

    /// <summary>Adds an entry to <see cref="MemberNotes.Requests"/>.</summary>
    void NoteRequest(string subject, RequestOrigin origin);

    /// <summary>Sets <see cref="MemberNotes.Stop"/>.</summary>
    void NoteStop(ServerStop? serverStop);
}

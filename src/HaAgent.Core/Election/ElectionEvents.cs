using HaAgent.Core.Model;

namespace HaAgent.Core.Election;

/// <summary>A poll of the other members' WAL positions has started.</summary>
public sealed record PeerPollStarted(Instant At) : NodeEvent;

/// <summary>One member has responded to the poll, or the request to it has failed.</summary>
public sealed record PeerResponded(PeerReading Reading) : NodeEvent;

/// <summary>The poll has ended for all members.</summary>
public sealed record PeerPollEnded : NodeEvent;

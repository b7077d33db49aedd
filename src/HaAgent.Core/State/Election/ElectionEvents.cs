using HaAgent.Model.Values;

namespace HaAgent.Core.State.Election;

/// <summary>A poll of the other members' WAL positions has started.</summary>
public sealed record PeerPollStarted(Instant At) : NodeEvent;

/// <summary>One member has responded to the poll of WAL positions, or the request to that member has failed.</summary>
public sealed record PeerResponded(PeerReading Reading) : NodeEvent;

/// <summary>The PostgreSQL server of a previous primary has reported its role, or the query has failed.</summary>
public sealed record PeerServerPolled(NodeName Name, Instant PolledAt, RemoteServerState State) : NodeEvent;

/// <summary>The poll of WAL positions has ended: every member has responded, or its request has failed.</summary>
public sealed record PeerPollEnded : NodeEvent;

/// <summary>This node could have tried to acquire the lock, but has yielded to an equal candidate.</summary>
public sealed record YieldedToCandidate(Instant At) : NodeEvent;

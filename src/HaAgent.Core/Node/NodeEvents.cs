using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>The agent has had its first look at what is here.</summary>
/// <param name="Seen">Without regard to what it says of the state.</param>
/// <param name="Deadline">Left by the last agent of this data directory; null: none.</param>
public sealed record Adopted(NodeView Seen, Instant? Deadline) : NodeEvent;

/// <summary>The record that the previous agent saved was read.</summary>
public sealed record RecordLoaded(Server.NodeRecord Record) : NodeEvent;

/// <summary>All readings of a turn, before its decision.</summary>
/// <param name="Seen">Without regard to what it says of the state.</param>
public sealed record Observed(NodeView Seen) : NodeEvent;

/// <summary>The loop is awake.</summary>
/// <param name="IsEndAsked">SIGTERM or SIGINT was received.</param>
/// <param name="IsNameTaken">Another agent uses this node's name, and answers.</param>
public sealed record Woken(Instant At, bool IsEndAsked, bool IsNameTaken) : NodeEvent;

/// <summary>The agent gives up: it ends when its server has been stopped.</summary>
public sealed record EndBegun : NodeEvent;

/// <summary>Work of several steps begins, in the place of any other.</summary>
public sealed record OperationBegan(Operation Operation) : NodeEvent;

/// <summary>A restart was scheduled, or is not any more: null.</summary>
public sealed record RestartScheduled(ScheduledRestart? Plan) : NodeEvent;

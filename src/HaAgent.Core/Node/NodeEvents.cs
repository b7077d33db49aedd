using System.Collections.Immutable;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>The agent has inspected the local server for the first time since the agent started.</summary>
/// <param name="View">The first readings. The view's <see cref="NodeView.State"/> is ignored.</param>
/// <param name="Deadline">
/// The lease guard deadline that the previous agent process set for stopping the server, or null.
/// </param>
public sealed record ServerAdopted(NodeView View, Instant? Deadline) : NodeEvent;

/// <summary>
/// The agent has loaded the node record, the local file in which the previous agent process saved its last known WAL
/// and DCS positions.
/// </summary>
public sealed record RecordLoaded(NodeRecord Record) : NodeEvent;

/// <summary>The agent has started, and must still hear from another member since the host's boot.</summary>
public sealed record BootWaitStarted : NodeEvent;

/// <summary>The agent has found files of a later version at its start.</summary>
public sealed record NewerFilesFound(ImmutableArray<NewerRecord> Files) : NodeEvent;

/// <summary>The readings of an iteration have been taken, and the rules are about to be evaluated.</summary>
/// <param name="View">The readings. The view's <see cref="NodeView.State"/> is ignored.</param>
public sealed record Observed(NodeView View) : NodeEvent;

/// <summary>A query between two cycles has found the WAL senders of an idle primary unchanged.</summary>
public sealed record StandbysObserved(NodeView View) : NodeEvent;

/// <summary>The data directory and the server have been read again because a pause has ended.</summary>
/// <param name="StartedAt">The reading began at or after this time.</param>
public sealed record ServerReadAfterPause(Instant StartedAt) : NodeEvent;

/// <summary>The HA loop has woken up.</summary>
/// <param name="At">The current instant.</param>
/// <param name="IsShutdownRequested">Whether SIGTERM or SIGINT has been received.</param>
/// <param name="IsNameTaken">Whether another running agent uses this node's name.</param>
public sealed record LoopWoken(Instant At, bool IsShutdownRequested, bool IsNameTaken) : NodeEvent
{
    /// <summary>Whether only a timer between two ticks has ended the sleep, for example for a probe.</summary>
    public bool IsRoutine { get; init; }
}

/// <summary>The agent has decided to exit, and will do so after stopping PostgreSQL.</summary>
public sealed record ShutdownStarted : NodeEvent;

/// <summary>
/// A multi-step procedure, such as a switchover or a restart, has started. It replaces any procedure in progress.
/// </summary>
public sealed record ProcedureStarted(Procedure Procedure) : NodeEvent;

/// <summary>A restart has been scheduled or, if the plan is null, the scheduled restart has been removed.</summary>
public sealed record RestartScheduled(ScheduledRestart? Plan) : NodeEvent;

using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Operations;

/// <summary>
/// Hands leadership to another member. The leader checks the request (<c>Switchover.Request.cs</c>) and stops its server in order. Who has
/// everything up to its end gets the key (<c>Switchover.HandOver.cs</c>), and the old primary follows.
/// </summary>
/// <remarks>docs/operations.md shows what an operator sees; docs/safety.md tells why no commit is lost.</remarks>
/// <param name="Candidate">Who is to take over; nobody: whoever is fit to.</param>
/// <param name="ForShutdown">Nobody asked for it: the agent is to end.</param>
public sealed partial record Switchover(NodeName Candidate, bool ForShutdown) : Operation
{
    public SwitchoverStep Step { get; private init; }

    /// <summary>A manual failover: the operator has said who is to lead, whatever it lacks.</summary>
    public bool IsFailover { get; private init; }

    /// <summary>Since when the server is down; null while it is being stopped.</summary>
    public Instant? ShutDownAt { get; private init; }

    /// <summary>Behind the last record that a replica needs. Known once the server is down.</summary>
    public Lsn FinalPosition { get; private init; }

    /// <summary>Behind the last record of all, that of the shutdown: nobody has more than this of the same history. Unknown: it was not read.</summary>
    public Lsn End { get; private init; }

    /// <summary>The one on which the server was stopped.</summary>
    public Timeline Timeline { get; private init; }

    /// <summary>Who streamed from the server until it stopped.</summary>
    public ImmutableArray<NodeName> Streamed { get; private init; } = [];

    public override string Label => "switchover: demote";

    public override Instant? DownSince => ShutDownAt;

    /// <summary>As long as this node has the key, tools are to see a leader.</summary>
    public override PostgresRole? RoleToShow(NodeView v) =>
        Step == SwitchoverStep.Confirming ? PostgresRole.Primary : null;

    internal override Operation? After(NodeEvent happened, NodeState state) =>
        happened switch
        {
            JobEnded { Job: JobSpec.StopForHandOver, Result: JobResult.Down down, At: var at } => this with
            {
                Step = SwitchoverStep.Confirming,
                ShutDownAt = at,
                FinalPosition = down.Facts.FinalPosition,
                End = down.Facts.EndOfCheckpoint,
                Timeline = down.Facts.Checkpoint.Timeline,
                Streamed = down.Streamed,
            },
            JobEnded { Job: JobSpec.StopForHandOver, Result: JobResult.Failed } when !ForShutdown => this with
            {
                Step = SwitchoverStep.Broken,
            },
            JobEnded { Job: JobSpec.StopForHandOver } => null,
            JobEnded
            {
                Job: JobSpec.StartPrimary,
                Result: JobResult.Started { Outcome: not StartOutcome.TooLate } or JobResult.Failed
            } => null,
            KeyBeingReleased when Step != SwitchoverStep.Stopping => Released(),

            // From here on it is a server like any other: what was said of the one before must not keep it from being fenced.
            AboutToBecomeWritable => null,
            Observed { Seen: var seen } => AfterLook(seen with { State = state }),
            _ => this,
        };

    private Switchover? AfterLook(NodeView v) =>
        Step == SwitchoverStep.Stopping
            ? v.Job is null
                ? null
                : this
            : v.Running() && !v.IsShuttingDown()
                ? null // started since, by us or by somebody: there is nothing left to hand over
                : v.State.Leadership.Authority is NodeAuthority.None
                    ? Released() // without the key neither
                    : this;

    /// <summary>A server that did not stop in order has nothing to wait for then: it is repaired like any other.</summary>
    private Switchover? Released() =>
        Step == SwitchoverStep.Broken ? null : this with { Step = SwitchoverStep.Released };

    /// <summary>Without a limit the stop takes as long as it takes, and the operator reads what it waits for.</summary>
    internal static TimeSpan? StopLimit(NodeView v) =>
        v.Settings.PrimaryStopTimeout > TimeSpan.Zero ? v.Settings.PrimaryStopTimeout : null;
}

/// <summary>How far a switchover has come.</summary>
public enum SwitchoverStep
{
    /// <summary>The server writes its last records.</summary>
    Stopping,

    /// <summary>It is down, and this node still has the key: it is for who has everything.</summary>
    Confirming,

    /// <summary>The key was given away: the server is to come up as a replica.</summary>
    Released,

    /// <summary>The server did not stop in order: nobody can be shown to have everything but this node.</summary>
    Broken,
}

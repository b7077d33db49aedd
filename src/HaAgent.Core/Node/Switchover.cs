using System.Collections.Immutable;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>
/// The transfer of the leader lock to another member. The leader shuts down its server cleanly, releases the lock when
/// a candidate has all WAL, and then starts the server as a replica.
/// </summary>
/// <param name="Candidate">
/// The member that should take over, or <see cref="NodeName.None"/> for any eligible member.
/// </param>
/// <param name="ForShutdown">
/// True if the switchover takes place because the agent is exiting, rather than because of a request.
/// </param>
/// <remarks>
/// docs/maintain/operations.md describes the procedure, and docs/failures/guarantees.md explains why no commit is lost.
/// </remarks>
public sealed record Switchover(NodeName Candidate, bool ForShutdown) : Procedure
{
    public SwitchoverStep Step { get; internal init; }

    /// <summary>Whether this is a manual failover, whose candidate need not be a synchronous standby.</summary>
    public bool IsFailover { get; init; }

    /// <summary>
    /// When the server's clean shutdown completed; null while the server is stopping or if the shutdown failed.
    /// </summary>
    public Instant? ShutDownAt { get; internal init; }

    /// <summary>
    /// The LSN that a candidate must have reached to have every commit: the shutdown checkpoint, or the WAL switch
    /// record just before it. Unknown until the server has shut down.
    /// </summary>
    public Lsn FinalPosition { get; internal init; }

    /// <summary>
    /// The end of the shutdown checkpoint record, or unknown if it could not be read. No server on the same timeline
    /// can be beyond this LSN.
    /// </summary>
    public Lsn ShutdownCheckpointEnd { get; internal init; }

    /// <summary>The timeline on which the server shut down.</summary>
    public Timeline Timeline { get; internal init; }

    /// <summary>The members that were streaming from the server when it stopped.</summary>
    public ImmutableArray<NodeName> StreamingMembers { get; internal init; } = [];

    /// <summary>Patroni's label for this procedure.</summary>
    public override string Label => "switchover: demote";

    public override Instant? ShutdownCompletedAt => ShutDownAt;

    /// <summary>
    /// Returns <c>primary</c> while this node holds the lock after the shutdown, so that monitoring tools still see a
    /// leader.
    /// </summary>
    public override PostgresRole? GetPublishedRole(NodeView view) =>
        Step == SwitchoverStep.Confirming ? PostgresRole.Primary : null;

    internal override Procedure? Apply(NodeEvent nodeEvent, NodeState state) =>
        nodeEvent switch
        {
            JobEnded { Job: JobSpec.StopForHandover } ended => ApplyStopResult(ended),
            JobEnded { Job: JobSpec.StartPrimary } ended when WasStartAttempted(ended.Result) => null,
            LockReleaseStarted when Step != SwitchoverStep.Stopping => ApplyLockRelease(),

            // The server is becoming an ordinary primary again. End the procedure, so that the earlier shutdown does
            // not exempt the server from fencing.
            AboutToBecomeWritable => null,
            Observed observed => ApplyReadings(observed.View with { State = state }),
            _ => this,
        };

    private Switchover? ApplyStopResult(JobEnded ended) =>
        ended.Result switch
        {
            JobResult.ShutDown down => this with
            {
                Step = SwitchoverStep.Confirming,
                ShutDownAt = ended.At,
                FinalPosition = down.Facts.FinalPosition,
                ShutdownCheckpointEnd = down.Facts.EndOfCheckpoint,
                Timeline = down.Facts.Checkpoint.Timeline,
                StreamingMembers = down.StreamingStandbys,
            },
            JobResult.Failed when !ForShutdown => this with { Step = SwitchoverStep.StopFailed },
            _ => null,
        };

    private static bool WasStartAttempted(JobResult result) =>
        result is JobResult.Started started
            ? started.Outcome != StartOutcome.DeadlinePassed
            : result is JobResult.Failed;

    private Switchover? ApplyReadings(NodeView view)
    {
        if (Step == SwitchoverStep.Stopping)
        {
            return view.Job is null ? null : this;
        }

        // If the server has been started again, by the agent or by hand, there is nothing left to hand over. An exiting
        // agent starts no server, so a failed reading does not outweigh the shutdown that it has observed.
        var isOnlyPresumedRunning = ForShutdown && view.Postgres.Process is ServerProcess.Unknown;
        if (view.IsRunning() && !view.IsExitingForHandover() && !isOnlyPresumedRunning)
        {
            return null;
        }

        return view.State.Leadership.Authority is WriteAuthority.None ? ApplyLockRelease() : this;
    }

    /// <summary>Records that the lock was released.</summary>
    /// <returns>
    /// Null, which ends the switchover, if the shutdown was not clean. The HA loop then treats the server like any
    /// other that has crashed.
    /// </returns>
    private Switchover? ApplyLockRelease() =>
        Step == SwitchoverStep.StopFailed ? null : this with { Step = SwitchoverStep.Released };
}

/// <summary>The progress of a <see cref="Switchover"/>.</summary>
public enum SwitchoverStep
{
    /// <summary>The primary is shutting down.</summary>
    Stopping,

    /// <summary>The primary has shut down. This node holds the lock until a candidate confirms the final LSN.</summary>
    Confirming,

    /// <summary>The lock has been released, and the server will start as a replica.</summary>
    Released,

    /// <summary>The shutdown was not clean, so there is no way to verify that another member has all WAL.</summary>
    StopFailed,
}

using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.Decisions;

/// <summary>
/// The next action of this node, with its reason. Each iteration of the HA loop produces exactly one decision.
/// </summary>
public closed record Decision
{
    private Decision(Reason reason) => Reason = reason;

    public Reason Reason { get; }

    /// <summary>
    /// Take no action until something changes. Housekeeping tasks, such as updating the member key, still run.
    /// </summary>
    /// <param name="Until">
    /// When to evaluate the rules again if nothing changes first; null means after <c>loop_wait</c>.
    /// </param>
    public sealed record Wait(Reason Reason, Instant? Until = null) : Decision(Reason)
    {
        /// <summary>
        /// Whether only a preference for another candidate keeps this node from acquiring the lock. The first such wait
        /// of an election starts the time for which the node yields.
        /// </summary>
        public bool CouldHaveWon { get; init; }
    }

    /// <summary>Renew the lease and confirm that this node holds the leader lock.</summary>
    /// <param name="MayCreate">
    /// Whether to create a missing leader key. Must be false if this node has lost a confirmed lease.
    /// </param>
    public sealed record RenewLease(bool MayCreate, Reason Reason) : Decision(Reason);

    /// <summary>Create the leader key if it does not exist.</summary>
    public sealed record AcquireLock(Reason Reason) : Decision(Reason)
    {
        /// <summary>The grounds on which this node acquires the lock.</summary>
        public LockOrigin Origin { get; init; }
    }

    /// <summary>Take the leader lock from its holder, unless the DCS has changed since the snapshot.</summary>
    public sealed record TakeOverLock(ClusterState Basis, Reason Reason) : Decision(Reason);

    /// <summary>Overwrite the leader key after a DCS rollback, if the key still has the expected version.</summary>
    public sealed record ReclaimLock(DcsVersion ExpectedVersion, Reason Reason) : Decision(Reason);

    /// <summary>Write the first leader key of a cluster that this node has bootstrapped.</summary>
    public sealed record CreateFirstLock(Reason Reason) : Decision(Reason);

    /// <summary>Release the leader lock.</summary>
    /// <param name="FinalPosition">The LSN to write as <c>optime</c> before the release, if known.</param>
    /// <param name="AbstainFor">How long this node then abstains from the election.</param>
    public sealed record ReleaseLock(Lsn FinalPosition, TimeSpan AbstainFor, Reason Reason) : Decision(Reason)
    {
        /// <summary>Whether to record a <see cref="VoluntaryFailover"/>, which starts the minimum interval.</summary>
        public bool IsVoluntary { get; init; }

        /// <summary>
        /// Whether the primary was shut down cleanly and can be started again. No member that lacks WAL before
        /// <see cref="FinalPosition"/> is then elected automatically.
        /// </summary>
        public bool IsCleanStop { get; init; }

        /// <summary>
        /// Whether an operator may start the server as primary again, so that <see cref="FinalPosition"/> must not be
        /// published as the end of its timeline.
        /// </summary>
        public bool MayContinueTimeline { get; init; }
    }

    /// <summary>Query the role and WAL position of other members through their REST API.</summary>
    public sealed record PollPeers(ImmutableArray<PeerAddress> Peers, TimeSpan Timeout, Reason Reason)
        : Decision(Reason);

    /// <summary>
    /// Ask every member to acknowledge this primary while the DCS is unavailable (<c>failsafe_mode</c>).
    /// </summary>
    public sealed record RequestFailsafe(ImmutableArray<PeerAddress> Members, TimeSpan Timeout, Reason Reason)
        : Decision(Reason);

    /// <summary>
    /// Make sure that PostgreSQL accepts no writes after <see cref="Decision.Fence.Deadline"/>, killing it if
    /// necessary.
    /// </summary>
    public sealed record Fence(Instant Deadline, Reason Reason, FenceCause Cause = FenceCause.MustNotLead)
        : Decision(Reason)
    {
        /// <summary>Whether the lease may be renewed and used again after the server has stopped.</summary>
        public bool MayKeepLease => Cause != FenceCause.MustNotLead;
    }

    /// <summary>
    /// Record the ID of the next timeline in the DCS before a promotion, so that no other member uses that ID.
    /// </summary>
    public sealed record ReserveTimeline(Timeline Next, Reason Reason) : Decision(Reason);

    /// <summary>Start a long-running job on the local server.</summary>
    public sealed record StartJob(JobSpec Job, Reason Reason) : Decision(Reason)
    {
        /// <summary>The multi-step procedure, such as a restart, that starts with this job; null if none.</summary>
        public Procedure? NewProcedure { get; init; }
    }

    /// <summary>Send SIGKILL to a hung server, so that the job that is stopping it can end.</summary>
    public sealed record KillServer(Reason Reason) : Decision(Reason);

    /// <summary>Cancel the running job.</summary>
    public sealed record CancelJob(long JobId, Reason Reason) : Decision(Reason);

    /// <summary>Allow or forbid the running job to change the data directory.</summary>
    public sealed record RespondToPermissionRequest(long JobId, bool IsGranted, Reason Reason) : Decision(Reason);

    /// <summary>
    /// Try to create the <c>initialize</c> key. Only the node that creates the key is allowed to bootstrap the cluster.
    /// </summary>
    public sealed record CreateInitializeKey(Reason Reason) : Decision(Reason);

    /// <summary>Write the system identifier to the <c>initialize</c> key.</summary>
    /// <param name="KeyExists">
    /// True to overwrite the existing key; false to create the key only if it is missing.
    /// </param>
    public sealed record WriteInitializeKey(string SystemIdentifier, bool KeyExists, Reason Reason) : Decision(Reason);

    /// <summary>Delete the <c>initialize</c> key of a failed bootstrap, so that another node can try.</summary>
    public sealed record DeleteInitializeKey(Reason Reason) : Decision(Reason);

    /// <summary>Delete an orphaned leader key if it still has the given version.</summary>
    public sealed record DeleteLeaderKey(DcsVersion Version, Reason Reason) : Decision(Reason);

    /// <summary>Write this node's copy of the dynamic configuration to <c>/config</c>.</summary>
    /// <param name="Version">The expected version of the key. The write fails if the key has changed.</param>
    public sealed record WriteConfig(DcsVersion Version, Reason Reason) : Decision(Reason);

    /// <summary>Clear the switchover or failover request in <c>/failover</c>.</summary>
    public sealed record ClearFailoverRequest(DcsVersion Version, Reason Reason) : Decision(Reason);

    /// <summary>
    /// Rewrite a switchover request as an immediate one for this candidate. That starts a scheduled request that is
    /// due, or completes a request that names no candidate.
    /// </summary>
    public sealed record SetSwitchoverCandidate(NodeName Candidate, Reason Reason) : Decision(Reason);

    /// <summary>
    /// Remove the scheduled restart. If <see cref="Decision.ResolveScheduledRestart.Restart"/> is true, also begin the
    /// restart.
    /// </summary>
    public sealed record ResolveScheduledRestart(bool Restart, Reason Reason) : Decision(Reason);

    /// <summary>Carry out a request from the REST API.</summary>
    public sealed record AdmitRequest(long RequestId, Reason Reason) : Decision(Reason);

    /// <summary>Reject a request from the REST API with an outcome and a response text.</summary>
    public sealed record RejectRequest(long RequestId, RequestOutcome Outcome, string Text, Reason Reason)
        : Decision(Reason);

    /// <summary>Exit the agent process.</summary>
    /// <param name="Code">The exit code.</param>
    /// <param name="StopFirst">True to run the shutdown sequence first; false to leave PostgreSQL as it is.</param>
    public sealed record Exit(int Code, bool StopFirst, Reason Reason) : Decision(Reason);
}

using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Server;

/// <summary>Describes a job: work on the local server that takes longer than one loop iteration.</summary>
/// <remarks>A job makes no decisions. Its specification carries all the parameters that it needs.</remarks>
public closed record JobSpec
{
    /// <summary>The label of a restart. Patroni's tools match this text, so it must not change.</summary>
    public const string Restart = "restart";

    /// <summary>The label of a reinitialization. Patroni's tools match this text, so it must not change.</summary>
    public const string Reinitialize = "reinitialize";
    public const string StartAsPrimary = "starting PostgreSQL as primary";

    /// <summary>
    /// The name of the job in log lines and error responses. Where Patroni has the same job, this is Patroni's text.
    /// </summary>
    public abstract string Label { get; }

    /// <summary>The procedure to which a start or a plain stop belongs.</summary>
    public JobPurpose Purpose { get; init; }

    /// <summary>
    /// Whether the job can be canceled. Only jobs that can safely be repeated qualify. In particular, promoting,
    /// starting as primary and rewinding must run to completion, because an interruption leaves the server in a worse
    /// state. The exception is a rewind whose source is lost, which cannot complete.
    /// </summary>
    public bool IsCancelable =>
        this
            is BaseBackup
                or CheckDivergence
                or StartReplica
                or Bootstrap
                or PrePromote
                or ReplayWal
                or CopySlots
                or ReceiveRemainingWal
                or CheckPromotion;

    /// <summary>
    /// Whether the job produces a server that accepts writes. The job runner rejects such jobs in a standby cluster.
    /// </summary>
    public bool MakesWritable => this is Bootstrap or StartPrimary or Promote;

    /// <summary>Whether the job shuts the server down.</summary>
    public bool StopsServer => this is Stop or StopForHandover or StopForRestart or StopForDemotion or CopySlots;

    /// <summary>Creates a new cluster: runs initdb, starts the server and creates the users.</summary>
    /// <param name="SyncStandbyNames">
    /// The initial <c>synchronous_standby_names</c>; null if synchronous mode is off.
    /// </param>
    public sealed record Bootstrap(string? SyncStandbyNames = null) : JobSpec
    {
        public override string Label => "bootstrap";
    }

    /// <summary>Creates a replica with one of the configured methods and starts it.</summary>
    /// <param name="Source">
    /// The server to copy; null if there is no leader and the method needs no source server.
    /// </param>
    /// <param name="IsRequested">Whether an operator requested a reinitialization.</param>
    /// <param name="ForceBaseBackup">Whether to use pg_basebackup regardless of the configured methods.</param>
    /// <param name="SystemIdentifier">
    /// The system identifier that the new data directory must have; empty if unknown.
    /// </param>
    public sealed record BaseBackup(
        Upstream? Source,
        bool IsSourceLeader,
        bool IsRequested = false,
        bool ForceBaseBackup = false,
        string SystemIdentifier = ""
    ) : JobSpec
    {
        public override string Label =>
            Source switch
            {
                _ when IsRequested => Reinitialize,
                null => "bootstrap (without leader)",
                { Remote: not null } => "bootstrap_standby_leader",
                _ => $"bootstrap from {(IsSourceLeader ? "leader" : "replica")} '{Source.Name}'",
            };
    }

    /// <summary>Starts the server as primary, unless <see cref="Deadline"/> has passed.</summary>
    /// <param name="Directory">
    /// The identity that the data directory must still have, because the decision to start was based on the directory's
    /// contents.
    /// </param>
    /// <param name="SyncStandbyNames">
    /// The initial <c>synchronous_standby_names</c>; null keeps the current value.
    /// </param>
    public sealed record StartPrimary(
        Instant Deadline,
        TimeSpan Timeout,
        string Description,
        FileIdentity Directory = default,
        string? SyncStandbyNames = null
    ) : JobSpec
    {
        public override string Label => Description;
    }

    /// <summary>Starts the server as a standby.</summary>
    /// <param name="Directory">
    /// The identity that the data directory must still have, because a later promotion may rely on the WAL that was
    /// found in that directory. The default accepts any directory.
    /// </param>
    public sealed record StartReplica(
        Upstream? Follow,
        TimeSpan Timeout,
        string Description,
        FileIdentity Directory = default
    ) : JobSpec
    {
        /// <inheritdoc cref="StartPlan.SkipsRecoveryCommands"/>
        public bool SkipsRecoveryCommands { get; init; }

        public StartPlan ToPlan() =>
            new(AsPrimary: false, Follow, Directory) { SkipsRecoveryCommands = SkipsRecoveryCommands };

        public override string Label => Description;
    }

    /// <summary>
    /// Makes the standby replay its WAL up to a position before it is promoted. The job is aborted if the WAL ends or
    /// is damaged before that position.
    /// </summary>
    public sealed record ReplayWal(WalPosition Target) : JobSpec
    {
        public override string Label => "replaying WAL before the promotion";
    }

    /// <summary>Runs the operator's <c>pre_promote</c> script.</summary>
    /// <param name="Request">
    /// The version of the <c>/failover</c> key when the job started. A different version means a newer request, which
    /// may name another member.
    /// </param>
    public sealed record PrePromote(ImmutableArray<string> Command, TimeSpan Timeout, DcsVersion Request) : JobSpec
    {
        public override string Label => "promote"; // clients see the script as part of the promotion
    }

    /// <summary>
    /// Receives the remaining WAL from the source cluster after <c>standby_cluster</c> was removed. The job runs for as
    /// long as WAL keeps arriving.
    /// </summary>
    public sealed record ReceiveRemainingWal(Upstream Remote) : JobSpec
    {
        public override string Label => $"receiving the remaining WAL from {Remote.Name}";
    }

    /// <summary>
    /// Checks whether promoting this standby cluster would lose commits. Works like <see cref="ReceiveRemainingWal"/>,
    /// but runs at an operator's request, before <c>standby_cluster</c> is removed.
    /// </summary>
    public sealed record CheckPromotion(Upstream Source) : JobSpec
    {
        public override string Label => $"checking for missing commits of {Source.Name}";
    }

    /// <summary>Promotes the standby, unless <see cref="Deadline"/> has passed.</summary>
    /// <param name="NextTimeline">The ID of the new timeline.</param>
    /// <param name="SyncStandbyNames">
    /// The initial <c>synchronous_standby_names</c>; null if synchronous mode is off.
    /// </param>
    public sealed record Promote(Timeline NextTimeline, Instant Deadline, string? SyncStandbyNames = null) : JobSpec
    {
        public override string Label => "promote";
    }

    /// <summary>
    /// Runs a checkpoint and a fast shutdown of the primary, so that another member can take over. The job ends as soon
    /// as no more WAL can be written.
    /// </summary>
    /// <param name="Request">The version of the <c>/failover</c> key that requested the handover.</param>
    /// <param name="Timeout">
    /// How long to wait before switching to an immediate shutdown; null to wait while the shutdown makes progress.
    /// </param>
    public sealed record StopForHandover(
        NodeName Candidate,
        bool ForShutdown,
        bool IsManualFailover,
        DcsVersion Request,
        TimeSpan? Timeout = null
    ) : JobSpec
    {
        /// <summary>The members that must replay WAL and accept connections; empty to stop unchecked.</summary>
        public ImmutableArray<Member> CheckedCandidates { get; init; } = [];

        /// <summary>Whether the last WAL sender gets all of <c>wal_sender_timeout</c>, even if it seems hung.</summary>
        public bool KeepsLastWalSender { get; init; }

        public override string Label =>
            this switch
            {
                { ForShutdown: true } => "shutdown",
                { IsManualFailover: true } => "manual failover: demote",
                _ => "switchover: demote",
            };
    }

    /// <summary>Shuts the server down for a restart.</summary>
    /// <param name="Checkpoint">
    /// Whether to run a checkpoint first, which shortens the shutdown, and then to pause the connection poolers. Both
    /// apply only to a primary.
    /// </param>
    /// <param name="Timeout">
    /// How long to wait before switching to an immediate shutdown; null to wait while the shutdown makes progress.
    /// </param>
    public sealed record StopForRestart(bool Checkpoint, TimeSpan? Timeout = null) : JobSpec
    {
        public override string Label => Restart;
    }

    /// <summary>
    /// Runs a checkpoint and a fast shutdown of a primary whose cluster becomes a standby cluster. The job waits for as
    /// long as the final WAL is still being streamed or archived, and then archives the shutdown checkpoint.
    /// </summary>
    public sealed record StopForDemotion : JobSpec
    {
        public override string Label => "demoting to a standby cluster";
    }

    /// <summary>Stops a server that accepts no writes.</summary>
    /// <param name="Immediate">Whether to use an immediate shutdown without trying a fast shutdown first.</param>
    /// <param name="IsCheckpointComplete">
    /// Whether the shutdown checkpoint is complete and only the archiver or WAL senders remain.
    /// </param>
    public sealed record Stop(string Description, bool Immediate = false, bool IsCheckpointComplete = false) : JobSpec
    {
        /// <summary>Whether a handover is complete, so that the shutdown need not wait for a hung replica.</summary>
        public bool IsLockReleased { get; init; }

        /// <summary>Whether the server starts as a standby next, and the agent archives the remaining WAL.</summary>
        public bool WillRejoin { get; init; }

        /// <summary>Whether commits on the new primary may be waiting for this server to return as a standby.</summary>
        public bool MayBlockCommits { get; init; }

        /// <summary>Whether the job interrupts crash recovery, so that the server still counts as crashed.</summary>
        public bool InterruptsCrashRecovery { get; init; }

        public override string Label => Description;
    }

    /// <summary>Sends standbys the WAL that they lack, from the data directory of the stopped primary.</summary>
    /// <param name="Final">The position up to which WAL is sent.</param>
    /// <param name="Deadline">When to give up, even if the transfer is making progress.</param>
    public sealed record SendWal(ImmutableArray<WalRecipient> Recipients, WalPosition Final, Instant Deadline) : JobSpec
    {
        public override string Label =>
            $"sending the missing WAL to {string.Join(", ", Recipients.Select(recipient => recipient.Address.Name))}";
    }

    /// <summary>Checks whether the local timeline has diverged from the leader's history.</summary>
    public sealed record CheckDivergence(Upstream Leader) : JobSpec
    {
        /// <summary>Whether the check runs because the standby waits for the rest of an incomplete record.</summary>
        public bool IsForIncompleteRecord { get; init; }

        /// <inheritdoc cref="Rewind.LeaderHasAllCommits"/>
        public bool LeaderHasAllCommits { get; init; }

        public override string Label => $"comparing timelines with {Leader.Name}";
    }

    /// <summary>Runs pg_rewind.</summary>
    public sealed record Rewind(Upstream Leader) : JobSpec
    {
        /// <summary>Whether the diverged WAL has no acknowledged commit, so that it need not be saved.</summary>
        public bool LeaderHasAllCommits { get; init; }

        public override string Label => $"running pg_rewind from {Leader.Name}";
    }

    /// <summary>
    /// Stops a replica and copies the leader's logical slots into the replica's data directory. The HA loop then starts
    /// the replica again.
    /// </summary>
    public sealed record CopySlots(Upstream Leader, ImmutableArray<PermanentSlot> Slots) : JobSpec
    {
        public override string Label => "copy_logical_slots";
    }

    /// <summary>Removes or renames the data directory, so that a new one can be created.</summary>
    /// <param name="Leader">
    /// The server that must first be verified as the running primary. Null only for a directory that this agent never
    /// finished creating.
    /// </param>
    /// <param name="SystemIdentifier">
    /// The system identifier that the primary must have. If empty, the primary must match the local data directory.
    /// </param>
    public sealed record Discard(DiscardReason Reason, Upstream? Leader, string SystemIdentifier = "") : JobSpec
    {
        /// <summary>Whether pg_basebackup will create the new data, regardless of the configured methods.</summary>
        public bool ForceBaseBackup { get; init; }

        /// <inheritdoc cref="Rewind.LeaderHasAllCommits"/>
        public bool LeaderHasAllCommits { get; init; }

        public override string Label =>
            Reason switch
            {
                DiscardReason.CreationFailed => "cleaning up an unfinished data directory",
                DiscardReason.Requested => Reinitialize,
                _ => "reinitializing due to diverged timelines",
            };
    }
}

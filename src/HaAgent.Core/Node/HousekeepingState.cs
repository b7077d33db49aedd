using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>
/// Records when each housekeeping task (routine work such as updating DCS keys and slots) last ran, and with what
/// result. The HA loop uses this state to determine which tasks are due.
/// </summary>
public sealed record HousekeepingState
{
    /// <summary>
    /// What was last reported to the callback scripts, or null if this agent process has reported nothing.
    /// </summary>
    public CallbackState? Callbacks { get; internal init; }

    /// <summary>
    /// The progress of the checkpoint after a promotion. Other members cannot run pg_rewind until that checkpoint
    /// completes.
    /// </summary>
    public CheckpointState Checkpoint { get; internal init; }

    /// <summary>
    /// The member slots that the leader keeps even while their members are absent, with the time at which each member
    /// was last seen.
    /// </summary>
    public ImmutableSortedDictionary<string, Instant> RetainedSlots { get; internal init; } =
        ImmutableSortedDictionary<string, Instant>.Empty;

    /// <summary>
    /// The leader's logical slots that could be copied to this replica when the leader was last queried.
    /// </summary>
    public ImmutableArray<string> SlotsToCopy { get; internal init; } = [];

    /// <summary>
    /// The logical slots that the last attempt failed to create or copy. After a failure, all slots of that attempt are
    /// listed, so some of them might exist.
    /// </summary>
    public ImmutableArray<string> FailedSlots { get; internal init; } = [];

    internal UnmanagedSlots UnmanagedSlots { get; private init; } = UnmanagedSlots.None;

    /// <summary>The result of the last check of the local copies of logical slots.</summary>
    public SlotCopiesVerified VerifiedSlots { get; internal init; } = new(0, []);

    /// <summary>The name of a slot that retains more WAL than there is free disk space, or null.</summary>
    public string? OversizedSlot { get; internal init; }

    /// <summary>The slots of other programs that this agent process has had to drop: the last drop of each.</summary>
    public ImmutableList<ForeignSlotDropped> DroppedForeignSlots { get; private init; } = [];

    /// <summary>A warning that too few members can be synchronous standbys, or null.</summary>
    public string? StandbyShortfall { get; internal init; }

    /// <summary>A warning about a recent delay that came close to the renewal margin, or null.</summary>
    public string? MarginProblem { get; internal init; }

    /// <summary>When the agent last tried to create, advance or drop replication slots.</summary>
    public Instant? SlotsChangedAt { get; internal init; }

    /// <summary>The JSON that this node last wrote to its member key; null if the key must be written again.</summary>
    public string? LastMemberJson { get; internal init; }

    /// <summary>When this node last tried to write its member key.</summary>
    public Instant? MemberWrittenAt { get; internal init; }

    /// <summary>When this node last tried to write <c>/status</c>.</summary>
    public Instant? StatusWrittenAt { get; internal init; }

    /// <summary>When this node last tried to renew the lease of its member key.</summary>
    public Instant? SessionRenewedAt { get; internal init; }

    /// <summary>
    /// The version of the <c>/failover</c> key for which connections to the other members were opened ahead of an
    /// election.
    /// </summary>
    public DcsVersion ConnectionsOpenedFor { get; internal init; }

    /// <summary>
    /// Whether the leader's server has been down since this replica last woke its startup process. The replica may then
    /// be waiting for <c>wal_retrieve_retry_interval</c> to pass before it reconnects.
    /// </summary>
    public bool WasLeaderDown { get; internal init; }

    internal HousekeepingState WithLeaderDown() => this with { WasLeaderDown = true };

    /// <summary>The last <see cref="Member.CheckpointerPid"/> that a leader published, or null.</summary>
    private (NodeName Leader, long Pid)? LeaderCheckpointer { get; init; }

    /// <summary>Detects a crash recovery of the leader's server that was too short to appear in its state.</summary>
    internal HousekeepingState WithLeaderCheckpointer(NodeName leader, long pid) =>
        this with
        {
            LeaderCheckpointer = (leader, pid),
            WasLeaderDown =
                WasLeaderDown || (LeaderCheckpointer is { } last && last.Leader == leader && last.Pid != pid),
        };

    /// <summary>Returns the state after an event; null if the event is not about housekeeping.</summary>
    /// <param name="dcsTiming">The current timing settings of the DCS client.</param>
    internal HousekeepingState? Apply(NodeEvent nodeEvent, Timing? dcsTiming) =>
        nodeEvent switch
        {
            MemberRecordWritten written => this with
            {
                LastMemberJson = written.IsWritten && written.DcsTiming == dcsTiming ? written.Json : null,
                MemberWrittenAt = written.At,
            },
            SessionRenewalAttempted renewed => this with { SessionRenewedAt = renewed.At },
            TimingMarginChecked check => this with { MarginProblem = check.Problem },
            StatusWriteAttempted written => this with { StatusWrittenAt = written.At },
            StandbysCounted counted => this with { StandbyShortfall = counted.Shortfall },
            SlotChangeAttempted changed => this with { SlotsChangedAt = changed.At },
            SlotsCompared compared => WithSlotsToCopy(compared.ToCopy),
            SlotCreationFailed failed => this with { FailedSlots = failed.Names },
            SlotCopiesVerified verified => this with { VerifiedSlots = verified },
            SlotsMeasured measured => this with { OversizedSlot = measured.OversizedSlot },
            ForeignSlotDropped dropped => this with
            {
                DroppedForeignSlots = DroppedForeignSlots.RemoveAll(last => last.Name == dropped.Name).Add(dropped),
            },
            SlotUseObserved use => this with { UnmanagedSlots = use.Slots },
            SlotsRetained retained => this with { RetainedSlots = retained.Slots },
            CheckpointStarted => WithCheckpoint(CheckpointState.Running),
            CheckpointEnded when Checkpoint != CheckpointState.Running => this,
            CheckpointEnded ended => WithCheckpoint(ended.Succeeded ? CheckpointState.NotNeeded : CheckpointState.Due),
            RecoveryWoken => this with { WasLeaderDown = false },
            ConnectionsOpened opened => this with { ConnectionsOpenedFor = opened.Request },
            CallbackStateChanged reported => this with { Callbacks = reported.State },
            _ => null,
        };

    internal HousekeepingState WithCheckpoint(CheckpointState state) => this with { Checkpoint = state };

    internal HousekeepingState WithSlotsToCopy(ImmutableArray<string> toCopy) => this with { SlotsToCopy = toCopy };

    /// <summary>
    /// Forces a rewrite of the member key, because the key may have an old value or be attached to an old lease.
    /// </summary>
    internal HousekeepingState WithMemberKeyOutdated() => this with { LastMemberJson = null };

    /// <summary>
    /// Forces a new lease and a rewrite of the member key, because the current lease is no longer renewed.
    /// </summary>
    internal HousekeepingState WithLeaseAbandoned() => this with { LastMemberJson = null, SessionRenewedAt = null };
}

/// <summary>The progress of the checkpoint after a promotion.</summary>
public enum CheckpointState
{
    /// <summary>The server has not been promoted, or the checkpoint has completed.</summary>
    NotNeeded,
    Due,
    Running,
}

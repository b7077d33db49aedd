using System.Collections.Immutable;
using HaAgent.Model.Cluster;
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
    public CallbackState? Callbacks { get; private init; }

    /// <summary>
    /// The progress of the checkpoint after a promotion. Other members cannot run pg_rewind until that checkpoint
    /// completes.
    /// </summary>
    public CheckpointState Checkpoint { get; private init; }

    /// <summary>
    /// The member slots that the leader keeps even while their members are absent, with the time at which each member
    /// was last seen.
    /// </summary>
    public ImmutableSortedDictionary<string, Instant> RetainedSlots { get; private init; } =
        ImmutableSortedDictionary<string, Instant>.Empty;

    /// <summary>
    /// The leader's logical slots that could be copied to this replica when the leader was last queried.
    /// </summary>
    public ImmutableArray<string> SlotsToCopy { get; private init; } = [];

    /// <summary>
    /// The logical slots that the last attempt failed to create or copy. After a failure, all slots of that attempt are
    /// listed, so some of them might exist.
    /// </summary>
    public ImmutableArray<string> FailedSlots { get; private init; } = [];

    internal UnmanagedSlots UnmanagedSlots { get; private init; } = UnmanagedSlots.None;

    /// <summary>The result of the last check of the local copies of logical slots.</summary>
    public SlotCopiesVerified VerifiedSlots { get; private init; } = new(0, []);

    /// <summary>The name of a slot that retains more WAL than there is free disk space, or null.</summary>
    public string? OversizedSlot { get; private init; }

    /// <summary>A warning that too few members can be synchronous standbys, or null.</summary>
    public string? StandbyShortfall { get; private init; }

    /// <summary>A warning about a recent delay that came close to the renewal margin, or null.</summary>
    public string? MarginProblem { get; private init; }

    /// <summary>When the agent last tried to create, advance or drop replication slots.</summary>
    public Instant? SlotsChangedAt { get; private init; }

    /// <summary>The JSON that this node last wrote to its member key; null if the key must be written again.</summary>
    public string? LastMemberJson { get; private init; }

    /// <summary>When this node last tried to write its member key.</summary>
    public Instant? MemberWrittenAt { get; private init; }

    /// <summary>When this node last tried to write <c>/status</c>.</summary>
    public Instant? StatusWrittenAt { get; private init; }

    /// <summary>When this node last tried to renew the lease of its member key.</summary>
    public Instant? SessionRenewedAt { get; private init; }

    /// <summary>
    /// The version of the <c>/failover</c> key for which connections to the other members were opened ahead of an
    /// election.
    /// </summary>
    public DcsVersion ConnectionsOpenedFor { get; private init; }

    /// <summary>
    /// Whether the leader's server has been down since this replica last woke its startup process. The replica may then
    /// be waiting for <c>wal_retrieve_retry_interval</c> to pass before it reconnects.
    /// </summary>
    public bool WasLeaderDown { get; private init; }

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

    internal HousekeepingState WithRecoveryWoken() => this with { WasLeaderDown = false };

    internal HousekeepingState WithCallbackState(CallbackState? state) => this with { Callbacks = state };

    internal HousekeepingState WithCheckpoint(CheckpointState state) => this with { Checkpoint = state };

    internal HousekeepingState WithRetainedSlots(ImmutableSortedDictionary<string, Instant> slots) =>
        this with
        {
            RetainedSlots = slots,
        };

    internal HousekeepingState WithUnmanagedSlots(UnmanagedSlots slots) => this with { UnmanagedSlots = slots };

    internal HousekeepingState WithSlotsToCopy(ImmutableArray<string> toCopy) => this with { SlotsToCopy = toCopy };

    internal HousekeepingState WithFailedSlots(ImmutableArray<string> slots) => this with { FailedSlots = slots };

    internal HousekeepingState WithVerifiedSlots(SlotCopiesVerified slots) => this with { VerifiedSlots = slots };

    internal HousekeepingState WithOversizedSlot(string? slotName) => this with { OversizedSlot = slotName };

    internal HousekeepingState WithStandbyShortfall(string? shortfall) => this with { StandbyShortfall = shortfall };

    internal HousekeepingState WithMarginProblem(string? problem) => this with { MarginProblem = problem };

    internal HousekeepingState WithSlotsChanged(Instant at) => this with { SlotsChangedAt = at };

    /// <summary>
    /// Records a write of the member key. A null <paramref name="json"/> means that the content of the key is unknown.
    /// </summary>
    internal HousekeepingState WithMemberWritten(string? json, Instant at) =>
        this with
        {
            LastMemberJson = json,
            MemberWrittenAt = at,
        };

    internal HousekeepingState WithStatusWritten(Instant at) => this with { StatusWrittenAt = at };

    internal HousekeepingState WithSessionRenewed(Instant at) => this with { SessionRenewedAt = at };

    internal HousekeepingState WithConnectionsOpened(DcsVersion request) =>
        this with
        {
            ConnectionsOpenedFor = request,
        };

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
    /// <summary>This agent process has not promoted the server, or the checkpoint has completed.</summary>
    NotNeeded,
    Due,
    Running,
}

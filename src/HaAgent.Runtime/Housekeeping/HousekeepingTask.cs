using System.Collections.Immutable;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// A piece of routine background work that is due, such as updating a DCS key. Tasks are idempotent, and a failure
/// never affects the node's role.
/// </summary>
internal closed record HousekeepingTask(string Name)
{
    public sealed record WriteMember(string Json) : HousekeepingTask("member record");

    public sealed record RenewSession() : HousekeepingTask("renewal of the member lease");

    public sealed record WriteStatus(string Json) : HousekeepingTask("status record");

    /// <summary>Writes <c>/failsafe</c> if it still has the version <see cref="ExpectedVersion"/>.</summary>
    public sealed record WriteFailsafe(
        string Json,
        ImmutableSortedDictionary<string, string> Members,
        DcsVersion ExpectedVersion
    ) : HousekeepingTask("failsafe record");

    /// <summary>
    /// Rebuilds <c>/history</c> from the local history file of <see cref="Timeline"/>. Timeline 1 has an empty history.
    /// </summary>
    public sealed record WriteHistory(Timeline Timeline, ImmutableArray<HistoryLine> Stored)
        : HousekeepingTask("history record");

    /// <summary>Overwrites an unreadable DCS record with its last readable content.</summary>
    public sealed record RepairRecord(DcsRecord Record, string Json, DcsVersion ExpectedVersion)
        : HousekeepingTask("repair of an unreadable record");

    /// <summary>Deletes the record of a voluntary failover after the minimum interval has passed.</summary>
    public sealed record DeleteVoluntaryFailover(DcsVersion ExpectedVersion)
        : HousekeepingTask("record of the voluntary failover");

    public sealed record ApplyConfiguration(ApplyPlan Plan, AppliedConfiguration Applied)
        : HousekeepingTask("PostgreSQL configuration");

    public sealed record ChangeSlots(ImmutableArray<SlotChange> Changes) : HousekeepingTask("replication slots");

    public sealed record Checkpoint() : HousekeepingTask("checkpoint after promotion");

    public sealed record RestoreHistory(OwnTimelines Timelines) : HousekeepingTask("timeline history from the archive");

    public sealed record RefreshNameAtSource(Upstream Source) : HousekeepingTask("name at the source cluster");

    public sealed record ReadWalPosition() : HousekeepingTask("reading the WAL position");

    public sealed record WakeRecovery() : HousekeepingTask("reconnecting to the leader");

    /// <summary>Resumes paused replay, or else terminates the sessions that block replay.</summary>
    public sealed record ResumeReplay(bool IsPaused) : HousekeepingTask("resuming WAL replay");

    /// <summary>
    /// Opens connections to the other members ahead of a switchover or failover to this node. Runs once for each
    /// version of <c>/failover</c>.
    /// </summary>
    public sealed record WarmUp(ImmutableArray<PeerAddress> Peers, DcsVersion RequestVersion)
        : HousekeepingTask("connections to the members");
}

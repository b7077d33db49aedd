using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// A housekeeping task that is due. Tasks are idempotent, and a failure never affects the node's role.
/// </summary>
internal abstract record Duty(string Name)
{
    public sealed record WriteMember(string Json) : Duty("member record");

    public sealed record KeepSession() : Duty("session");

    public sealed record WriteStatus(string Json) : Duty("status record");

    /// <summary>Writes <c>/failsafe</c> if it still has the version <see cref="Over"/>.</summary>
    public sealed record WriteFailsafe(string Json, ImmutableSortedDictionary<string, string> Members, DcsVersion Over)
        : Duty("failsafe record");

    /// <summary>
    /// Rebuilds <c>/history</c> from the local history file of <see cref="Timeline"/>. Timeline 1 has an empty history.
    /// </summary>
    public sealed record WriteHistory(Timeline Timeline, ImmutableArray<HistoryLine> Stored) : Duty("history record");

    public sealed record RepairRecreatedSlots(string Json, DcsVersion Over) : Duty("record of recreated slots");

    public sealed record Apply(ApplyPlan Plan, AppliedConfiguration Applied) : Duty("PostgreSQL configuration");

    public sealed record ChangeSlots(ImmutableArray<SlotChange> Changes) : Duty("replication slots");

    public sealed record Checkpoint() : Duty("checkpoint after promotion");

    public sealed record ResumeReplay() : Duty("resume of replay");

    /// <summary>Opens connections to the other members, once for each version of <c>/failover</c>.</summary>
    public sealed record WarmUp(ImmutableArray<PeerAddress> Peers, DcsVersion Request)
        : Duty("connections to the members");
}

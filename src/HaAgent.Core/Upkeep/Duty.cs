using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>One piece of upkeep that is due. Idempotent; failing is no reason to change one's mind about the role.</summary>
internal abstract record Duty(string Name)
{
    public sealed record WriteMember(string Json) : Duty("member record");

    public sealed record KeepSession() : Duty("session");

    public sealed record WriteStatus(string Json) : Duty("status record");

    /// <summary>Name to API URL of <paramref name="Members"/>, over the version that was seen.</summary>
    public sealed record WriteFailsafe(string Json, ImmutableSortedDictionary<string, string> Members, DcsVersion Over)
        : Duty("failsafe record");

    /// <summary>Rebuild the history from the local history file of <paramref name="Timeline"/>; 1: write an empty one.</summary>
    public sealed record WriteHistory(Timeline Timeline, ImmutableArray<HistoryLine> Stored) : Duty("history record");

    public sealed record RepairRecreatedSlots(string Json, DcsVersion Over) : Duty("record of recreated slots");

    public sealed record Apply(ApplyPlan Plan, AppliedConfiguration Applied) : Duty("PostgreSQL configuration");

    public sealed record ChangeSlots(ImmutableArray<SlotChange> Changes) : Duty("replication slots");

    public sealed record Checkpoint() : Duty("checkpoint after promotion");

    public sealed record ResumeReplay() : Duty("resume of replay");

    /// <summary>For the request of this version: once.</summary>
    public sealed record WarmUp(ImmutableArray<PeerAddress> Peers, DcsVersion Request)
        : Duty("connections to the members");
}

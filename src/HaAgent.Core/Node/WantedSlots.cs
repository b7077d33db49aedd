using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>A physical slot that this node is to have.</summary>
/// <param name="IsUsedHere">Whoever it is for streams from this node, or should: then it moves the slot itself.</param>
/// <param name="Passed">Up to where its user needs nothing any more that is kept here.</param>
internal sealed record WantedSlot(bool IsUsedHere, Lsn Passed);

/// <summary>Which replication slots this node is to have: for members, and those that the operator wants at all times.</summary>
internal static class WantedSlots
{
    /// <summary>By name.</summary>
    public static SortedDictionary<string, WantedSlot> Physical(
        NodeView v,
        SqlReading.Answered sql,
        ClusterState cluster
    )
    {
        var wanted = new SortedDictionary<string, WantedSlot>(StringComparer.Ordinal);
        foreach (
            var member in cluster.Members.Where(member =>
                member.Name != v.Self && !member.Tags.NoStream && member.ConnUrl is not null
            )
        )
        {
            var isFedByMe = IsFedByMe(v, sql, cluster, member);
            if (MayFeedAnybody(v) || isFedByMe)
            {
                wanted.TryAdd(member.Name.SlotName(), new(isFedByMe, Passed(sql, cluster, member)));
            }
        }

        foreach (var slot in Permanent(v, sql).Where(slot => slot.IsPhysical))
        {
            wanted.TryAdd(
                slot.Name,
                new(
                    IsUsedHere: Leads(v, sql),
                    SlotPositions.Here(sql, cluster.Status.Slots.GetValueOrDefault(slot.Name))
                )
            );
        }

        wanted.Remove(v.Self.SlotName());
        return wanted;
    }

    /// <summary>Logical slots, on the primary and on whoever may lead after it. A standby cluster has none.</summary>
    public static IEnumerable<PermanentSlot> Logical(NodeView v, SqlReading.Answered sql, ClusterState cluster) =>
        v.Settings.Standby is not null || (sql.InRecovery && SlotOnPrimary(v, cluster) is null)
            ? []
            : Permanent(v, sql).Where(slot => !slot.IsPhysical && !IsOfMember(slot, v, cluster));

    /// <summary>Logical slots of the leader that a replica does not have.</summary>
    public static IEnumerable<PermanentSlot> Missing(NodeView v) =>
        v.Sql() is { InRecovery: true } sql && v.Cluster is { } cluster && v.LeaderIsAnother() && v.Settings.UseSlots
            ? Logical(v, sql, cluster)
                .Where(slot =>
                    cluster.Status.Slots.ContainsKey(slot.Name) && !sql.Slots.Any(present => present.Name == slot.Name)
                )
            : [];

    /// <summary>Those that this replica is to stop for now.</summary>
    public static ImmutableArray<PermanentSlot> ToCopy(NodeView v) =>
        !v.State.UpkeepDone.SlotsToCopy.IsEmpty
        && !v.Paused()
        && v.State.Operation is null
        && v.LeaderIsRunningPrimary()
        && v.Sql() is { ReplicationState: "streaming" }
        && IsMyTurn(v)
            ? [.. Missing(v).Where(slot => v.State.UpkeepDone.SlotsToCopy.Contains(slot.Name))]
            : [];

    /// <summary>The names of logical slots that are never made, because a member needs the name.</summary>
    public static IEnumerable<string> NamedLikeMembers(NodeView v, ClusterState cluster) =>
        v
            .Settings.PermanentSlots.Where(slot => !slot.IsPhysical && IsOfMember(slot, v, cluster))
            .Select(slot => slot.Name);

    /// <summary>The name is taken: a member streams by a slot of this name, or did a short while ago.</summary>
    public static bool IsOfMember(PermanentSlot slot, NodeView v, ClusterState cluster) =>
        cluster.Members.Any(member => member.Name.SlotName() == slot.Name)
        || cluster.Status.RetainSlots.Contains(slot.Name)
        || v.Self.SlotName() == slot.Name;

    /// <summary>Physical slots of members that are gone, and not for long enough.</summary>
    public static ImmutableHashSet<string> Absent(NodeView v, SqlReading.Answered sql, ClusterState cluster) =>
        sql.InRecovery && !MayFeedAnybody(v)
            ? []
            :
            [
                .. cluster
                    .Status.RetainSlots.Union(v.State.UpkeepDone.RetainedSlots.Keys)
                    .Where(name => name != v.Self.SlotName()),
            ];

    /// <summary>The slot of the primary through which WAL comes to this node, if need be over others. Null: there is none.</summary>
    public static string? SlotOnPrimary(NodeView v, ClusterState cluster)
    {
        var (name, tags) = (v.Self, v.Settings.Tags);
        for (var passed = new HashSet<NodeName>(); !tags.NoStream && passed.Add(name); )
        {
            if (tags.ReplicateFrom == cluster.LeaderName || cluster.Find(tags.ReplicateFrom) is not { } source)
            {
                return name.SlotName();
            }

            (name, tags) = (source.Name, source.Tags);
        }

        return null;
    }

    /// <summary>
    /// A member that the operator keeps from leading has none of them. One that must not lead just now keeps its own, and so does the primary, whatever
    /// its tags say by now.
    /// </summary>
    private static IEnumerable<PermanentSlot> Permanent(NodeView v, SqlReading.Answered sql) =>
        sql.InRecovery && WhyNotLead.Barred(v)?.Id == ReasonId.NotAllowed ? [] : v.Settings.PermanentSlots;

    /// <summary>Replicas have a time of their own each by the clock, and wait for one that is just coming back: so they do not stop together.</summary>
    /// <remarks>The time is longer than a synchronous standby waits for its release at most: see <see cref="SyncRelease"/>.</remarks>
    private static bool IsMyTurn(NodeView v)
    {
        var replicas = v.Cluster!.Members.Where(member => member.Name != v.LeaderName()).ToList(); // there is a leader
        return replicas.Count < 2
            || (
                !replicas.Exists(other =>
                    other.Name != v.Self && other.State is "stopping" or "starting" or "restarting"
                )
                && v.Utc.Ticks / (3 * v.Settings.LoopWait).Ticks % replicas.Count
                    == replicas.FindIndex(replica => replica.Name == v.Self)
            );
    }

    /// <summary>It may lead one day, and is to have kept what the others need by then.</summary>
    private static bool MayFeedAnybody(NodeView v) =>
        v.Settings.MemberSlotsTtl > TimeSpan.Zero && !v.Settings.Tags.NoFailover;

    /// <summary>The member streams from this node, or should.</summary>
    private static bool IsFedByMe(NodeView v, SqlReading.Answered sql, ClusterState cluster, Member member)
    {
        var cascades = !member.Tags.ReplicateFrom.IsNobody && cluster.Find(member.Tags.ReplicateFrom) is not null;
        return Leads(v, sql)
            ? !cascades || member.Tags.ReplicateFrom == v.Self
            : member.Tags.ReplicateFrom == v.Self && member.Name != cluster.LeaderName;
    }

    /// <summary>Who names no other source streams from here.</summary>
    private static bool Leads(NodeView v, SqlReading.Answered sql) => !sql.InRecovery || v.LeadsStandbyCluster();

    /// <remarks>
    /// The leader tells it of those that stream from it. Of the others, and under a leader that tells nothing, it is in the member's own record.
    /// </remarks>
    private static Lsn Passed(SqlReading.Answered sql, ClusterState cluster, Member member)
    {
        var told = cluster.Status.Slots.GetValueOrDefault(member.Name.SlotName());
        return SlotPositions.Here(
            sql,
            told.IsKnown && member.Tags.ReplicateFrom.IsNobody ? told : Lsn.Max(told, member.Position)
        );
    }
}

using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for a cluster with the permanent logical slot <c>cdc</c>.</summary>
internal static class LogicalSlotExamples
{
    public static readonly PermanentSlot Cdc = new("cdc", "app", "pgoutput");

    public static readonly SlotReading Slot = new(
        "cdc",
        IsPhysical: false,
        Active: false,
        Given.DefaultLsn,
        Given.DefaultLsn,
        HasXmin: false,
        "app",
        "pgoutput",
        IsLost: false
    );

    public static readonly RuleExample[] All =
    [
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.RequestWouldLoseSlots,
            "A switchover was requested, and the candidate has no usable copy of a permanent logical slot",
            Primary(b: false, c: true).WithFailoverRequest("a", "b")
        ),
        Expect<Decision.SetSwitchoverCandidate>(
            ReasonId.RequestCandidateChosen,
            "A switchover names no candidate, and only one replica has a copy of a permanent logical slot",
            Primary(b: false, c: true).WithFailoverRequest("a", "")
        ),
        Expect<Decision.Wait>(
            ReasonId.PeerHasMoreSlots,
            "There is no leader, and an otherwise equal replica has a copy of a logical slot that this one lacks",
            WithSlotCopies(Given.Replica(), b: false, c: true)
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithPeer("c", Given.DefaultLsn.Value)
        ),
    ];

    /// <summary>
    /// Builds the view of the leader <c>a</c> after it has polled both replicas. The arguments are those of
    /// <see cref="WithSlotCopies"/>.
    /// </summary>
    public static Given Primary(bool? b, bool? c) =>
        WithSlotCopies(Given.Primary(), b, c)
            .WithSlots(Slot)
            .WithPeer("b", Given.DefaultLsn.Value)
            .WithPeer("c", Given.DefaultLsn.Value);

    /// <summary>
    /// Sets whether the members <c>b</c> and <c>c</c> publish a usable copy of the slot. Null stands for a Patroni
    /// member, which does not publish this information.
    /// </summary>
    public static Given WithSlotCopies(Given given, bool? b, bool? c) =>
        given
            .WithSettings(settings => settings with { PermanentSlots = [Cdc] })
            .WithCluster(cluster =>
                cluster with
                {
                    Status = cluster.Status with { Slots = cluster.Status.Slots.SetItem("cdc", Given.DefaultLsn) },
                    Members =
                    [
                        cluster.Members[0],
                        WithSlotCopy(cluster.Members[1], b),
                        WithSlotCopy(cluster.Members[2], c),
                    ],
                }
            );

    private static Member WithSlotCopy(Member member, bool? hasCopy) =>
        hasCopy switch
        {
            null => member,
            true => member with { UsableLogicalSlots = ["cdc"] },
            false => member with { UsableLogicalSlots = [] },
        };
}

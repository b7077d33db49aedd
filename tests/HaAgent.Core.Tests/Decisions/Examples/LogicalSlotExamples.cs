using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for a cluster with the permanent logical slot <c>cdc</c>.</summary>
internal static class LogicalSlotExamples
{
    public static readonly PermanentSlot Cdc = new("cdc", "app", "pgoutput");

    public static readonly SlotReading Slot = new(
        "cdc",
        IsPhysical: false,
        Active: false,
        Given.Here,
        Given.Here,
        HasXmin: false,
        "app",
        "pgoutput",
        IsLost: false
    );

    public static readonly Example[] All =
    [
        Of<Decision.ClearFailover>(
            ReasonId.RequestLosesSlots,
            "A switchover was requested, and the candidate has no usable copy of a permanent logical slot",
            Primary(b: false, c: true).Requested("a", "b")
        ),
        Of<Decision.NameCandidate>(
            ReasonId.RequestCandidateChosen,
            "A switchover names no candidate, and only one replica has a copy of a permanent logical slot",
            Primary(b: false, c: true).Requested("a", "")
        ),
        Of<Decision.Wait>(
            ReasonId.AnotherHasSlots,
            "There is no leader, and an otherwise equal replica has a copy of a logical slot that this one lacks",
            WithCopies(Given.Replica(), b: false, c: true).Loss().SaysNothing("a").Says("c", Given.Here.Value)
        ),
    ];

    /// <summary>Builds the view of the leader a, which has polled both replicas.</summary>
    public static Given Primary(bool? b, bool? c) =>
        WithCopies(Given.Primary(), b, c).Slots(Slot).Says("b", Given.Here.Value).Says("c", Given.Here.Value);

    /// <summary>Sets whether b and c publish a usable copy. Null stands for a Patroni member.</summary>
    public static Given WithCopies(Given given, bool? b, bool? c) =>
        given
            .Settings(settings => settings with { PermanentSlots = [Cdc] })
            .Store(cluster =>
                cluster with
                {
                    Status = cluster.Status with { Slots = cluster.Status.Slots.SetItem("cdc", Given.Here) },
                    Members =
                    [
                        cluster.Members[0],
                        Publishing(cluster.Members[1], b),
                        Publishing(cluster.Members[2], c),
                    ],
                }
            );

    private static Cluster.Member Publishing(Cluster.Member member, bool? hasCopy) =>
        hasCopy switch
        {
            null => member,
            true => member with { UsableLogicalSlots = ["cdc"] },
            false => member with { UsableLogicalSlots = [] },
        };
}

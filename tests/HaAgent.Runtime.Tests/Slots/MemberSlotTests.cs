using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.State.Failsafe;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Slots;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Slots;

/// <summary>
/// Tests member slots, the physical replication slots that each node keeps for the other members. They must retain the
/// WAL that a member may need, and no more.
/// </summary>
public class MemberSlotTests
{
    private static readonly Lsn OldLsn = new(0x3000000);

    [Fact]
    public void CreatesSlotForEveryOtherMember() =>
        Assert.Equal(
            [new SlotChange.CreatePhysical("a"), new SlotChange.CreatePhysical("c")],
            GetChanges(Given.Replica())
        );

    [Fact]
    public void AdvancesSlotsOnReplica_ToPositionsInStatus() =>
        Assert.Equal(
            [new SlotChange.Advance("a", Given.DefaultLsn), new SlotChange.Advance("c", new(0x4000000))],
            GetChanges(WithStatusSlots(Given.Replica(), ("a", 0x5000000), ("c", 0x4000000)), Slot("a"), Slot("c"))
        );

    /// <summary>
    /// Under constant writes, the leader's LSN is always ahead. If the replica waited to reach that LSN, the slot would
    /// never advance.
    /// </summary>
    [Fact]
    public void AdvancesSlotsOnlyUpToReplayLsn() =>
        Assert.Equal(
            [new SlotChange.Advance("a", Given.DefaultLsn)],
            GetChanges(WithStatusSlots(Given.Replica(), ("a", 0x9000000), ("c", 0x3000000)), Slot("a"), Slot("c"))
        );

    /// <summary>Older Patroni leaders write no slot positions to <c>/status</c>.</summary>
    [Fact]
    public void UsesMemberRecords_WhenStatusHasNoSlots() =>
        Assert.Equal(
            [new SlotChange.Advance("c", Given.DefaultLsn)],
            GetChanges(Given.Replica(), Slot("a", Given.DefaultLsn), Slot("c"))
        );

    [Fact]
    public void AdvancesSlotOnPrimary_ForCascadingReplica() =>
        Assert.Equal(
            [new SlotChange.Advance("c", Given.DefaultLsn)],
            GetChanges(
                WithCascadingReplica(WithStatusSlots(Given.Primary(), ("c", OldLsn.Value))),
                Slot("b"),
                Slot("c")
            )
        );

    [Fact]
    public void DoesNotAdvanceSlots_OfMembersStreamingFromThisServer()
    {
        Assert.Empty(
            GetChanges(
                WithStatusSlots(Given.Primary(), ("b", 0x5000000), ("c", 0x5000000)),
                Slot("b"),
                Slot("c") with
                {
                    HasXmin = true,
                }
            )
        );
        Assert.Empty(
            GetChanges(
                WithCascadingReplica(WithStatusSlots(Given.Replica(), ("a", OldLsn.Value), ("c", 0x5000000))),
                Slot("a"),
                Slot("c") with
                {
                    HasXmin = true,
                }
            )
        );
    }

    /// <summary>
    /// With <c>hot_standby_feedback</c>, a leftover <c>xmin</c> would block VACUUM in the whole cluster forever.
    /// </summary>
    [Fact]
    public void RecreatesSlotWithXmin_WhenMemberStreamsFromAnotherServer()
    {
        SlotChange[] recreate = [new SlotChange.Drop("c"), new SlotChange.CreatePhysical("c")];
        Assert.Equal(
            recreate,
            GetChanges(Given.Replica(), Slot("a", Given.DefaultLsn), Slot("c") with { HasXmin = true })
        );
        Assert.Equal(
            recreate,
            GetChanges(Given.Replica().Paused(), Slot("a", Given.DefaultLsn), Slot("c") with { HasXmin = true })
        );
        Assert.Equal(
            recreate,
            GetChanges(WithCascadingReplica(Given.Primary()), Slot("b"), Slot("c") with { HasXmin = true })
        );

        // Without a leader, the replication topology is unknown.
        Assert.Empty(
            GetChanges(Given.Replica().WithoutLeader(), Slot("a", Given.DefaultLsn), Slot("c") with { HasXmin = true })
        );
        Assert.Empty(
            GetChanges(Given.Replica(), Slot("a", Given.DefaultLsn), Slot("c") with { HasXmin = true, Active = true })
        );
    }

    [Fact]
    public void KeepsSlotOfAbsentMember_WhileLeaderRetainsTheSlot()
    {
        var view = Given
            .Replica()
            .WithCluster(c => c with { Status = c.Status with { RetainSlots = ["a", "b", "gone"] } });
        SlotReading[] present = [Slot("a", Given.DefaultLsn), Slot("c", Given.DefaultLsn)];
        Assert.Empty(GetChanges(view, [.. present, Slot("gone")]));
        Assert.Equal([new SlotChange.CreatePhysical("gone")], GetChanges(view, present)); // in case of a promotion
        Assert.Equal(
            [new SlotChange.Drop("gone")],
            GetChanges(Given.Replica().WithOwnSlots(new PermanentSlot("gone")), [.. present, Slot("gone")])
        );
    }

    /// <summary>
    /// Only the leader maintains the list of retained slots. A former leader's list would never be updated.
    /// </summary>
    [Fact]
    public void ForgetsRetainedSlots_OnFormerLeader()
    {
        var names = new Dictionary<string, Instant> { ["gone"] = Given.Now };
        var former = Given
            .Replica()
            .WithState(s => s.With(new() { RetainedSlots = s.Housekeeping.RetainedSlots.AddRange(names) }));
        Assert.Empty(SlotPlanner.GetRetainedSlots(former));
        Assert.Equal(
            ["a", "b", "c", "gone"],
            SlotPlanner
                .GetRetainedSlots(
                    Given
                        .Primary()
                        .WithState(s => s.With(new() { RetainedSlots = s.Housekeeping.RetainedSlots.AddRange(names) }))
                )
                .Keys
        );
    }

    [Fact]
    public void TakesOverRetainedSlots_OnNewLeader() =>
        Assert.Equal(
            ["a", "b", "c", "gone"],
            SlotPlanner
                .GetRetainedSlots(
                    Given.Primary().WithCluster(c => c with { Status = c.Status with { RetainSlots = ["gone"] } })
                )
                .Keys
        );

    [Fact]
    public void DoesNotDropIgnoredSlots()
    {
        IgnoredSlot[] ignored = [new("backup"), new("barman", Type: "physical")];
        var view = Given
            .Replica()
            .WithOwnSlots(new("backup"), new("barman"), new("forgotten"))
            .WithSettings(s => s with { IgnoredSlots = [.. ignored] });
        Assert.Equal(
            [new SlotChange.Drop("forgotten")],
            GetChanges(
                view,
                Slot("a", Given.DefaultLsn),
                Slot("c", Given.DefaultLsn),
                Slot("backup"),
                Slot("barman"),
                Slot("forgotten"),
                Slot("cdc") with
                {
                    IsPhysical = false,
                    IsLost = true,
                }
            )
        );
    }

    [Fact]
    public void DoesNotDropSlots_WhenPausedOrWithoutLeader()
    {
        SlotReading[] present = [Slot("a", Given.DefaultLsn), Slot("c", Given.DefaultLsn), Slot("forgotten")];
        var replica = Given.Replica().WithOwnSlots(new PermanentSlot("forgotten"));
        Assert.Empty(GetChanges(replica.Copy().Paused(), present));
        Assert.Empty(GetChanges(replica.Copy().WithoutLeader(), present));
    }

    /// <summary>
    /// A DCS outage may last for hours, and slots that do not advance would fill the disks of all members.
    /// </summary>
    [Fact]
    public void AdvancesSlotsFromFailsafePositions_DuringDcsOutage()
    {
        var positions = new SlotPositionsReceived(
            ImmutableDictionary.CreateRange([
                KeyValuePair.Create("a", new Lsn(0x9000000)),
                KeyValuePair.Create("c", new Lsn(0x4000000)),
                KeyValuePair.Create("barman", Given.DefaultLsn),
            ])
        );
        SlotReading[] present = [Slot("a"), Slot("c"), Slot("barman")]; // barman is not managed by the agent
        var replica = Given.Replica().WithDcsUnavailable().WithSlots(present);
        Assert.Empty(SlotPlanner.GetDueChanges(replica));
        Assert.Equal(
            [new SlotChange.Advance("a", Given.DefaultLsn), new SlotChange.Advance("c", new(0x4000000))],
            SlotPlanner.GetDueChanges(replica.WithState(s => s.Apply(positions)))
        );
        Assert.Empty(
            SlotPlanner.GetDueChanges(
                replica.Copy().WithSlots(Slot("a") with { Active = true }, Slot("c") with { HasXmin = true })
            )
        );

        // Only the leader is cut off from the DCS. This node can read /status, but the positions there are stale.
        var promise = new FailsafePromise(new("a"), Given.Now, Given.Now + TimeSpan.FromSeconds(20));
        var witness = Given
            .Replica()
            .WithoutLeader()
            .WithSlots(present)
            .WithState(s => s.Apply(new PromiseGiven(promise)).Apply(positions));
        Assert.Equal(2, SlotPlanner.GetDueChanges(witness).Length);
    }

    [Fact]
    public void PublishesSlotPositionsInStatus()
    {
        var view = Given
            .Primary()
            .WithState(s => s.With(new() { RetainedSlots = SlotPlanner.GetRetainedSlots(Given.Primary()) }))
            .WithSlots(Slot("b"), Slot("c"));
        var written = Assert.IsType<HousekeepingTask.WriteStatus>(StatusRecordTask.GetIfDue(view));
        Assert.Equal(
            StatusRecord.Write(
                Given.DefaultLsn,
                [new("b", OldLsn), new("c", OldLsn), new("a", Given.DefaultLsn)],
                ["a", "b", "c"],
                new(1),
                primary: Given.PrimaryAddress
            ),
            written.Json
        );
    }

    private static Given WithStatusSlots(Given given, params (string Name, ulong Position)[] slots) =>
        given.WithCluster(c =>
            c with
            {
                Status = c.Status with
                {
                    Slots = c.Status.Slots.AddRange(
                        slots.Select(slot => KeyValuePair.Create(slot.Name, new Lsn(slot.Position)))
                    ),
                },
            }
        );

    /// <summary>Makes the member <c>c</c> stream from <c>b</c>.</summary>
    private static Given WithCascadingReplica(Given given) =>
        given.WithCluster(c =>
            c with
            {
                Members =
                [
                    .. c.Members.Select(m =>
                        m.Name.Value == "c" ? m with { Tags = new() { ReplicateFrom = new("b") } } : m
                    ),
                ],
            }
        );

    private static SlotReading Slot(string name) => Slot(name, OldLsn);

    private static SlotReading Slot(string name, Lsn restart) =>
        new(name, IsPhysical: true, Active: false, restart, default, HasXmin: false, null, null, IsLost: false);

    private static IEnumerable<SlotChange> GetChanges(Given given, params SlotReading[] present)
    {
        NodeView view = given.Copy().WithSlots(present);
        return SlotPlanner.GetChanges(view, (SqlReading.Answered)view.Postgres.Sql, view.Cluster!);
    }
}

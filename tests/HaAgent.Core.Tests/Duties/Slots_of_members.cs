using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Tests.Duties;

/// <summary>Member slots retain WAL for every member that may need it, and no more than that.</summary>
public class Slots_of_members
{
    private static readonly Lsn Old = new(0x3000000);

    [Fact]
    public void Are_made_for_everybody_who_may_come_to_stream_from_here() =>
        Assert.Equal(
            [new SlotChange.CreatePhysical("a"), new SlotChange.CreatePhysical("c")],
            Changes(Given.Replica())
        );

    [Fact]
    public void Follow_on_a_replica_what_the_leader_tells() =>
        Assert.Equal(
            [new SlotChange.Advance("a", Given.Here), new SlotChange.Advance("c", new(0x4000000))],
            Changes(Told(Given.Replica(), ("a", 0x5000000), ("c", 0x4000000)), Slot("a"), Slot("c"))
        );

    /// <summary>
    /// Under constant writes the leader is always ahead, so waiting for its position would never advance the slot.
    /// </summary>
    [Fact]
    public void Go_as_far_as_this_replica_has_replayed() =>
        Assert.Equal(
            [new SlotChange.Advance("a", Given.Here)],
            Changes(Told(Given.Replica(), ("a", 0x9000000), ("c", 0x3000000)), Slot("a"), Slot("c"))
        );

    /// <summary>Older Patroni leaders write no slot positions to <c>/status</c>.</summary>
    [Fact]
    public void Follow_the_members_own_records_where_the_leader_tells_nothing() =>
        Assert.Equal(
            [new SlotChange.Advance("c", Given.Here)],
            Changes(Given.Replica(), Slot("a", Given.Here), Slot("c"))
        );

    [Fact]
    public void Move_on_the_primary_for_a_member_that_streams_from_another() =>
        Assert.Equal(
            [new SlotChange.Advance("c", Given.Here)],
            Changes(Cascading(Told(Given.Primary(), ("c", Old.Value))), Slot("b"), Slot("c"))
        );

    [Fact]
    public void Are_left_to_the_members_that_stream_from_here()
    {
        Assert.Empty(
            Changes(
                Told(Given.Primary(), ("b", 0x5000000), ("c", 0x5000000)),
                Slot("b"),
                Slot("c") with
                {
                    HasXmin = true,
                }
            )
        );
        Assert.Empty(
            Changes(
                Cascading(Told(Given.Replica(), ("a", Old.Value), ("c", 0x5000000))),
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
    public void Are_made_anew_when_they_hold_old_row_versions_for_somebody_who_streams_from_another()
    {
        SlotChange[] anew = [new SlotChange.Drop("c"), new SlotChange.CreatePhysical("c")];
        Assert.Equal(anew, Changes(Given.Replica(), Slot("a", Given.Here), Slot("c") with { HasXmin = true }));
        Assert.Equal(anew, Changes(Given.Replica().Paused(), Slot("a", Given.Here), Slot("c") with { HasXmin = true }));
        Assert.Equal(anew, Changes(Cascading(Given.Primary()), Slot("b"), Slot("c") with { HasXmin = true }));

        // Without a leader, the replication topology is unknown.
        Assert.Empty(Changes(Given.Replica().NobodyLeads(), Slot("a", Given.Here), Slot("c") with { HasXmin = true }));
        Assert.Empty(Changes(Given.Replica(), Slot("a", Given.Here), Slot("c") with { HasXmin = true, Active = true }));
    }

    [Fact]
    public void Of_members_that_are_gone_stay_as_long_as_the_leader_says()
    {
        var view = Given.Replica().Store(c => c with { Status = c.Status with { RetainSlots = ["a", "b", "gone"] } });
        SlotReading[] present = [Slot("a", Given.Here), Slot("c", Given.Here)];
        Assert.Empty(Changes(view, [.. present, Slot("gone")]));
        Assert.Equal([new SlotChange.CreatePhysical("gone")], Changes(view, present)); // in case of a promotion
        Assert.Equal([new SlotChange.Drop("gone")], Changes(Given.Replica(), [.. present, Slot("gone")]));
    }

    /// <summary>Only the leader maintains the list. A former leader's copy would never be updated.</summary>
    [Fact]
    public void Of_members_that_are_gone_are_not_remembered_by_a_former_leader()
    {
        var names = new Dictionary<string, Instant> { ["gone"] = Given.Now };
        var former = Given
            .Replica()
            .State(s => s.With(new() { RetainedSlots = s.UpkeepDone.RetainedSlots.AddRange(names) }));
        Assert.Empty(SlotsDuty.Retained(former));
        Assert.Equal(
            ["a", "b", "c", "gone"],
            SlotsDuty
                .Retained(
                    Given
                        .Primary()
                        .State(s => s.With(new() { RetainedSlots = s.UpkeepDone.RetainedSlots.AddRange(names) }))
                )
                .Keys
        );
    }

    [Fact]
    public void Of_members_that_are_gone_are_taken_over_with_the_lead() =>
        Assert.Equal(
            ["a", "b", "c", "gone"],
            SlotsDuty
                .Retained(Given.Primary().Store(c => c with { Status = c.Status with { RetainSlots = ["gone"] } }))
                .Keys
        );

    [Fact]
    public void Are_the_only_ones_that_go_where_an_operator_wants_others()
    {
        KeptSlot[] kept = [new("backup"), new("barman", Type: "physical")];
        var view = Given.Replica().Settings(s => s with { KeptSlots = [.. kept] });
        Assert.Equal(
            [new SlotChange.Drop("forgotten")],
            Changes(
                view,
                Slot("a", Given.Here),
                Slot("c", Given.Here),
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
    public void Are_not_dropped_in_a_pause_nor_while_nobody_leads()
    {
        SlotReading[] present = [Slot("a", Given.Here), Slot("c", Given.Here), Slot("forgotten")];
        Assert.Empty(Changes(Given.Replica().Paused(), present));
        Assert.Empty(Changes(Given.Replica().NobodyLeads(), present));
    }

    /// <summary>
    /// A DCS outage may last for hours, and slots that do not advance would fill the disks of all members.
    /// </summary>
    [Fact]
    public void Move_without_the_store_with_what_the_members_tell_in_failsafe_mode()
    {
        var told = new SlotsPassed(
            ImmutableDictionary.CreateRange([
                KeyValuePair.Create("a", new Lsn(0x9000000)),
                KeyValuePair.Create("c", new Lsn(0x4000000)),
                KeyValuePair.Create("barman", Given.Here),
            ])
        );
        SlotReading[] present = [Slot("a"), Slot("c"), Slot("barman")]; // barman is not managed by the agent
        var replica = Given.Replica().StoreSilent().Slots(present);
        Assert.Null(SlotsDuty.Due(replica));
        Assert.Equal(
            [new SlotChange.Advance("a", Given.Here), new SlotChange.Advance("c", new(0x4000000))],
            Assert.IsType<Duty.ChangeSlots>(SlotsDuty.Due(replica.State(s => s.After(told)))).Changes
        );
        Assert.Null(
            SlotsDuty.Due(replica.Copy().Slots(Slot("a") with { Active = true }, Slot("c") with { HasXmin = true }))
        );

        // Only the leader is cut off. This node can read the DCS, but the positions there are stale.
        var promise = new Promise(new("a"), Given.Now, Given.Now + TimeSpan.FromSeconds(20));
        var witness = Given
            .Replica()
            .NobodyLeads()
            .Slots(present)
            .State(s => s.After(new PromiseGiven(promise)).After(told));
        Assert.Equal(2, Assert.IsType<Duty.ChangeSlots>(SlotsDuty.Due(witness)).Changes.Length);
    }

    [Fact]
    public void Are_in_the_leaders_status_record_with_their_positions()
    {
        var view = Given
            .Primary()
            .State(s => s.With(new() { RetainedSlots = SlotsDuty.Retained(Given.Primary()) }))
            .Slots(Slot("b"), Slot("c"));
        var written = Assert.IsType<Duty.WriteStatus>(StatusRecordDuty.Due(view));
        Assert.Equal(
            StatusRecordWriter.Write(
                Given.Here,
                [new("b", Old), new("c", Old), new("a", Given.Here)],
                ["a", "b", "c"],
                new(1)
            ),
            written.Json
        );
    }

    private static Given Told(Given given, params (string Name, ulong Position)[] slots) =>
        given.Store(c =>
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

    /// <summary>Member c streams from b.</summary>
    private static Given Cascading(Given given) =>
        given.Store(c =>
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

    private static SlotReading Slot(string name) => Slot(name, Old);

    private static SlotReading Slot(string name, Lsn restart) =>
        new(name, IsPhysical: true, Active: false, restart, default, HasXmin: false, null, null, IsLost: false);

    private static IEnumerable<SlotChange> Changes(Given given, params SlotReading[] present)
    {
        NodeView view = given.Copy().Slots(present);
        return SlotsDuty.Changes(view, (SqlReading.Answered)view.Postgres.Sql, view.Cluster!);
    }
}

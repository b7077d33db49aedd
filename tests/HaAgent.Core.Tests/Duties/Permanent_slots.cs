using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Tests.Duties;

/// <summary>The slots in the <c>slots</c> setting must exist whichever member is the leader.</summary>
public class Permanent_slots
{
    private static readonly Lsn Old = new(0x3000000);
    private static readonly PermanentSlot Backup = new("backup");
    private static readonly PermanentSlot Cdc = new("cdc", "app", "pgoutput");

    [Fact]
    public void Are_made_on_the_primary_and_physical_ones_on_replicas_too()
    {
        Assert.Contains(new SlotChange.CreatePhysical("backup"), Changes(Wanted(Given.Primary())));
        Assert.Contains(new SlotChange.CreatePhysical("backup"), Changes(Wanted(Given.Replica())));
        Assert.Equal([new SlotChange.CreateLogical("cdc", "app", "pgoutput")], Logical(Wanted(Given.Primary())));
        Assert.Empty(Logical(Wanted(Given.Replica()))); // a replica needs a copy of the primary's slot
    }

    [Fact]
    public void Follow_the_primarys_on_a_replica_as_far_as_it_has_replayed()
    {
        var replica = Wanted(Given.Replica())
            .Store(c =>
                c with
                {
                    Status = c.Status with
                    {
                        Slots = c.Status.Slots.Add("backup", new(0x4000000)).Add("cdc", new(0x9000000)),
                    },
                }
            );
        Assert.Contains(
            new SlotChange.Advance("backup", new(0x4000000)),
            Changes(replica, Physical("backup"), Logical("cdc"))
        );
        Assert.Equal(
            [new SlotChange.AdvanceLogical("cdc", "app", Given.Here)],
            Logical(replica, Physical("backup"), Logical("cdc"))
        );
        Assert.Empty(Logical(replica, Logical("cdc") with { Active = true }));
        Assert.Empty(Logical(replica, Logical("cdc") with { ConfirmedFlush = Given.Here }));
    }

    [Fact]
    public void Are_moved_by_whoever_uses_them_on_the_primary()
    {
        var primary = Wanted(Given.Primary())
            .Store(c =>
                c with
                {
                    Status = c.Status with { Slots = c.Status.Slots.Add("backup", Given.Here).Add("cdc", Given.Here) },
                }
            );
        Assert.DoesNotContain(Changes(primary, Physical("backup"), Logical("cdc")), change =>
            change is SlotChange.Advance
        );
        Assert.Empty(Logical(primary, Logical("cdc")));
    }

    /// <summary>
    /// The slot with this node's own name is not created, because a node does not stream from itself.
    /// </summary>
    [Fact]
    public void Named_like_a_member_are_that_members()
    {
        var asked = Given
            .Replica()
            .Settings(s => s with { PermanentSlots = [new("b"), new("c"), new("a", "app", "pgoutput")] });
        Assert.Equal([new SlotChange.CreatePhysical("a"), new SlotChange.CreatePhysical("c")], Changes(asked));
        Assert.Empty(
            Logical(Given.Primary("b").Settings(s => s with { PermanentSlots = [new("c", "app", "pgoutput")] }))
        );
    }

    [Fact]
    public void Are_made_anew_when_they_are_lost_or_of_another_kind()
    {
        var primary = Wanted(Given.Primary());
        Assert.Contains(new SlotChange.Drop("backup"), Changes(primary, Physical("backup") with { IsLost = true }));
        Assert.Contains(new SlotChange.Drop("cdc"), Changes(primary, Logical("cdc") with { IsLost = true }));
        Assert.Contains(new SlotChange.Drop("cdc"), Changes(primary, Logical("cdc") with { Plugin = "wal2json" }));
        Assert.Contains(new SlotChange.Drop("cdc"), Changes(primary, Logical("cdc") with { Database = "other" }));
        Assert.Contains(new SlotChange.Drop("cdc"), Changes(primary, Physical("cdc")));
        Assert.Contains(new SlotChange.Drop("backup"), Changes(primary, Logical("backup")));
        Assert.DoesNotContain(new SlotChange.Drop("cdc"), Changes(primary, Logical("cdc")));
    }

    [Fact]
    public void Are_the_only_logical_ones_where_any_is_listed()
    {
        Assert.Contains(new SlotChange.Drop("old"), Changes(Wanted(Given.Primary()), Logical("old")));
        Assert.DoesNotContain(
            new SlotChange.Drop("old"),
            Changes(Wanted(Given.Primary()), Logical("old") with { Active = true })
        );
        Assert.DoesNotContain(new SlotChange.Drop("old"), Changes(Wanted(Given.Primary()).Paused(), Logical("old")));
        Assert.DoesNotContain(
            new SlotChange.Drop("old"),
            Changes(
                Wanted(Given.Primary()).Settings(s => s with { KeptSlots = [new(null, "logical")] }),
                Logical("old")
            )
        );
        Assert.DoesNotContain(
            new SlotChange.Drop("old"),
            Changes(Given.Primary().Settings(s => s with { PermanentSlots = [Backup] }), Logical("old"))
        );
    }

    [Fact]
    public void Are_not_on_a_replica_that_the_operator_keeps_from_leading()
    {
        var never = Wanted(Given.Replica()).Tags(t => t with { NoFailover = true });
        Assert.Equal(
            [new SlotChange.Drop("cdc"), new SlotChange.Drop("backup")],
            Changes(never, Physical("backup"), Logical("cdc"))
        );

        // A primary whose tags were changed still has its subscribers.
        var primary = Wanted(Given.Primary()).Tags(t => t with { NoFailover = true });
        Assert.DoesNotContain(Changes(primary, Physical("backup"), Logical("cdc")), change =>
            change is SlotChange.Drop { Name: "backup" or "cdc" }
        );
    }

    /// <summary>
    /// The replica can become leader again after a rewind or a corrected setting, and subscribers then need their
    /// slots.
    /// </summary>
    [Fact]
    public void Stay_on_a_replica_that_must_not_lead_just_now()
    {
        var barred = Wanted(Given.Replica())
            .Tags(t => t with { NoFailover = true })
            .Settings(s => s with { Unsupported = [new("postgresql.pre_promote", "", EndangersCommits: true)] });
        Assert.DoesNotContain(Changes(barred, Physical("backup"), Logical("cdc")), change => change is SlotChange.Drop);
    }

    [Fact]
    public void That_cannot_be_made_are_shown_until_they_are_there_or_not_wanted()
    {
        var refused = Wanted(Given.Replica()).State(s => s.After(new SlotsRefused(["cdc"])));
        Assert.Null(Trouble.Of(Wanted(Given.Replica())));
        Assert.StartsWith(
            "the logical slot cdc cannot be created on this member",
            Trouble.Of(refused),
            StringComparison.Ordinal
        );
        Assert.Null(Trouble.Of(refused.Copy().Slots(Logical("cdc"))));
        Assert.Null(Trouble.Of(refused.Copy().Settings(s => s with { PermanentSlots = [] })));
    }

    [Fact]
    public void Of_PostgreSQLs_own_keeping_are_left_to_it()
    {
        var synced = Logical("cdc") with { IsFailover = true };
        Assert.DoesNotContain(Changes(Wanted(Given.Replica()), synced with { IsLost = true }), change =>
            change is SlotChange.Drop
        );
        Assert.Empty(
            Logical(
                Wanted(Given.Replica())
                    .Store(c => c with { Status = c.Status with { Slots = c.Status.Slots.Add("cdc", Given.Here) } }),
                synced
            )
        );
        Assert.Empty(Logical(Wanted(Given.Primary()), synced));

        // A slot left from the server's time as primary blocks PostgreSQL's slot synchronization.
        Assert.Contains(
            new SlotChange.Drop("cdc"),
            Changes(Given.Replica(), synced with { BlocksSynchronization = true })
        );
    }

    [Fact]
    public void Are_in_the_leaders_status_record_with_their_positions()
    {
        SlotReading[] present =
        [
            Logical("cdc"),
            Physical("backup"),
            Logical("foreign"),
            Physical("b"),
            Logical("native") with
            {
                IsFailover = true,
            },
        ];
        NodeView view = Wanted(Given.Primary()).Slots(present);
        KeyValuePair<string, Lsn>[] slots = [new("cdc", Old), new("backup", Old), new("b", Old), new("a", Given.Here)];
        Assert.Equal(StatusRecordWriter.Write(Given.Here, slots, [], new(1)), Status(view));
        Assert.Equal(
            StatusRecordWriter.Write(Given.Here, [new("cdc", Old), new("backup", Old)], [], new(1)),
            Status(Wanted(Given.Primary()).Settings(s => s with { MemberSlotsTtl = TimeSpan.Zero }).Slots(present))
        );
    }

    private static string Status(NodeView view) => Assert.IsType<Duty.WriteStatus>(StatusRecordDuty.Due(view)).Json;

    private static Given Wanted(Given given) => given.Settings(s => s with { PermanentSlots = [Backup, Cdc] });

    private static SlotReading Physical(string name) =>
        new(name, IsPhysical: true, Active: false, Old, default, HasXmin: false, null, null, IsLost: false);

    private static SlotReading Logical(string name) =>
        new(name, IsPhysical: false, Active: false, Old, Old, HasXmin: false, "app", "pgoutput", IsLost: false);

    private static IEnumerable<SlotChange> Changes(Given given, params SlotReading[] present)
    {
        NodeView view = given.Copy().Slots(present);
        return SlotsDuty.Changes(view, (SqlReading.Answered)view.Postgres.Sql, view.Cluster!);
    }

    private static IEnumerable<SlotChange> Logical(Given given, params SlotReading[] present)
    {
        NodeView view = given.Copy().Slots(present);
        return LogicalSlotKeeper.Changes(view, (SqlReading.Answered)view.Postgres.Sql, view.Cluster!);
    }
}

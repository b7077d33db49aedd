using HaAgent.Core.Node;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Slots;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Slots;

/// <summary>Tests the slots of the <c>slots</c> setting, which must exist whichever member is the leader.</summary>
public class PermanentSlotTests
{
    private static readonly Lsn OldLsn = new(0x3000000);
    private static readonly PermanentSlot Backup = new("backup");
    private static readonly PermanentSlot Cdc = new("cdc", "app", "pgoutput");

    [Fact]
    public void CreatesAllSlotsOnPrimaryAndPhysicalSlotsOnReplicas()
    {
        Assert.Contains(new SlotChange.CreatePhysical("backup"), GetChanges(WithPermanentSlots(Given.Primary())));
        Assert.Contains(new SlotChange.CreatePhysical("backup"), GetChanges(WithPermanentSlots(Given.Replica())));
        Assert.Equal(
            [new SlotChange.CreateLogical("cdc", "app", "pgoutput")],
            Logical(WithPermanentSlots(Given.Primary()))
        );
        Assert.Empty(Logical(WithPermanentSlots(Given.Replica()))); // a replica needs a copy of the primary's slot
    }

    [Fact]
    public void AdvancesSlotsOnReplica_UpToReplayLsn()
    {
        var replica = WithPermanentSlots(Given.Replica())
            .WithCluster(c =>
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
            GetChanges(replica, Physical("backup"), Logical("cdc"))
        );
        Assert.Equal(
            [new SlotChange.AdvanceLogical("cdc", "app", Given.DefaultLsn)],
            Logical(replica, Physical("backup"), Logical("cdc"))
        );
        Assert.Empty(Logical(replica, Logical("cdc") with { Active = true }));
        Assert.Empty(Logical(replica, Logical("cdc") with { ConfirmedFlush = Given.DefaultLsn }));
    }

    [Fact]
    public void DoesNotAdvanceSlots_OnPrimary()
    {
        var primary = WithPermanentSlots(Given.Primary())
            .WithCluster(c =>
                c with
                {
                    Status = c.Status with
                    {
                        Slots = c.Status.Slots.Add("backup", Given.DefaultLsn).Add("cdc", Given.DefaultLsn),
                    },
                }
            );
        Assert.DoesNotContain(GetChanges(primary, Physical("backup"), Logical("cdc")), change =>
            change is SlotChange.Advance
        );
        Assert.Empty(Logical(primary, Logical("cdc")));
    }

    /// <summary>
    /// The slot with this node's own name is not created, because a node does not stream from itself.
    /// </summary>
    [Fact]
    public void TreatsSlotAsMemberSlot_WhenNamesMatch()
    {
        var replica = Given
            .Replica()
            .WithSettings(s => s with { PermanentSlots = [new("b"), new("c"), new("a", "app", "pgoutput")] });
        Assert.Equal([new SlotChange.CreatePhysical("a"), new SlotChange.CreatePhysical("c")], GetChanges(replica));
        Assert.Empty(
            Logical(Given.Primary("b").WithSettings(s => s with { PermanentSlots = [new("c", "app", "pgoutput")] }))
        );
    }

    [Fact]
    public void DropsSlot_WhenInvalidated()
    {
        var primary = WithPermanentSlots(Given.Primary());
        Assert.Contains(new SlotChange.Drop("backup"), GetChanges(primary, Physical("backup") with { IsLost = true }));
        Assert.Contains(new SlotChange.Drop("cdc"), GetChanges(primary, Logical("cdc") with { IsLost = true }));
        Assert.DoesNotContain(new SlotChange.Drop("cdc"), GetChanges(primary, Logical("cdc")));
    }

    [Theory]
    [InlineData("cdc", "app", "wal2json")]
    [InlineData("cdc", "other", "pgoutput")]
    [InlineData("cdc", null, null)]
    [InlineData("backup", "app", "pgoutput")]
    public void ReplacesSlotThatDiffersFromItsEntry_OnlyIfItIsTheAgents(string name, string? database, string? plugin)
    {
        var slot = Logical(name) with { IsPhysical = plugin is null, Database = database, Plugin = plugin };
        var primary = WithPermanentSlots(Given.Primary()).WithSlots(slot);

        Assert.DoesNotContain(GetChanges(primary, slot), change => change.Name == name);
        Assert.Contains(
            $"the slot {name} is another program's",
            NodeProblem.Describe(primary),
            StringComparison.Ordinal
        );

        primary = primary.WithOwnSlots(new PermanentSlot(name, database, plugin));
        Assert.Contains(new SlotChange.Drop(name), GetChanges(primary, slot));
    }

    [Fact]
    public void DropsFormerLogicalSlot_WhenAnyIsConfigured()
    {
        var primary = WithPermanentSlots(Given.Primary()).WithOwnSlots(Cdc with { Name = "old" });
        var drop = new SlotChange.Drop("old");

        Assert.Contains(drop, GetChanges(primary, Logical("old")));
        Assert.DoesNotContain(drop, GetChanges(primary, Logical("old") with { Active = true }));
        Assert.DoesNotContain(drop, GetChanges(primary.Copy().Paused(), Logical("old")));
        Assert.DoesNotContain(
            drop,
            GetChanges(
                primary.Copy().WithSettings(s => s with { IgnoredSlots = [new(null, "logical")] }),
                Logical("old")
            )
        );
        Assert.DoesNotContain(
            drop,
            GetChanges(primary.Copy().WithSettings(s => s with { PermanentSlots = [Backup] }), Logical("old"))
        );
    }

    [Fact]
    public void DropsSlots_OnReplicaWithNofailoverTag()
    {
        var noFailover = WithPermanentSlots(Given.Replica()).WithTags(t => t with { NoFailover = true });
        Assert.Equal(
            [new SlotChange.Drop("cdc"), new SlotChange.Drop("backup")],
            GetChanges(noFailover, Physical("backup"), Logical("cdc"))
        );

        // A primary keeps its slots even with the tag, because it still has subscribers.
        var primary = WithPermanentSlots(Given.Primary()).WithTags(t => t with { NoFailover = true });
        Assert.DoesNotContain(GetChanges(primary, Physical("backup"), Logical("cdc")), change =>
            change is SlotChange.Drop { Name: "backup" or "cdc" }
        );
    }

    [Fact]
    public void KeepsSlots_OnDrainedReplica()
    {
        var replica = WithPermanentSlots(Given.Replica()).WithTags(t => t with { NoFailover = true });
        var drained = replica.WithCluster(c =>
            c with
            {
                Operations = c.Operations with { State = c.Operations.State with { Drained = ["b"] } },
            }
        );

        Assert.Empty(GetChanges(drained, Physical("backup"), Logical("cdc")).OfType<SlotChange.Drop>());
    }

    /// <summary>
    /// The replica can become leader again after a rewind or a corrected setting, and subscribers then need their
    /// slots.
    /// </summary>
    [Fact]
    public void KeepsSlots_OnTemporarilyIneligibleReplica()
    {
        var ineligible = WithPermanentSlots(Given.Replica())
            .WithTags(t => t with { NoFailover = true })
            .WithSettings(s => s with { Unsupported = ["postgresql.pre_promote"] });
        Assert.DoesNotContain(GetChanges(ineligible, Physical("backup"), Logical("cdc")), change =>
            change is SlotChange.Drop
        );
    }

    [Fact]
    public void ReportsProblem_UntilSlotExistsOrIsUnconfigured()
    {
        var refused = WithPermanentSlots(Given.Replica()).WithState(s => s.Apply(new SlotCreationFailed(["cdc"])));
        Assert.Null(NodeProblem.Describe(WithPermanentSlots(Given.Replica())));
        Assert.StartsWith(
            "the logical slot cdc cannot be created on this member [slot_not_ready]",
            NodeProblem.Describe(refused),
            StringComparison.Ordinal
        );
        Assert.Null(NodeProblem.Describe(refused.Copy().WithSlots(Logical("cdc"))));
        Assert.Null(NodeProblem.Describe(refused.Copy().WithSettings(s => s with { PermanentSlots = [] })));
    }

    [Fact]
    public void LeavesFailoverSlotsToPostgres()
    {
        var synced = Logical("cdc") with { IsFailover = true };
        Assert.DoesNotContain(GetChanges(WithPermanentSlots(Given.Replica()), synced with { IsLost = true }), change =>
            change is SlotChange.Drop
        );
        Assert.Empty(
            Logical(
                WithPermanentSlots(Given.Replica())
                    .WithCluster(c =>
                        c with
                        {
                            Status = c.Status with { Slots = c.Status.Slots.Add("cdc", Given.DefaultLsn) },
                        }
                    ),
                synced
            )
        );
        Assert.Empty(Logical(WithPermanentSlots(Given.Primary()), synced));

        // A slot that was created while this server was the primary blocks PostgreSQL's slot synchronization.
        Assert.Contains(
            new SlotChange.Drop("cdc"),
            GetChanges(Given.Replica(), synced with { BlocksSynchronization = true })
        );
    }

    [Fact]
    public void PublishesSlotPositionsInStatus()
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
        NodeView view = WithPermanentSlots(Given.Primary()).WithSlots(present);
        KeyValuePair<string, Lsn>[] slots =
        [
            new("cdc", OldLsn),
            new("backup", OldLsn),
            new("b", OldLsn),
            new("a", Given.DefaultLsn),
        ];
        Assert.Equal(
            StatusRecord.Write(Given.DefaultLsn, slots, [], new(1), primary: Given.PrimaryAddress),
            Status(view)
        );
        Assert.Equal(
            StatusRecord.Write(
                Given.DefaultLsn,
                [new("cdc", OldLsn), new("backup", OldLsn)],
                [],
                new(1),
                primary: Given.PrimaryAddress
            ),
            Status(
                WithPermanentSlots(Given.Primary())
                    .WithSettings(s => s with { MemberSlotsTtl = TimeSpan.Zero })
                    .WithSlots(present)
            )
        );
    }

    private static string Status(NodeView view) =>
        Assert.IsType<HousekeepingTask.WriteStatus>(StatusRecordTask.GetIfDue(view)).Json;

    private static Given WithPermanentSlots(Given given) =>
        given.WithSettings(s => s with { PermanentSlots = [Backup, Cdc] });

    private static SlotReading Physical(string name) =>
        new(name, IsPhysical: true, Active: false, OldLsn, default, HasXmin: false, null, null, IsLost: false);

    private static SlotReading Logical(string name) =>
        new(name, IsPhysical: false, Active: false, OldLsn, OldLsn, HasXmin: false, "app", "pgoutput", IsLost: false);

    private static IEnumerable<SlotChange> GetChanges(Given given, params SlotReading[] present)
    {
        NodeView view = given.Copy().WithSlots(present);
        return SlotPlanner.GetChanges(view, (SqlReading.Answered)view.Postgres.Sql, view.Cluster!);
    }

    /// <summary>Returns the changes that are planned for the logical slots.</summary>
    private static IEnumerable<SlotChange> Logical(Given given, params SlotReading[] present)
    {
        NodeView view = given.Copy().WithSlots(present);
        return LogicalSlotManager.GetChanges(view, (SqlReading.Answered)view.Postgres.Sql, view.Cluster!);
    }
}

using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Tests.Duties;

/// <summary>A standby leader runs in recovery, and is the source of WAL for the other members.</summary>
public class What_a_standby_leader_does
{
    [Fact]
    public void Is_to_stream_from_the_remote_primary_while_the_others_stream_from_it()
    {
        var told = ((Duty.Apply)ConfigurationDuty.Due(Leader())!).Plan.Follow!;
        Assert.Equal(("postgres://10.9.9.9:5432", "10.9.9.9:5432"), (told.ConnUrl, told.Remote?.Address));
        Assert.Equal(
            new("a"),
            ((Duty.Apply)ConfigurationDuty.Due(Given.Replica().OfStandbyCluster())!).Plan.Follow!.Name
        );
    }

    [Fact]
    public void Is_to_tell_how_far_it_is_and_to_keep_a_slot_for_each_member()
    {
        NodeView view = Leader().With(v => v with { IsTick = true });
        Assert.Contains(
            $"\"optime\":{Given.Here.Value}",
            ((Duty.WriteStatus)StatusRecordDuty.Due(view)!).Json,
            StringComparison.Ordinal
        );
        Assert.All(WantedSlots.Physical(view, view.Sql()!, view.Cluster!).Values, slot => Assert.True(slot.IsUsedHere));
        Assert.Equal(PostgresRole.StandbyLeader, PublishedState.Role(view));
    }

    /// <summary>
    /// After a later promotion, a stale <c>/sync</c> would restrict elections to members that have no more WAL than the
    /// others.
    /// </summary>
    [Fact]
    public void Is_to_end_what_was_promised_of_synchronous_commits()
    {
        var after = Leader().Store(c => c with { Sync = new(new("a"), 0, ["b"], new(98)) });
        Assert.Equal(new SyncView.Change.NoSync(new DcsVersion(98)), SyncView.Next(after));
        Assert.Null(SyncView.Next(Leader()));
    }

    [Fact]
    public void Is_told_to_the_scripts_as_a_role_of_its_own_also_when_the_store_falls_silent()
    {
        var (told, news) = Announcements.After(
            Leader().State(s => s.After(new Announced(new(PostgresRole.Primary, 4710))))
        );
        Assert.Equal(new Callback(CallbackKind.OnRoleChange, PostgresRole.StandbyLeader), news);
        Assert.Null(Announcements.After(Leader().StoreSilent().State(s => s.After(new Announced(told!)))).News);
    }

    private static Given Leader() => Given.Replica("a").WithLease(TimeSpan.Zero).OfStandbyCluster();
}

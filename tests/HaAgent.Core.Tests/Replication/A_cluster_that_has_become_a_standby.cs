using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Replication;

public class A_cluster_that_has_become_a_standby
{
    /// <summary>
    /// Otherwise a member without some acknowledged commits could become leader, and be promoted if the operator
    /// cancels the transition.
    /// </summary>
    [Fact]
    public void Is_led_by_a_synchronous_standby_until_a_leader_has_ended_the_promise()
    {
        var view = Given
            .Replica("c")
            .NobodyLeads()
            .Synchronous(0, "b")
            .OfStandbyCluster()
            .Settings(s => s with { Sync = Core.Settings.SyncSettings.Off });
        Assert.True(SyncElection.MayLackCommits(view));
        Assert.False(SyncElection.MayLackCommits(view.Store(c => c with { Sync = Core.Cluster.SyncState.Off })));
    }

    /// <summary>The last leader was rewound, but its position is still in <c>/status</c>.</summary>
    [Fact]
    public void Is_led_by_a_member_that_has_less_than_its_last_leader_had()
    {
        var view = Given
            .Replica()
            .NobodyLeads()
            .Store(c => c with { Status = c.Status with { Optime = new(ulong.MaxValue / 2) } });
        Assert.Equal(ReasonId.LagTooLarge, Eligibility.CheckAutomaticFailover(view)?.Id);
        Assert.Null(Eligibility.CheckAutomaticFailover(view.OfStandbyCluster()));
    }

    [Fact]
    public void Compares_each_member_with_the_remote_primary_once_for_each_that_it_is_to_follow()
    {
        var first = After.Readings(Given.Replica().OfStandbyCluster());
        Assert.Equal(RewindState.CheckDue, first.Lineage.State);
        var left = first.With(new() { Rewind = RewindState.Needed });
        Assert.Equal(
            RewindState.Needed,
            After.Readings(Given.Replica().OfStandbyCluster().State(_ => left)).Lineage.State
        );
        Assert.Equal(
            RewindState.CheckDue,
            After.Readings(Given.Replica().OfStandbyCluster("10.8.8.8:5432").State(_ => left)).Lineage.State
        );
        Assert.Equal(RewindState.CheckDue, After.Readings(Given.Replica().State(_ => left)).Lineage.State);
    }

    [Fact]
    public void Asks_for_the_last_records_once_when_it_is_to_have_a_primary_again()
    {
        var followed = After.Readings(Leader().OfStandbyCluster());
        Assert.Null(followed.FormerRemote);

        var free = After.Readings(Leader().State(_ => followed));
        Assert.Equal("10.9.9.9:5432", free.FormerRemote?.Name.ToString());
        Assert.Equal(free.FormerRemote, After.Readings(Leader().State(_ => free)).FormerRemote);

        Assert.Null(
            After
                .Job(free, new JobSpec.ReceiveRest(free.FormerRemote!), new JobResult.Failed("nothing arrives"))
                .FormerRemote
        );
        // another member is the primary
        Assert.Null(After.Readings(Given.Replica().State(_ => free)).FormerRemote);
    }

    [Fact]
    public void Remembers_whom_to_ask_until_somebody_has_asked()
    {
        var followed = After.Readings(Leader().OfStandbyCluster());
        var free = After.Readings(Leader().NotAnswering().State(_ => followed));
        Assert.NotNull(free.FormerRemote);
        Assert.NotNull(
            After.Job(free, new JobSpec.ReceiveRest(free.FormerRemote), new JobResult.Cancelled()).FormerRemote
        );

        // Member c may fail before its promotion.
        Assert.NotNull(After.Readings(Given.Replica().LeadBy("c").State(_ => free)).FormerRemote);
    }

    /// <summary>The source's address may have pointed to an old primary for a while.</summary>
    [Fact]
    public void Compares_a_diverged_member_again_when_WAL_arrives_there()
    {
        var left = After.Readings(Given.Replica().OfStandbyCluster()).With(new() { Rewind = RewindState.Needed });
        Assert.Equal((RewindState.Needed, RewindState.CheckDue), (Later(arrived: 0), Later(arrived: 100)));

        RewindState Later(ulong arrived) =>
            After
                .Readings(
                    Given
                        .Replica()
                        .OfStandbyCluster()
                        .With(view => view with { At = view.At + view.Settings.LoopWait })
                        .Running(inRecovery: true, Given.Here.Value + arrived)
                        .With(view =>
                            view with
                            {
                                State = left,
                                Postgres = view.Postgres with
                                {
                                    Sql = view.Sql()! with { AskedAt = view.At, ReplicationState = "streaming" },
                                },
                            }
                        )
                )
                .Lineage.State;
    }

    private static Given Leader() => Given.Replica("a").WithLease(TimeSpan.Zero).LeadBy("a");
}

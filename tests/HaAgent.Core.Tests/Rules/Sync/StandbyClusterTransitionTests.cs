using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Sync;

/// <summary>
/// Tests turning a cluster into a standby cluster and back. The source is the remote primary that a standby cluster
/// streams from.
/// </summary>
public class StandbyClusterTransitionTests
{
    /// <summary>
    /// The cluster has just been turned into a standby cluster. If elections ignored <c>/sync</c>, a member that lacks
    /// acknowledged commits could become the leader, and would be promoted if the operator reverted the change.
    /// </summary>
    [Fact]
    public void ElectsOnlySyncStandby_UntilSyncKeyIsDeleted()
    {
        var view = Given
            .Replica("c")
            .WithoutLeader()
            .WithSyncStandbys(0, "b")
            .InStandbyCluster()
            .WithSettings(s => s with { Sync = SyncSettings.Off });
        Assert.True(SyncElection.MayLackCommits(view));
        Assert.False(SyncElection.MayLackCommits(view.WithCluster(c => c with { Sync = SyncState.Off })));
    }

    /// <summary>
    /// The last leader was rewound, but its old LSN is still in <c>/status</c>. That LSN must not make the replicas
    /// ineligible.
    /// </summary>
    [Fact]
    public void IgnoresLagBehindLastLeader()
    {
        var view = Given
            .Replica()
            .WithoutLeader()
            .WithCluster(c => c with { Status = c.Status with { Optime = new(ulong.MaxValue / 2) } });
        Assert.Equal(ReasonId.LagTooLarge, Eligibility.CheckAutomaticFailover(view)?.Id);
        Assert.Null(Eligibility.CheckAutomaticFailover(view.InStandbyCluster()));
    }

    [Fact]
    public void ChecksDivergenceOncePerSource()
    {
        var first = StateAfter.Readings(Given.Replica().InStandbyCluster());
        Assert.Equal(RewindState.CheckDue, first.Divergence.State);
        var diverged = first.With(new() { Rewind = RewindState.Needed });
        Assert.Equal(
            RewindState.Needed,
            StateAfter.Readings(Given.Replica().InStandbyCluster().WithState(_ => diverged)).Divergence.State
        );
        Assert.Equal(
            RewindState.CheckDue,
            StateAfter
                .Readings(Given.Replica().InStandbyCluster("10.8.8.8:5432").WithState(_ => diverged))
                .Divergence.State
        );
        Assert.Equal(
            RewindState.CheckDue,
            StateAfter.Readings(Given.Replica().WithState(_ => diverged)).Divergence.State
        );
    }

    [Fact]
    public void ReceivesRemainingWalOnce_BeforePromotion()
    {
        var followed = StateAfter.Readings(Leader().InStandbyCluster());
        Assert.Null(followed.FormerRemotePrimary);

        var promoting = StateAfter.Readings(Leader().WithState(_ => followed));
        Assert.Equal("10.9.9.9:5432", promoting.FormerRemotePrimary?.Name.ToString());
        Assert.Equal(
            promoting.FormerRemotePrimary,
            StateAfter.Readings(Leader().WithState(_ => promoting)).FormerRemotePrimary
        );

        Assert.Null(
            StateAfter
                .Job(
                    promoting,
                    new JobSpec.ReceiveRemainingWal(promoting.FormerRemotePrimary!),
                    new JobResult.Failed("nothing arrives")
                )
                .FormerRemotePrimary
        );
        // Another member is already the primary, so this node need not receive the remaining WAL.
        Assert.Null(StateAfter.Readings(Given.Replica().WithState(_ => promoting)).FormerRemotePrimary);
    }

    [Fact]
    public void RemembersSource_UntilRemainingWalWasReceived()
    {
        var followed = StateAfter.Readings(Leader().InStandbyCluster());
        var promoting = StateAfter.Readings(Leader().NotResponding().WithState(_ => followed));
        Assert.NotNull(promoting.FormerRemotePrimary);
        Assert.NotNull(
            StateAfter
                .Job(
                    promoting,
                    new JobSpec.ReceiveRemainingWal(promoting.FormerRemotePrimary),
                    new JobResult.Canceled()
                )
                .FormerRemotePrimary
        );

        // The new leader c may fail before its promotion, so this node must still remember the source.
        Assert.NotNull(
            StateAfter.Readings(Given.Replica().WithLeader("c").WithState(_ => promoting)).FormerRemotePrimary
        );
    }

    /// <summary>
    /// The source's address may have pointed to an old primary for a while, so an earlier check may have found a
    /// divergence that no longer exists.
    /// </summary>
    [Fact]
    public void RechecksDivergedMember_WhenWalArrives()
    {
        var diverged = StateAfter
            .Readings(Given.Replica().InStandbyCluster())
            .With(new() { Rewind = RewindState.Needed });
        Assert.Equal(
            (RewindState.Needed, RewindState.CheckDue),
            (GetStateAfterReceiving(receivedBytes: 0), GetStateAfterReceiving(receivedBytes: 100))
        );

        RewindState GetStateAfterReceiving(ulong receivedBytes) =>
            StateAfter
                .Readings(
                    Given
                        .Replica()
                        .InStandbyCluster()
                        .With(view => view with { At = view.At + view.Settings.LoopWait })
                        .Running(inRecovery: true, Given.DefaultLsn.Value + receivedBytes)
                        .With(view =>
                            view with
                            {
                                State = diverged,
                                Postgres = view.Postgres with
                                {
                                    Sql = view.Sql()! with
                                    {
                                        QueriedAt = view.At,
                                        ReplicationState = ReplicationState.Streaming,
                                    },
                                },
                            }
                        )
                )
                .Divergence.State;
    }

    private static Given Leader() => Given.Replica("a").WithLease(TimeSpan.Zero).WithLeader("a");
}

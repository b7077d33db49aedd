using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for a standby cluster whose remote primary is 10.9.9.9:5432.</summary>
internal static class Examples_of_a_standby_cluster
{
    private static Given Leader() => Given.Replica("a").WithLease(TimeSpan.Zero).OfStandbyCluster();

    private static Given StoppedLeader() => Given.Stopped("a").WithLease(TimeSpan.Zero).OfStandbyCluster();

    private static Given MayRewind(Given given, RewindState state) =>
        given.Settings(s => s with { UsePgRewind = true }).State(s => s.With(new() { Rewind = state }));

    private static Given Scheduled(double inSeconds) =>
        Leader()
            .Store(c =>
                c with
                {
                    Failover = new(new("a"), new("b"), Given.Today + TimeSpan.FromSeconds(inSeconds), new(99)),
                }
            );

    private static Given Founder(BootstrapStep step) =>
        Given
            .EmptyDirectory("a")
            .NobodyLeads()
            .OfStandbyCluster()
            .Store(c => c with { Initialize = "", Members = [] })
            .State(s => s.With(new() { Operation = new Bootstrap().At(step) }));

    public static readonly Example[] All =
    [
        Of<JobSpec.BaseBackup>(
            ReasonId.CloneFromRemote,
            "This node holds the initialize key of a new standby cluster",
            Founder(BootstrapStep.Making)
        ),
        Of<JobSpec.BaseBackup>(
            ReasonId.CloneFromRemote,
            "The data directory is empty, and the standby cluster has had no leader for a long time",
            Given
                .EmptyDirectory()
                .OfStandbyCluster()
                .Loss()
                .State(s =>
                    s.With(
                        new()
                        {
                            KnownToStoreSince = Given.Now - TimeSpan.FromHours(1),
                            Loss = s.Store.Loss! with { At = Given.Now - TimeSpan.FromHours(1) },
                        }
                    )
                )
        ),
        Of<JobSpec.StopForDemotion>(
            ReasonId.NoPrimaryInStandbyCluster,
            "The cluster of this primary has been configured as a standby cluster",
            Given.Primary().OfStandbyCluster()
        ),
        Of<JobSpec.ReceiveRest>(
            ReasonId.RemoteMayHaveMore,
            "The standby cluster is being promoted, and its former remote primary may have more WAL",
            Given
                .Replica("a")
                .WithLease(TimeSpan.Zero)
                .LeadBy("a")
                .State(s => s.With(new() { FormerRemote = new(new("10.9.9.9:5432"), "postgres://10.9.9.9:5432") }))
        ),
        Of<Decision.CancelJob>(
            ReasonId.PromotionCheckCancelsJob,
            "promote-cluster requests the check for missing commits while a timeline comparison is running",
            Leader()
                .Job(new JobSpec.Compare(new(new("10.9.9.9:5432"), "postgres://10.9.9.9:5432")))
                .Asked(new OperatorRequest.CheckPromotion())
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "The former primary is stopped, and has not been compared with the remote primary",
            MayRewind(StoppedLeader(), RewindState.CheckDue)
        ),
        Of<JobSpec.Rewind>(
            ReasonId.RewindNeeded,
            "The former primary has diverged from the remote primary",
            MayRewind(StoppedLeader(), RewindState.Needed)
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsStandbyLeader,
            "The standby leader's server is stopped",
            StoppedLeader()
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "The standby cluster has no leader, and this server is stopped",
            Given.Stopped().OfStandbyCluster().NobodyLeads()
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.LeaderStartsAsStandby,
            "The standby leader's server has not started within primary_start_timeout",
            Leader().StartingUp().State(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromMinutes(5) }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.RewindNeeded,
            "The standby leader has diverged from the remote primary",
            MayRewind(Leader(), RewindState.Needed)
        ),
        Of<JobSpec.Stop>(
            ReasonId.RewindNeeded,
            "The standby cluster has no leader, and this server has diverged from the remote primary",
            MayRewind(Given.Replica().OfStandbyCluster().Loss(), RewindState.Needed)
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "The standby leader's divergence check is due",
            MayRewind(Leader(), RewindState.CheckDue)
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNamesSelf,
            "A switchover names the standby leader as the candidate",
            Leader().Requested("a", "a")
        ),
        Of<Decision.BeginScheduledSwitchover>(
            ReasonId.RequestScheduleDue,
            "A scheduled switchover of a standby cluster is due",
            Scheduled(0)
        ),
        Of<Decision.Wait>(
            ReasonId.RequestAwaitsSchedule,
            "A switchover of a standby cluster is scheduled for later",
            Scheduled(3600)
        ),
        Of<Decision.AskPeers>(
            ReasonId.SwitchoverCheckPeers,
            "The switchover candidate of a standby cluster has not been polled yet",
            Leader().Requested("a", "b")
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNoCandidate,
            "The switchover candidate of a standby cluster lags too much",
            Leader().Requested("a", "b").Says("b", 0x1000)
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.StandbyHandsOver,
            "The switchover candidate of a standby cluster can take over",
            Leader().Requested("a", "b").Says("b", Given.Here.Value)
        ),
        Of<Decision.RaceForLease>(
            ReasonId.RequestedCandidate,
            "The standby leader has released the lock for this replica, and has received more WAL since",
            Given
                .Replica()
                .OfStandbyCluster()
                .Requested("a", "b")
                .Loss(byExpiry: false)
                .Store(c => c with { Status = c.Status with { Optime = new(Given.Here.Value + 1000) } })
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "The standby leader has released the lock without naming a candidate",
            Given.Replica().OfStandbyCluster().Requested("a", "").Loss(byExpiry: false)
        ),
        Of<Decision.Wait>(ReasonId.LeadsStandbyCluster, "The standby leader follows the remote primary", Leader()),
        Of<Decision.Wait>(
            ReasonId.Following,
            "A replica of a standby cluster follows its standby leader",
            Given.Replica().OfStandbyCluster()
        ),
    ];
}

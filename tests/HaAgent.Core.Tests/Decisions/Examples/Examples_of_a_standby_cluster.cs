using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary><c>standby_cluster</c> is set: the remote primary is 10.9.9.9:5432.</summary>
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
            "This node has won the right to create a standby cluster: it copies the remote primary",
            Founder(BootstrapStep.Making)
        ),
        Of<JobSpec.BaseBackup>(
            ReasonId.CloneFromRemote,
            "No member of a standby cluster is left to copy from: the remote primary is copied again",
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
            "The cluster is to follow another one from now on, and this is its primary",
            Given.Primary().OfStandbyCluster()
        ),
        Of<JobSpec.ReceiveRest>(
            ReasonId.RemoteMayHaveMore,
            "An operator has ended the standby cluster: its leader is to be promoted, and the former remote primary may have stopped with commits that have not come yet",
            Given
                .Replica("a")
                .WithLease(TimeSpan.Zero)
                .LeadBy("a")
                .State(s => s.With(new() { FormerRemote = new(new("10.9.9.9:5432"), "postgres://10.9.9.9:5432") }))
        ),
        Of<Decision.CancelJob>(
            ReasonId.PromotionCheckCancelsJob,
            "promote-cluster asks for the check for missing commits while a timeline comparison is running",
            Leader()
                .Job(new JobSpec.Compare(new(new("10.9.9.9:5432"), "postgres://10.9.9.9:5432")))
                .Asked(new OperatorRequest.CheckPromotion())
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "The old primary is down, and is to follow the remote one: first their histories are compared",
            MayRewind(StoppedLeader(), RewindState.CheckDue)
        ),
        Of<JobSpec.Rewind>(
            ReasonId.RewindNeeded,
            "The remote primary has gone on without the last writes of this cluster: the old primary is rewound from it",
            MayRewind(StoppedLeader(), RewindState.Needed)
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsStandbyLeader,
            "The standby leader's server is down: it starts as a standby, and keeps the key",
            StoppedLeader()
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "Nobody leads a standby cluster, and a server of it is down: it starts, and follows the remote primary",
            Given.Stopped().OfStandbyCluster().NobodyLeads()
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.LeaderStartsAsStandby,
            "The standby leader's server has not come up within primary_start_timeout: another may lead",
            Leader().StartingUp().State(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromMinutes(5) }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.RewindNeeded,
            "The standby leader has left the remote primary's history: another may lead while it is repaired",
            MayRewind(Leader(), RewindState.Needed)
        ),
        Of<JobSpec.Stop>(
            ReasonId.RewindNeeded,
            "Nobody leads a standby cluster, and this server has left the remote primary's history: it stops to be rewound",
            MayRewind(Given.Replica().OfStandbyCluster().Loss(), RewindState.Needed)
        ),
        Of<JobSpec.Compare>(
            ReasonId.RewindCheckDue,
            "The standby leader does not get to stream: its history is compared with the remote primary's",
            MayRewind(Leader(), RewindState.CheckDue)
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNamesSelf,
            "A switchover of a standby cluster names the one who leads it already",
            Leader().Requested("a", "a")
        ),
        Of<Decision.BeginScheduledSwitchover>(
            ReasonId.RequestScheduleDue,
            "The time of a scheduled switchover of a standby cluster has come",
            Scheduled(0)
        ),
        Of<Decision.Wait>(
            ReasonId.RequestAwaitsSchedule,
            "A switchover of a standby cluster is scheduled for later",
            Scheduled(3600)
        ),
        Of<Decision.AskPeers>(
            ReasonId.SwitchoverCheckPeers,
            "A switchover of a standby cluster was asked for: the candidates are asked first",
            Leader().Requested("a", "b")
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNoCandidate,
            "A switchover of a standby cluster was asked for, and the candidate is far behind",
            Leader().Requested("a", "b").Says("b", 0x1000)
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.StandbyHandsOver,
            "A switchover of a standby cluster: the key is given away, and nothing is stopped",
            Leader().Requested("a", "b").Says("b", Given.Here.Value)
        ),
        Of<Decision.RaceForLease>(
            ReasonId.RequestedCandidate,
            "The standby leader has given the key away for this replica, and has received more since",
            Given
                .Replica()
                .OfStandbyCluster()
                .Requested("a", "b")
                .Loss(byExpiry: false)
                .Store(c => c with { Status = c.Status with { Optime = new(Given.Here.Value + 1000) } })
        ),
        Of<Decision.RaceForLease>(
            ReasonId.Healthiest,
            "The standby leader has given the key away for anybody: who is not far behind takes it",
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

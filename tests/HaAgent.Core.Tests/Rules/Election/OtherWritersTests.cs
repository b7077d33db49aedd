using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Rules.Election.WriterEvidence;

namespace HaAgent.Core.Tests.Rules.Election;

/// <summary>Tests how the replica <c>b</c> assesses the previous primary <c>a</c>, and what that prevents.</summary>
public class OtherWritersTests
{
    private static readonly NodeName A = new("a");
    private static readonly Instant LongAgo = Given.Now - TimeSpan.FromSeconds(20);

    public static TheoryData<string> Evidence => [.. Enum.GetNames<WriterEvidence>()];

    [Theory]
    [MemberData(nameof(Evidence))]
    public void FindsEvidence(string name)
    {
        var evidence = Enum.Parse<WriterEvidence>(name);
        var member = evidence == DcsRolledBack ? NodeName.None : A;

        Assert.Equal(evidence, OtherWriters.Assess(Create(evidence)).Single(found => found.Member == member).Evidence);
    }

    [Theory]
    [MemberData(nameof(Evidence))]
    public void PreventsExactlyTheExpectedActions(string name)
    {
        var evidence = Enum.Parse<WriterEvidence>(name);
        WriterCheck[] expected = evidence switch
        {
            InRecovery or Stopped or NoLease => [],
            RejectsQuery or NotFencedInPause or MissedResume => [WriterCheck.Election],
            WalArrives or NotPolled or LeaseEndedEarly => [WriterCheck.Election, WriterCheck.ManualFailover],
            _ => Enum.GetValues<WriterCheck>(),
        };
        WriterCheck[] allowedBesideLeader =
            evidence == DcsRolledBack ? [] : [WriterCheck.EarlyTakeover, WriterCheck.Repair];

        Assert.Equal(expected, FindPrevented(leader: new("c")));
        Assert.Equal(expected.Except(allowedBesideLeader), FindPrevented(leader: A));

        IEnumerable<WriterCheck> FindPrevented(NodeName leader) =>
            Enum.GetValues<WriterCheck>()
                .Where(check => OtherWriters.FindObstacle(Create(evidence), check, leader) is not null);
    }

    [Theory]
    [InlineData(RemoteServerState.Stopped)]
    [InlineData(RemoteServerState.Unreachable)]
    public void AcquiresLock_WhenOnlyIdleConnectionsToThePrimaryRemain(RemoteServerState server)
    {
        var given = Connected(server)
            .WithPeer("c", Given.DefaultLsn.Value, change: peer => peer with { IsStreaming = true });

        given.AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);
        given.WithFailoverRequest("", "b").AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsRequestedCandidate);
    }

    [Fact]
    public void AcquiresLock_WhenOnlyAnotherReplicaStreamsFromTheServerThatRejectsTheQuery() =>
        Candidate(PeerFailure.Refused, RemoteServerState.Rejected)
            .WithPeer("c", Given.DefaultLsn.Value, change: peer => peer with { IsStreaming = true })
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);

    [Fact]
    public void WaitsForRevokedLease_WhenPortIsClosedBesideAnOpenConnection() =>
        Connected(RemoteServerState.Stopped)
            .WithLeaderLost(early: true)
            .AssertDecision<Decision.Wait>(ReasonId.LeaseExpiredEarly);

    [Fact]
    public void RespectsPause_WhenPortIsClosedBesideAnOpenConnection() =>
        Connected(RemoteServerState.Stopped)
            .Paused()
            .WithFailoverRequest("a", "b")
            .AssertDecision<Decision.Wait>(ReasonId.PrimaryMayBeRunning);

    [Fact]
    public void NeverAcquiresLock_WhenServerReportsPrimary()
    {
        var views =
            from failure in Enum.GetValues<PeerFailure>()
            from cause in Enum.GetValues<LockEndCause>()
            from leader in new[] { "a", "b", "c" }
            from request in new (string Leader, string Candidate)[] { ("", ""), ("", "b"), ("a", "b") }
            let given = Candidate(failure, RemoteServerState.Primary)
                .WithLeaderLost(cause, leader: leader)
                .WithFailoverRequest(request.Leader, request.Candidate)
            from variant in new[] { given, given.Copy().Paused() }
            select variant.Build();

        Assert.All(views, view => Assert.IsType<Decision.Wait>(Decider.Decide(view).Decision));
    }

    [Fact]
    public void PollsAgainInSwitchover_WhenResponseAsPrimaryHasAged() =>
        Create(ServerWasPrimary)
            .WithLeaderLost(LockEndCause.Released)
            .WithFailoverRequest("a", "b")
            .AssertDecision<Decision.PollPeers>(ReasonId.PollingPeers);

    [Fact]
    public void PollsPromotedMember_WhenStatusKeyNamesItsPredecessor()
    {
        var promoted = new ServerAddress(new("d"), "postgres://d");
        var given = WithReservation(Candidate(), promoted, at: LongAgo)
            .WithState(s => s.With(new() { Loss = null, LastWithLeader = null }))
            .WithCluster(c => c with { Status = c.Status with { Primary = new(A, "postgres://a") } });

        Assert.Contains(promoted, OtherWriters.GetServersToPoll(given));
    }

    [Theory]
    [InlineData(-1, nameof(InRecovery))]
    [InlineData(1, nameof(NotPolled))]
    public void IgnoresResponses_WhenTheyPrecedeThePromotion(int reservedAfterPollMs, string expected)
    {
        var polled = Candidate(server: RemoteServerState.Standby).WithPeer("a", Given.DefaultLsn.Value);
        var reservedAt =
            polled.Build().State.Peers.Readings[A].PolledAt + TimeSpan.FromMilliseconds(reservedAfterPollMs);
        var given = WithReservation(polled, new(A, "postgres://a"), reservedAt);

        Assert.Equal(expected, OtherWriters.Assess(given).Single(found => found.Member == A).Evidence.ToString());
    }

    [Fact]
    public void PollsPrimaryFromStatusKey_WhenAgentHasNeverSeenALeader()
    {
        var primary = new ServerAddress(A, "postgres://a:5432/postgres");
        var given = Create(NotPolled)
            .WithState(s => s.With(new() { Loss = null, LastWithLeader = null }))
            .WithCluster(c => c with { Status = c.Status with { Primary = primary } });

        given.AssertDecision<Decision.PollPeers>(ReasonId.PollingPeers);
        Assert.Equal([primary], OtherWriters.GetServersToPoll(given));
    }

    [Fact]
    public void RejectsReinit_BesideSecondPrimary() =>
        Assert.StartsWith(
            "c runs as a second primary",
            Assert
                .IsType<AdmissionResult.Rejected>(
                    Reinitialization.Evaluate(WithSecondPrimary(Given.Replica()), force: true)
                )
                .Text,
            StringComparison.Ordinal
        );

    [Fact]
    public void KeepsData_WhenSecondPrimaryAppearsDuringReinit() =>
        WithSecondPrimary(Given.Stopped("b").WithLeader("a"))
            .WithState(s => s.Apply(new ProcedureStarted(new Reinitialization(FromLeader: false))))
            .AssertDecision<Decision.Wait>(ReasonId.PrimaryStillAlive);

    [Theory]
    [InlineData(nameof(NotFencedInPause))]
    [InlineData(nameof(NotPolled))]
    public void NamesTheWayOut_WhenSwitchoverWaitsInPause(string evidence)
    {
        var lostAt = Given.Now - TimeSpan.FromSeconds(30);
        var given = Create(Enum.Parse<WriterEvidence>(evidence))
            .Paused()
            .WithFailoverRequest("a", "b")
            .WithState(s => s.With(new() { RegisteredSince = lostAt, Loss = s.Dcs.Loss! with { At = lostAt } }));

        Assert.Matches("^the switchover waits, because a .*is stopped.*failover", NodeProblem.Describe(given));
    }

    [Fact]
    public void KeepsReportingTheMissedResume_WhileThePollIsRepeated()
    {
        var given = Create(MissedResume).With(view => view with { At = view.At + TimeSpan.FromSeconds(4) });

        Assert.Equal(NotPolled, OtherWriters.FindObstacle(given, WriterCheck.Election)?.Evidence);
        Assert.Equal(MissedResume, OtherWriters.FindLastingObstacle(given, WriterCheck.Election)?.Evidence);
    }

    [Fact]
    public void AcquiresLockAtOnce_WhenLeaseOfStoppedMemberIsRevoked() =>
        Create(Stopped)
            .WithLeaderLost(early: true)
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);

    [Theory]
    [InlineData(nameof(ServerReportsPrimary))]
    [InlineData(nameof(WalArrives))]
    public void RejectsFailover_AndExplainsHowToStopTheServer(string evidence)
    {
        var given = Create(Enum.Parse<WriterEvidence>(evidence))
            .WithRestRequest(new OperatorRequest.Failover(new("b")));

        Assert.Contains(
            "pg_ctl stop",
            given.AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected).Text,
            StringComparison.Ordinal
        );
    }

    private static Given Create(WriterEvidence evidence) =>
        evidence switch
        {
            AgentReportsPrimary => Candidate().WithPeer("a", Given.DefaultLsn.Value, inRecovery: false),
            ServerReportsPrimary => Candidate(server: RemoteServerState.Primary),
            MemberKeyShowsPrimary => WithMemberKey(PostgresState.Running),
            BeingFenced => WithMemberKey(PostgresState.Stopping),
            DcsRolledBack => Examples.WriteGateExamples.WithDcsRollback(Candidate()),
            ServerWasPrimary => Candidate()
                .WithState(s => s.Apply(new PeerServerPolled(A, LongAgo, RemoteServerState.Primary))),
            WalArrives => Candidate()
                .WithState(s => s.With(new() { LastWalChange = new(Given.DefaultLsn, Given.Now) })),
            NotPolled => WithExpiredLeader(),
            LeaseEndedEarly => Candidate().WithLeaderLost(early: true),
            RejectsQuery => Connected(RemoteServerState.Rejected),
            NotFencedInPause => Candidate().Paused(),
            MissedResume => Candidate().WithCluster(c => c with { Status = c.Status with { Paused = new(A, false) } }),
            InRecovery => Candidate(server: RemoteServerState.Standby),
            Stopped => Candidate(PeerFailure.Refused, RemoteServerState.Stopped),
            _ => Candidate(),
        };

    /// <summary>Returns a candidate that still streams from <c>a</c>, whose agent refuses connections.</summary>
    private static Given Connected(RemoteServerState server)
    {
        var following = new AppliedConfiguration(4711, AsPrimary: false, new(A, "postgres://a"), SettingsVersion: 0);
        return Candidate(PeerFailure.Refused, server)
            .WithState(s => s.With(new() { AppliedConfiguration = following }));
    }

    private static Given WithReservation(Given given, ServerAddress server, Instant at)
    {
        var before = given.Build().Cluster!;
        var timelines = before.Timelines.Reserve(server, from: default, next: new(9), isForced: false);
        var after = before with { Timelines = timelines };
        return given
            .WithCluster(_ => after)
            .WithState(s => s with { Dcs = s.Dcs.WithSnapshot(before, rollback: null).WithChangeTimes(after, at) });
    }

    private static Given WithSecondPrimary(Given given) =>
        given.WithPeer("c", Given.DefaultLsn.Value, inRecovery: false);

    private static Given WithExpiredLeader() =>
        Given
            .Replica()
            .WithLeaderLost()
            .WithCluster(c => c with { Members = c.Members.RemoveAll(member => member.Name == A) })
            .WithAllPeersPolled();

    private static Given Candidate(
        PeerFailure agent = PeerFailure.TimedOut,
        RemoteServerState server = RemoteServerState.Unreachable
    ) => WithExpiredLeader().WithUnreachablePeer("a", agent).WithPeerServer("a", server);

    private static Given WithMemberKey(PostgresState state)
    {
        var member = Given.CreateMember("a", PostgresRole.Primary) with { State = state };
        return Candidate().WithCluster(c => c with { Members = c.Members.Add(member) });
    }
}

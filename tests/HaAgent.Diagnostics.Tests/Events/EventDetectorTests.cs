using System.Collections.Immutable;
using HaAgent.Core;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Diagnostics.Tests.Events;

public sealed class EventDetectorTests : IEventSink, IDisposable
{
    private readonly LogLineRecorder _log = new();
    private readonly EventDetector _detector;
    private readonly List<ClusterEvent> _events = [];
    private readonly List<SharedEvent> _shared = [];
    private ServerStop? _stop;
    private Instant _now = Given.Now;

    public EventDetectorTests() => _detector = new EventDetector(this, "demo", _log);

    [Fact]
    public void RecordsOnlyTheStart_WhileNothingChanges()
    {
        Step(Given.Primary());
        Step(Given.Primary());
        Step(Given.Primary().NotResponding());
        Step(Given.Primary());
        Assert.Equal([EventKinds.Agent], _events.Select(entry => entry.Kind));
        Assert.Empty(_shared);
    }

    [Theory]
    [InlineData(ControlState.InProduction, "PostgreSQL crashed or was killed on a")]
    [InlineData(ControlState.ShutDown, "PostgreSQL was shut down on a from outside the agent")]
    public void DistinguishesCrashFromShutdown_AfterConnectionsWereRejected(ControlState state, string cause)
    {
        Step(Given.Primary());
        Step(Given.Primary().StartingUp());
        var rejectedAt = _now;
        Step(Exited(state));
        Assert.Equal(cause, Assert.Single(_events, entry => entry.Kind == EventKinds.Crash).Message);
        Assert.Equal((cause, rejectedAt), (_stop!.Cause, _stop.StoppedAt));

        Step(Given.Primary());
        Assert.Equal(
            (EventKinds.Restart, "no writes for at most 2250 ms"),
            (_events[^1].Kind, _events[^1].DescribeGap())
        );
        Assert.Null(_stop);
    }

    [Fact]
    public void ReportsNoCrash_BeforeControlFileIsReadAgain()
    {
        var outdated = Exited(ControlState.InProduction);
        Step(Given.Primary());
        Step(outdated.WithDirectory(outdated.Build().Directory()! with { WalEnd = null }));
        Step(Exited(ControlState.ShutDown));

        var stop = Assert.Single(_events, entry => entry.Kind == EventKinds.Crash);
        Assert.Equal("PostgreSQL was shut down on a from outside the agent", stop.Message);
    }

    [Fact]
    public void StartsGapOfSwitchoverAfterTheCheckpoint()
    {
        var job = new JobSpec.StopForHandover(new("b"), ForShutdown: false, IsManualFailover: false, new(99));
        Step(Given.Primary(), new Decision.StartJob(job, ReasonId.SwitchoverStoppingPrimary));
        Step(Given.Primary().WithJob(job));
        Assert.Null(_stop);

        Step(
            Given.Primary().WithJob(job).With(view => view with { Job = view.Job! with { Phase = JobPhase.Stopping } })
        );
        var stoppedAt = _now;
        Step(
            Exited(ControlState.ShutDown),
            new Decision.ReleaseLock(Given.DefaultLsn, default, ReasonId.HandoverConfirmed)
        );
        Assert.Equal((false, stoppedAt, _now), (_stop!.IsFailure, _stop.StoppedAt, _stop.FencedAt));
        Assert.Equal([EventKinds.Agent, EventKinds.LockRelease], _events.Select(entry => entry.Kind));
    }

    [Fact]
    public void NamesWhyTheLastSwitchoverWasAborted()
    {
        var job = new JobSpec.StopForHandover(new("b"), ForShutdown: false, IsManualFailover: false, new(99));

        Assert.EndsWith("attempt failed: busy", Drop(new JobResult.Aborted("busy")), StringComparison.Ordinal);
        Assert.EndsWith("attempt failed", Drop(new JobResult.Done()), StringComparison.Ordinal);

        string Drop(JobResult result)
        {
            NodeView view = Given.Primary();
            _detector.OnJobEnded(new JobEnded(job, result, view.Settings, _now));
            Step(view, new Decision.ClearFailoverRequest(new(99), ReasonId.RequestAlreadyAttempted));
            return _events[^1].Message;
        }
    }

    [Fact]
    public void NamesTheCandidateThatDidNotConfirmTheWal()
    {
        var start = new JobSpec.StartPrimary(Instant.Never, TimeSpan.Zero, JobSpec.StartAsPrimary);
        var reason = new Reason(ReasonId.HandoverTimedOut, new Facts { Node = new("c"), OtherLsn = Given.DefaultLsn });
        Step(Given.Primary(), new Decision.StartJob(start, reason));
        Step(Given.Primary(), new Decision.ClearFailoverRequest(new(99), ReasonId.RequestAlreadyAttempted));
        Assert.Contains("c did not confirm the WAL up to 0/5000000", _events[^1].Message, StringComparison.Ordinal);
    }

    [Fact]
    public void RecordsStalledSynchronousStandbyOnce()
    {
        var sender = new WalSender(1, "", "c", null, WalSenderState.Streaming, WalSenderSyncState.Sync, 1, new(8));
        NodeView view = PromotedWithSenders(sender).WithSyncStandbys(0, "c");
        for (var second = 0; second < 15; second++)
        {
            var sql = view.Sql()! with { QueriedAt = _now };
            view = view with { At = _now, Postgres = view.Postgres with { Sql = sql } };
            view = view with { State = StateAfter.Readings(view) };
            Step(view);
        }

        var problem = Assert.Single(_events, entry => entry.Kind == EventKinds.Problem);
        Assert.StartsWith(
            "the synchronous standby c has stopped confirming WAL",
            problem.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void NamesWriteFault_AndDatesTheStopBack()
    {
        Step(Given.Primary());
        Step(
            Given.Primary().WithWriteFault(WriteFault.DiskFull),
            new Decision.Fence(_now, ReasonId.WriteFaultTimedOut)
        );
        Assert.EndsWith("is full on a", _stop!.Cause, StringComparison.Ordinal);
        Assert.Equal(_now - TimeSpan.FromSeconds(30), _stop.StoppedAt);
        Assert.Equal((EventKinds.Fence, "rule T1"), (_events[^1].Kind, _events[^1].Initiator.ToString()));
    }

    [Theory]
    [InlineData(LockEndCause.Expired, false, "the DCS ended the lease or session of a, which removed its leader key")]
    [InlineData(LockEndCause.Expired, true, "the DCS ended the lease or session of a, which removed its leader key")]
    [InlineData(LockEndCause.Released, false, "the leader key of a was deleted from the DCS")]
    [InlineData(LockEndCause.Unknown, true, "the leader key of a was deleted from the DCS, or its lease ended")]
    public void NamesHowTheFencedPrimaryLostItsKey(LockEndCause end, bool wasRenewalRefused, string cause)
    {
        var leader = Given.Primary().With(view => view with { State = StateAfter.Readings(view) });
        Step(leader);
        var lost = leader.WithVanishedLock(end, isLeaseAlive: end == LockEndCause.Released);
        NodeView fenced = wasRenewalRefused ? lost.WithAuthority(new WriteAuthority.None()) : lost;

        Step(fenced, Decider.Decide(fenced).Decision);

        Assert.Equal((EventKinds.Fence, $"fencing PostgreSQL: {cause}"), (_events[^1].Kind, _events[^1].Message));
        Assert.Equal(cause, _stop!.Cause);
    }

    [Theory]
    [InlineData(0.5, 31.5)]
    [InlineData(5, 0)]
    public void DatesTheStopBack_OnlyIfCrashEndsTheHang(double healthySeconds, double gapSeconds)
    {
        Step(Given.Primary());
        Step(Given.Primary().WithWriteFault(WriteFault.NoResponse));
        Step(Given.Primary());
        Step(Exited(ControlState.InProduction), seconds: healthySeconds);
        Assert.Equal(_now - TimeSpan.FromSeconds(gapSeconds), _stop!.StoppedAt);
    }

    [Fact]
    public void RecordsProblemOnce_WhenOnlyItsNumbersChange()
    {
        Step(Given.Replica(), problem: "replica creation failed after 2 attempts");
        Step(Given.Replica(), problem: "replica creation failed after 10 attempts");
        Step(Given.Replica());
        Step(Given.Replica(), seconds: 15);
        Assert.Equal(
            [EventKinds.Agent, EventKinds.Problem, EventKinds.ProblemResolved],
            _events.Select(entry => entry.Kind)
        );
    }

    [Theory]
    [InlineData(null, "blocked", "resolved: blocked")]
    [InlineData("other", "blocked", "other", "resolved: other")]
    public void RecordsFlappingProblemOnce(string? alternative, params string[] messages)
    {
        for (var round = 0; round < 40; round++)
        {
            Step(Given.Replica(), problem: "blocked");
            Step(Given.Replica(), problem: alternative, seconds: 2);
        }

        Step(Given.Replica());
        Step(Given.Replica(), seconds: 15);
        Assert.Equal(messages.Select(message => $"{message} [id]"), _events.Skip(1).Select(entry => entry.Message));
    }

    [Fact]
    public void IgnoresMomentaryProblem()
    {
        Step(Given.Replica().WithDcsUnavailable(), problem: "the timeline cannot be compared");
        Step(Given.Replica(), seconds: 0.037);
        Step(Given.Replica(), seconds: 60);
        Assert.Equal([EventKinds.Agent], _events.Select(entry => entry.Kind));
    }

    [Fact]
    public void DatesProblemEventsBackToTheChange()
    {
        Step(Given.Replica(), problem: "blocked");
        Step(Given.Replica(), problem: "blocked", seconds: 10);
        Step(Given.Replica());
        Step(Given.Replica(), seconds: 20);
        Assert.Equal(
            [(EventKinds.Problem, Given.Today.AddSeconds(1)), (EventKinds.ProblemResolved, Given.Today.AddSeconds(12))],
            _events.Skip(1).Select(entry => (entry.Kind, entry.Time))
        );
    }

    [Fact]
    public void MasksSecrets_AndReportsPauseSeparately()
    {
        Step(WithConfig("""{"ttl":30,"x":{"password":"old"},"gone":1}""", 2));
        Step(WithConfig("""{"ttl":20,"x":{"password":"new"},"pause":true,"haagent":{"managed_keys":["ttl"]}}""", 3));
        Assert.Equal([EventKinds.Pause, EventKinds.ConfigChange], _shared.Select(shared => shared.Draft.Kind));
        Assert.Equal("gone removed (was 1), ttl changed from 30 to 20, x.password changed", _shared[1].Draft.Message);
    }

    [Fact]
    public void MembersAgreeOnIdAndReporter_WhenPatroniBecomesLeader()
    {
        foreach (var self in (string[])["a", "b"])
        {
            var detector = new EventDetector(this, "demo", _log);
            foreach (var given in (Given[])[Given.Replica(self), Given.Replica(self).WithLeader("c")])
            {
                var view = given.WithCluster(c =>
                    c with
                    {
                        Members = [.. c.Members.Select(m => m with { RunsHaAgent = m.Name.Value != "c" })],
                    }
                );
                detector.Update(view, new("T1", new Decision.Wait(ReasonId.Following)), findings: []);
            }
        }

        Assert.Equal(_shared[0].Draft.Id, _shared[1].Draft.Id);
        Assert.All(_shared, shared => Assert.Equal(["b", "a"], shared.Reporters.Select(member => member.Name.Value)));
    }

    [Fact]
    public async Task EndsPromotionOnlyWhenSynchronousStandbyHasAttached()
    {
        Step(Given.Replica());
        Step(Given.Replica().WithLeaderLost());
        Step(Given.Replica().WithLeader("b"));
        var promotion = Assert.Single(_shared).Takeover!.Promotion!;
        Step(PromotedWithSenders());
        var writableAt = _now;
        Assert.False(promotion.IsCompleted);

        Step(
            PromotedWithSenders(
                new WalSender(1, "", "c", null, WalSenderState.Streaming, WalSenderSyncState.Sync, 1, Given.DefaultLsn)
            )
        );
        Assert.Equal(new PromotionTimes(writableAt, _now), await promotion);
    }

    [Fact]
    public async Task ReportsPromotionOnce_WhenLeaderKeyOutlastsTheFence()
    {
        var promote = new Decision.StartJob(new JobSpec.Promote(new(2), Instant.Never), ReasonId.Leading);
        Step(Given.Primary());
        Step(Given.Primary().WithDcsUnavailable(), new Decision.Fence(_now, ReasonId.LeaseAboutToExpire));
        Step(Given.Replica("a").WithDcsUnavailable());
        Step(Given.Replica("a"));
        Step(Given.Replica("a"), promote);
        Step(Given.Replica("a"), promote);
        Step(Given.Primary());

        var shared = Assert.Single(_shared);
        var takeover = shared.Takeover!;
        var findings = new TakeoverFindings { Stop = takeover.OwnStop, Promotion = await takeover.Promotion! };
        var change = LeaderChangeReport.Complete(shared.Draft, takeover, findings);
        Assert.StartsWith(
            "a is the leader again after an interruption: a could not renew its lease",
            change.Message,
            StringComparison.Ordinal
        );
        Assert.Equal((EventKinds.LeaderChange, "a", 5000), (change.Kind, change.Member, change.GapMs));
        Assert.Null(_stop);
    }

    [Fact]
    public void StatesWhatTheWinnerKnewInTheElection()
    {
        var election = Given
            .Replica()
            .WithLeaderLost()
            .WithCluster(c => c with { Status = c.Status with { Optime = Given.DefaultLsn } })
            .WithUnreachablePeer("a")
            .WithPeer("c", 0x3000000);
        Step(Given.Replica());
        Step(election, new Decision.AcquireLock(ReasonId.Leading));
        Step(Given.Replica().WithLeader("b"));
        Assert.Equal(
            "b was at LSN 0/5000000; a was unreachable; c was at 0/3000000, and exceeded maximum_lag_on_failover",
            Assert.Single(_shared).Draft.Election
        );
    }

    [Fact]
    public void LeavesTheReportToTheNewLeader_WhenItsMemberKeyHasExpired()
    {
        Step(
            Given
                .Replica()
                .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { RunsHaAgent = true })] })
        );
        Step(Given.Replica().WithDcsUnavailable());
        Step(Given.Replica().WithLeader("c").WithCluster(c => c with { Members = [] }));
        Assert.Equal(["c", "b"], Assert.Single(_shared).Reporters.Select(member => member.Name.Value));
    }

    [Fact]
    public void IgnoresMemberKeysThatExpiredDuringDcsOutage()
    {
        Step(Given.Replica());
        Step(Given.Replica().WithDcsUnavailable());
        Step(Given.Replica().WithCluster(c => c with { Members = c.Members[..2] }));
        Assert.Empty(_shared);

        Step(Given.Replica().WithCluster(c => c with { Members = c.Members[1..2] }));
        Assert.Equal((EventKinds.MemberLeft, "a"), (_shared.Single().Draft.Kind, _shared[0].Draft.Member));
    }

    [Fact]
    public void WarnsOnceWhoseLeaseExpired_ThenAboutFailover()
    {
        ChangeLeader(LockEndCause.Expired, successor: "b");
        Assert.Equal(
            [
                "Warning 2014: The lease of the leader a has expired or was revoked",
                "Warning 2017: Failover: this node takes over from a, which lost the leader lock without a handover",
            ],
            _log.Lines
        );
    }

    [Theory]
    [InlineData("b")]
    [InlineData("c")]
    public void DoesNotWarn_WhenLockIsReleased(string successor)
    {
        ChangeLeader(LockEndCause.Released, successor);
        Assert.Equal(
            [
                "Information 2015: The leader a has released the leader lock",
                $"Information 2018: The leader has changed from a to {successor}",
            ],
            _log.Lines
        );
    }

    [Fact]
    public void ReportsNoFailover_WhenSameLeaderReturns()
    {
        ChangeLeader(LockEndCause.Expired, successor: "a");
        Assert.StartsWith("Warning 2014", Assert.Single(_log.Lines), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "agent")]
    [InlineData(false, "external")]
    public void BlamesAnotherProgramForElection_OnlyIfPatroniHasWon(bool runsHaAgent, string initiator)
    {
        Step(Given.Replica().WithLeader("a"));
        Step(Given.Replica().WithLeaderLost(LockEndCause.Expired));
        Step(
            Given
                .Replica()
                .WithLeader("c")
                .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { RunsHaAgent = runsHaAgent })] })
        );

        Assert.Equal(initiator, _shared.Single(change => change.Takeover is not null).Draft.Initiator.Type);
    }

    [Fact]
    public void NamesItsRule_WhenAgentHasReplacedConfiguration()
    {
        Step(WithConfig("""{"ttl":30}""", 1), new Decision.WriteConfig(new(1), ReasonId.ReplacingRolledBackConfig));
        Step(WithConfig("""{"ttl":40}""", 2));
        Step(WithConfig("""{"ttl":50}""", 3));

        Assert.Equal(["rule T1", "external"], _shared.Select(change => change.Draft.Initiator.ToString()));
    }

    [Theory]
    [InlineData(0, ReasonId.ShutdownComplete, "external")]
    [InlineData(1, ReasonId.DuplicateMemberName, "rule T1")]
    public void AttributesExitToItself_OnlyWithoutSignal(int code, ReasonId reason, string initiator)
    {
        Step(Given.Replica(), new Decision.Exit(code, StopFirst: false, reason));

        Assert.Equal(initiator, _events[^1].Initiator.ToString());
    }

    [Fact]
    public void NotesSinceWhenDcsHasKeptItsTerm()
    {
        Step(InTerm(Given.Replica().WithLeader("a"), 2));
        Step(InTerm(Given.Replica().WithLeader("a"), 3));
        var electedAt = _now;
        Step(InTerm(Given.Replica().WithLeaderLost(LockEndCause.Expired), 3));
        Step(InTerm(Given.Replica().WithLeader("c"), 3));

        Assert.Equal(electedAt, _shared.Single(change => change.Takeover is not null).Takeover!.DcsStableSince);

        static Given InTerm(Given given, long term) =>
            given.WithCluster(c => c with { Mark = c.Mark with { Voters = DcsVoters.From([1], term) } });
    }

    public void Dispose() => _log.Dispose();

    [Fact]
    public void DoesNotRepeatALongKey_ForEachValueBelowIt()
    {
        var key = new string('y', 1000);
        Step(WithConfig("""{"ttl":30}""", 1));
        Step(WithConfig($$"""{"{{key}}":{"a":1,"b":2,"c":3},"ttl":30}""", 2));
        Assert.InRange(Assert.Single(_shared).Draft.Message.Length, key.Length, 2 * key.Length);
    }

    ImmutableArray<EventPhase> IEventSink.LastPromotion => [];

    void IEventSink.Record(ClusterEvent entry) => _events.Add(entry);

    void IEventSink.Record(SharedEvent change) => _shared.Add(change);

    void IEventSink.RecordLater(Func<IEnumerable<SharedEvent>> describe) => _shared.AddRange(describe());

    void IEventSink.NoteRequest(string subject, RequestOrigin origin) { }

    void IEventSink.NoteStop(ServerStop? serverStop) => _stop = serverStop;

    private static Given WithConfig(string json, int version) =>
        Given.Replica().WithCluster(c => c with { Config = new ConfigDocument(json, new(version)) });

    private static Given Exited(ControlState state) =>
        Given
            .Primary()
            .With(view => view with { Postgres = view.Postgres with { Process = new ServerProcess.None() } })
            .WithDirectory(Given.Primary().Build().Directory()! with { State = state });

    private static Given PromotedWithSenders(params WalSender[] senders) =>
        Given
            .Primary("b")
            .With(view =>
                view with
                {
                    Postgres = view.Postgres with
                    {
                        Sql = view.Sql()! with { SynchronousStandbyNames = "c", WalSenders = [.. senders] },
                    },
                }
            );

    private void ChangeLeader(LockEndCause cause, string successor)
    {
        Step(Given.Replica().WithLeader("a"));
        Step(Given.Replica().WithLeaderLost(cause));
        Step(Given.Replica().WithLeaderLost(cause));
        Step(Given.Replica().WithLeader(successor));
        Step(Given.Replica().WithLeader(successor));
    }

    /// <summary>Runs one iteration, by default one second after the previous one.</summary>
    private void Step(NodeView view, Decision? decision = null, string? problem = null, double seconds = 1)
    {
        _now += TimeSpan.FromSeconds(seconds);
        var sql = view.Sql() is { } answered ? answered with { QueriedAt = _now } : view.Postgres.Sql;
        view = view with { At = _now, Utc = Given.Today + (_now - Given.Now) };
        view = view with { Postgres = view.Postgres with { Sql = sql } };
        _detector.Update(
            view,
            new("T1", decision ?? new Decision.Wait(ReasonId.Leading)),
            problem is null ? [] : [new("id", Question.Writes, Severity.Warning, problem)]
        );
    }
}

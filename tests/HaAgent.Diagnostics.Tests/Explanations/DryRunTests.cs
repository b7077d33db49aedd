using HaAgent.Core.Node;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Sync;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Shared.Nodes.SurveyBuilder;

namespace HaAgent.Diagnostics.Tests.Explanations;

public class DryRunTests
{
    [Fact]
    public void PromotesTheNamedCandidateWithoutLoss()
    {
        var result = Evaluate(Healthy().Behind("c", 100), Switchover("c"));
        Assert.Equal("The switchover would succeed: c would be promoted. No WAL would be lost.", result.Summary);
        Assert.NotEmpty(result.Checks);
        Assert.All(result.Checks, check => Assert.Equal(DryRunStatus.Ok, check.Status));
        Assert.Contains("a releases the leader lock.", result.Steps);
    }

    [Fact]
    public void WarnsOfProblemsOfLeaderAndSuccessor()
    {
        var survey = Healthy()
            .WithReport("a", report => WithFault(report, "PgBouncer does not respond"))
            .WithReport("b", report => WithFault(report, "floating IP address: not permitted"))
            .WithReport("c", report => WithFault(report, "unrelated"));

        var result = Evaluate(survey, Switchover("b"));

        Assert.True(result.WouldSucceed);
        Assert.EndsWith("the cluster has a problem; see the warnings.", result.Summary, StringComparison.Ordinal);
        Assert.Equal(
            ["fault [a]: PgBouncer does not respond.", "fault [b]: floating IP address: not permitted."],
            result.Checks.Where(check => check.Status == DryRunStatus.Warning).Select(check => check.Text)
        );
    }

    [Fact]
    public void PredictsRejection_WhenCandidateHasFoundThePreviousPrimaryRunning()
    {
        var candidate = Given
            .Replica()
            .WithLeaderLost()
            .WithCluster(c => c with { Members = c.Members.RemoveAll(member => member.Name.Value == "a") })
            .WithPeerServer("a", RemoteServerState.Primary);

        var result = Evaluate(Healthy(candidate).WithKnowledgeOf(candidate), new OperatorRequest.Failover(new("b")));

        Assert.Contains("The request would be rejected", result.Summary, StringComparison.Ordinal);
    }

    [Fact]
    public void ListsTheConfiguredRouting()
    {
        var survey = Healthy()
            .WithKnowledgeOf(WithRouting(Given.Primary()))
            .WithKnowledgeOf(WithRouting(Given.Replica("b")));

        Assert.Equal(
            [
                "The switchover request is written to the DCS.",
                "While it still accepts writes, a runs a checkpoint and waits until b has replayed it.",
                "a pauses PgBouncer, and waits a limited time for the open transactions.",
                "a shuts PostgreSQL down cleanly. Clients of a paused pooler wait; others are disconnected.",
                "a waits until b has all WAL. Only if that times out, a starts as primary again.",
                "a removes the floating IP address.",
                "a releases the leader lock.",
                "b acquires the leader lock and is promoted to a new timeline.",
                "b takes the floating IP address.",
                "The agents mark the new primary as up in HAProxy, and the other servers as down.",
                "PgBouncer is resumed when the new primary accepts writes.",
                "a and the other members follow the new leader.",
            ],
            Evaluate(survey, Switchover("b")).Steps
        );
        Assert.DoesNotContain("c takes the floating IP address.", Evaluate(survey, Switchover("c")).Steps);
        Assert.DoesNotContain(Evaluate(survey, Failover("b")).Steps, step =>
            step.Contains("PgBouncer", StringComparison.Ordinal)
        );
        Assert.Equal(7, Evaluate(Healthy().WithKnowledgeOf(Given.Primary()), Switchover("b")).Steps.Length);

        static Given WithRouting(Given given) =>
            given
                .WithSettings(settings => settings with { PushesLeaderToHaProxy = true })
                .With(view => view with { CanPausePoolers = true, FloatingIp = new(IsHeld: false, default) });
    }

    [Fact]
    public void ChoosesByPriority_WhenAllCandidatesReceiveTheFinalWal()
    {
        var survey = Healthy().Behind("c", 100).WithTags("c", Tags.None with { FailoverPriority = 2 });
        Assert.Equal(["c"], Evaluate(survey, Switchover("")).Successors);
    }

    [Fact]
    public void AcceptsOlderTimeline_OnlyIfCandidateStreamsFromLeader()
    {
        var survey = Healthy().WithAnswer("a", answer => answer with { Timeline = new(2) });
        var result = Evaluate(survey, Switchover("b"));
        Assert.True(result.WouldSucceed, result.Summary);

        var cascading = survey.WithTags("b", Tags.None with { ReplicateFrom = new("c") });
        AssertFails(cascading, Switchover("b"), "not streaming from the leader, and on timeline 1");
    }

    [Fact]
    public void OnlyWarnsOfMemberThatIsNotNeeded()
    {
        var result = Evaluate(Healthy().Down("b"), Switchover(""));
        Assert.Equal(["c"], result.Successors);
        Assert.StartsWith(
            "b does not respond: Connection refused.",
            result.Checks.Single(check => check.Status == DryRunStatus.Warning).Text,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Fails_WhenCandidateCannotTakeOver()
    {
        AssertFails(Healthy().Behind("b", 2 << 20), Switchover("b"), "b: replication lag: 2097152 bytes");
        AssertFails(Healthy().Behind("b", 2 << 20), Failover("b"), "no healthy members found");
        AssertFails(
            Healthy()
                .WithAnswer("a", answer => answer with { Timeline = new(2) })
                .WithAnswer("b", answer => answer with { IsStreaming = false }),
            Switchover("b"),
            "b: replication: not streaming from the leader, and on timeline 1; required: streaming from the leader, or on its timeline 2"
        );
        AssertFails(Healthy().Down("b"), Switchover("b"), "no good candidates");
        AssertFails(Healthy().WithTags("b", Tags.None with { NoFailover = true }), Failover("b"), "nofailover");
        AssertFails(
            Healthy().WithAnswer("b", answer => answer with { IsStreaming = false }),
            Switchover("b"),
            "No candidate would receive the remaining WAL: b is not streaming."
        );
        AssertFails(
            Healthy().WithKnowledgeOf(Given.Replica("b").WithDcsUnavailable()),
            Switchover("b"),
            "b: DCS: unreachable"
        );
    }

    [Fact]
    public void Fails_WhenWalDoesNotReachTheCandidate()
    {
        var cascade = Healthy().WithTags("c", Tags.None with { ReplicateFrom = new("b") });
        var hung = cascade.WithAnswer("b", answer => answer with { IsWalReceiverHung = true });
        var disconnected = cascade.WithAnswer("b", answer => answer with { IsStreaming = false });
        var cycle = cascade.WithTags("b", Tags.None with { ReplicateFrom = new("c") });

        Assert.True(Evaluate(cascade, Switchover("c")).WouldSucceed);
        AssertFails(hung, Switchover("b"), "b has a hung WAL receiver");
        AssertFails(hung, Switchover("c"), "b, which is upstream of c, has a hung WAL receiver");
        AssertFails(disconnected, Switchover("c"), "b, which is upstream of c, is not streaming");
        AssertFails(cascade.Down("b"), Switchover("c"), "b, which is upstream of c, reports no replication state");
        Assert.True(Evaluate(cycle, Switchover("c")).WouldSucceed); // Both follow the leader.
    }

    [Fact]
    public void NamesBlockingQuery_WhenItKeepsTheCandidateFromStreaming()
    {
        var survey = Healthy().WithAnswer("b", answer => answer with { IsStreaming = false, ReplayBlocker = "pid 7" });
        AssertFails(survey, Switchover("b"), "WAL replay on b is blocked by a query of pid 7");
    }

    [Fact]
    public void PromotesOnlyMemberThatReceivesTheShutdownCheckpoint()
    {
        var survey = Healthy().WithAnswer("b", answer => answer with { IsWalReceiverHung = true });
        Assert.Equal(["c"], Evaluate(survey, Switchover("")).Successors);
    }

    [Fact]
    public void Fails_WhenLeaderSeesThatTheCandidateHasStalled()
    {
        var lsn = new Lsn(Given.DefaultLsn.Value - 100);
        var sender = new WalSender(1, "", "b", null, WalSenderState.Streaming, default, 0, lsn) { Written = lsn };
        NodeView view = Given.Primary();
        var sql = view.Sql()! with { WalSenders = [sender] };
        var progress = WalSenderProgress
            .None.WithProbe(sql with { QueriedAt = sql.QueriedAt - TimeSpan.FromSeconds(10) })
            .WithProbe(sql);
        view = view with
        {
            Postgres = view.Postgres with { Sql = sql },
            State = view.State with { WalSenders = progress },
        };
        var knowledge = LocalKnowledge.From(view, isLoopStalled: false);
        var caughtUp = Healthy().WithReport("a", report => report with { Knowledge = knowledge });

        AssertFails(caughtUp.Behind("b", 100), Switchover("b"), "b is connected, but has stopped receiving WAL");
        Assert.True(Evaluate(caughtUp, Switchover("b")).WouldSucceed);
    }

    [Theory]
    [InlineData(100, false, false)]
    [InlineData(100, true, true)]
    [InlineData(32 << 20, false, true)]
    public void WarnsOfWalThatTheCandidateMustReplay(int bytes, bool isPaused, bool warns)
    {
        var replayed = new Lsn(Given.DefaultLsn.Value - (ulong)bytes);
        var survey = Healthy().WithAnswer("b", answer => answer with { Replayed = replayed, ReplayPaused = isPaused });
        var checks = Evaluate(survey, Switchover("b")).Checks;
        Assert.Equal(warns, checks.Any(check => check.Text.Contains("WAL replay", StringComparison.Ordinal)));
    }

    [Fact]
    public void Fails_WhenRequestIsInvalid()
    {
        AssertFails(Healthy(), Switchover("a"), "already the leader");
        AssertFails(Healthy(), Failover("x"), "no member x");
        AssertFails(Healthy(), Switchover("b") with { Leader = new("c") }, "leader name does not match");
        AssertFails(Healthy().WithoutLeader(), Switchover("b"), "no leader");
        AssertFails(Healthy(Given.Primary().Paused()), Switchover(""), "only to a specific candidate");
        AssertFails(Healthy(Given.Primary().Paused()), Switchover("b") with { At = Given.Today }, "Can't schedule");
        AssertFails(Healthy(Given.Primary().WithFailoverRequest("a", "c")), Switchover("b"), "already in progress");
    }

    [Fact]
    public void Succeeds_WhenClusterIsPausedOrIsStandbyCluster()
    {
        Assert.Equal(["b"], Evaluate(Healthy(Given.Primary().Paused()), Switchover("b")).Successors);
        Assert.Equal(["b"], Evaluate(Healthy(Given.Primary().InStandbyCluster()), Switchover("b")).Successors);
    }

    [Fact]
    public void AllowsOnlyFailoverToAsynchronousStandby()
    {
        var survey = Healthy(Given.Primary().WithSyncStandbys(0, "b"));
        AssertFails(survey, Switchover("c"), "c: replication mode: asynchronous");
        Assert.Equal(["b"], Evaluate(survey, Switchover("")).Successors);
        Assert.Equal(["c"], Evaluate(survey, Failover("c")).Successors);
    }

    [Fact]
    public void NeedsNoVotesInQuorumMode_WhenLeaderHandsOver() =>
        Assert.Equal(
            ["b"],
            Evaluate(Healthy(Given.Primary().WithSyncStandbys(1, "b", "c")).Down("c"), Switchover("b")).Successors
        );

    [Fact]
    public void RespectsLogicalSlots()
    {
        var given = Given
            .Primary()
            .WithSettings(settings => settings with { PermanentSlots = [new("cdc", "db", "pgoutput")] })
            .WithCluster(cluster =>
                cluster with
                {
                    Status = cluster.Status with { Slots = cluster.Status.Slots.Add("cdc", Given.DefaultLsn) },
                }
            );
        var survey = Healthy(given)
            .WithMember("b", member => member with { UsableLogicalSlots = [] })
            .WithMember("c", member => member with { UsableLogicalSlots = ["cdc"] });
        AssertFails(survey, Switchover("b"), "b has no usable copy of the logical slot cdc");
        Assert.Equal(["b"], Evaluate(survey, Switchover("b") with { AllowSlotLoss = true }).Successors);
        Assert.Equal(["c"], Evaluate(survey, Switchover("")).Successors);
    }

    [Fact]
    public void RefusesSwitchover_ThatWouldLoseSlotInUse()
    {
        var survey = Healthy()
            .WithMember("a", member => member with { SlotsInUse = [new("cdc", "db", "pgoutput")] })
            .WithMember("c", member => member with { Slots = ["cdc"] });

        AssertFails(survey, Switchover("b"), "would lose the logical slot cdc");
        AssertFails(survey, Switchover(""), "would lose the logical slot cdc");
        Assert.True(Evaluate(survey, Switchover("c")).WouldSucceed);
        Assert.True(Evaluate(survey, Switchover("b") with { AllowSlotLoss = true }).WouldSucceed);
        Assert.True(Evaluate(survey, Failover("b")).WouldSucceed);
        Assert.Equal("slot_not_permanent", Assert.Single(SlotFindings.Find(survey)).Id);
    }

    [Fact]
    public void ReportsTheLoss_WhenLeaderCannotHandOver()
    {
        var lagging = Healthy().Behind("b", 2 << 20);
        Assert.All([lagging.WithoutLeader(), lagging.Down("a")], survey =>
            Assert.StartsWith(
                "The failover would succeed: b would be promoted. At least 2097152 bytes (2 MB) of WAL would be lost;",
                Evaluate(survey, Failover("b") with { AllowDataLoss = true }).Summary,
                StringComparison.Ordinal
            )
        );
    }

    [Fact]
    public void NamesTheMemberWithMoreWal_WhenLeaderCannotHandOver()
    {
        var lagging = Healthy().Behind("b", 100);
        Assert.All([lagging.WithoutLeader(), lagging.Down("a")], survey =>
        {
            AssertFails(survey, Failover("b"), "c has WAL that b lacks");
            Assert.Contains(
                "c has WAL that b lacks",
                DryRun.FindDiscardedWal(survey, new("b")),
                StringComparison.Ordinal
            );
            Assert.Null(DryRun.FindDiscardedWal(survey, new("c")));
        });
    }

    private static OperatorRequest.Switchover Switchover(string candidate) => new(NodeName.None, new(candidate));

    private static OperatorRequest.Failover Failover(string candidate) => new(new NodeName(candidate));

    private static DryRunResult Evaluate(ClusterSurvey survey, OperatorRequest request) =>
        DryRun.Create(survey, request).Run();

    private static MemberReport WithFault(MemberReport report, string cause) =>
        report with
        {
            Findings = [new("fault", Question.Writes, Severity.Warning, cause) { Member = report.Name.Value }],
        };

    private static void AssertFails(ClusterSurvey survey, OperatorRequest request, string text)
    {
        var result = Evaluate(survey, request);
        Assert.False(result.WouldSucceed, result.Summary);
        Assert.Empty(result.Steps);
        Assert.Contains(result.Checks, check =>
            check.Status == DryRunStatus.Failed && check.Text.Contains(text, StringComparison.Ordinal)
        );
    }
}

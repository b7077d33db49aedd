using System.Text.Json.Nodes;
using HaAgent.Core;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.State.Sync;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;
using static HaAgent.Shared.Nodes.SurveyBuilder;

namespace HaAgent.Diagnostics.Tests.Explanations;

public class ClusterExplainerTests
{
    private const int Mebibyte = 1 << 20;

    [Fact]
    public void NamesAllEqualCandidates_WhenClusterIsHealthy()
    {
        var explanation = ClusterExplainer.Explain(Healthy());
        Assert.Equal(["b", "c"], explanation.Successors);
        Assert.Equal((0, false), (explanation.BytesAtRisk, explanation.AreCommitsProtected));
        Assert.Empty(explanation.Health.Findings);
    }

    [Fact]
    public void StatesWhatAnAsynchronousClusterCanLose_EvenWithoutASuccessor()
    {
        var healthy = ClusterExplainer.Explain(Healthy());
        var excluded = Tags.None with { NoFailover = true };
        var blocked = ClusterExplainer.Explain(Healthy().WithTags("b", excluded).WithTags("c", excluded));

        Assert.Contains("acknowledged commits can be lost", healthy.Forecast, StringComparison.Ordinal);
        Assert.DoesNotContain("protected", healthy.Forecast, StringComparison.Ordinal);
        Assert.Contains("can lose acknowledged commits", blocked.Summary, StringComparison.Ordinal);
    }

    [Fact]
    public void DoesNotCallAStandbyClusterProtected_WhenASyncKeyIsLeftOver()
    {
        var survey = Healthy(Given.Primary().WithSyncStandbys(0, "b"));
        var settings = survey.Settings with
        {
            Sync = SyncSettings.Off,
            Standby = StandbyCluster.Read(new() { ["standby_cluster"] = new JsonObject { ["host"] = "east" } }),
        };

        var explanation = ClusterExplainer.Explain(survey with { Settings = settings });

        Assert.Equal(["b"], explanation.Successors);
        Assert.False(explanation.AreCommitsProtected);
    }

    [Fact]
    public void ListsEveryFailedConditionWithValueAndLimit()
    {
        var given = Given
            .Primary()
            .WithSyncStandbys(0, "b")
            .WithSettings(settings => settings with { CheckTimeline = true })
            .WithCluster(cluster => cluster with { History = [new(new(1), Given.DefaultLsn, "", null, null)] });
        var survey = Healthy(given)
            .WithAnswer("b", answer => answer with { Timeline = new(2) })
            .Behind("c", 2 * Mebibyte)
            .WithTags("c", Tags.None with { NoFailover = true });

        var explanation = ClusterExplainer.Explain(survey);

        Assert.Equal(["b"], explanation.Successors);
        Assert.True(explanation.AreCommitsProtected);
        Assert.Equal(
            [
                "nofailover tag: true; required: false, and a failover_priority above 0 [R50]",
                "replication mode: asynchronous (/sync lists b); required: listed in /sync (synchronous_mode) [R64]",
                "replication lag: 2097152 bytes (2 MB) behind the leader's last published position; required: at most 1048576 bytes (1 MB), by maximum_lag_on_failover [R64]",
                "timeline: 1; required: at least 2, by check_timeline [R64]",
                "WAL position: 0/4E00000, 2097152 bytes (2 MB) behind b; required: at least 0/5000000 [R80]",
            ],
            explanation.Members[2].FailedConditions.Select(condition => condition.ToString())
        );
    }

    /// <summary>The expected winners come from the whole decider, on views that are built independently.</summary>
    [Theory]
    [InlineData(SyncMode.Off)]
    [InlineData(SyncMode.On)]
    [InlineData(SyncMode.Quorum)]
    public void PredictsTheMembersThatAcquireTheLock(SyncMode mode) =>
        Assert.All(from b in ListVariants("b") from c in ListVariants("c") select new[] { b, c }, standbys =>
        {
            var elected = standbys.Where(self => !self.IsDown && AcquiresLock(mode, self, standbys));
            var survey = standbys.Aggregate(Healthy(WithMode(Given.Primary(), mode)), AddStandby);
            Assert.Equal(elected.Select(winner => winner.Name), ClusterExplainer.Explain(survey).Successors);
        });

    [Fact]
    public void IgnoresWalThatWasWrittenDuringTheSurvey()
    {
        var survey = Healthy()
            .Behind("b", -100)
            .Behind("c", -200)
            .WithTags("b", Tags.None with { FailoverPriority = 2 });
        var explanation = ClusterExplainer.Explain(survey);
        Assert.Equal(["b"], explanation.Successors);
        Assert.Equal(MemberVerdict.Yields, explanation.Members[2].Verdict);
        Assert.Equal("failover_priority", Assert.Single(explanation.Members[2].FailedConditions).Condition);
    }

    [Theory]
    [InlineData("sync", true, "with synchronous replication.")]
    [InlineData("async", true, "has no synchronous standby, so commits wait.")]
    [InlineData("async", false, "has no synchronous standby, so acknowledged commits may exist on this one host only.")]
    public void SummarizesReplicationThatLeaderReports(string syncState, bool requiresStandby, string summary)
    {
        var leader = Given.Primary().WithSyncStandbys(0, "b");
        var document = JsonInput.Parse($$"""{"replication": [{"sync_state": "{{syncState}}"}]}""");
        var survey = Healthy(leader)
            .WithKnowledgeOf(leader)
            .WithReport("a", report =>
                report with
                {
                    Document = document,
                    Knowledge = report.Knowledge! with { RequiresStandby = requiresStandby },
                }
            );

        Assert.EndsWith(summary, ClusterExplainer.Explain(survey).Summary, StringComparison.Ordinal);
    }

    [Fact]
    public void CountsWalInTransitAsAtRisk()
    {
        var knowledge = new LocalKnowledge(
            [],
            false,
            false,
            new Dictionary<string, long> { ["b"] = 700 },
            new Dictionary<string, string>(),
            new(false, false, false),
            []
        );
        var survey = Healthy().Behind("c", 900).WithReport("a", report => report with { Knowledge = knowledge });
        Assert.Equal(700, ClusterExplainer.Explain(survey).BytesAtRisk);
    }

    [Fact]
    public void ShowsSpentFastExchange()
    {
        var leader = Given.Primary().WithSyncStandbys(0, "b");
        Assert.Null(ClusterExplainer.Explain(Healthy(leader).WithKnowledgeOf(leader)).StandbyExchange);

        var exchange = new SyncStepStarted(new DcsVersion(1)) { Exchanged = ["c"], At = Given.Now };
        var survey = Healthy(leader).WithKnowledgeOf(leader.WithState(state => state.Apply(exchange)));

        Assert.Contains(
            "min_failover_interval",
            ClusterExplainer.Explain(survey).StandbyExchange,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void DoesNotYieldToMemberThatReportsItsOwnObstacle()
    {
        var survey = Healthy().Behind("c", 100).WithKnowledgeOf(Given.Replica("b").WithoutWatchdog());
        var explanation = ClusterExplainer.Explain(survey);
        Assert.Equal(["c"], explanation.Successors);
        Assert.Equal(100, explanation.BytesAtRisk);
        Assert.Equal("watchdog", Assert.Single(explanation.Members[1].FailedConditions).Condition);
    }

    [Fact]
    public void ExcludesMemberThatIsMissingFromFailsafeKey()
    {
        var survey = Healthy(Given.Primary().WithFailsafeMode("a", "b"))
            .WithKnowledgeOf(Given.Replica("c").WithFailsafeMode("a", "b"));
        var explanation = ClusterExplainer.Explain(survey);
        Assert.Equal(["b"], explanation.Successors);
        Assert.Equal("/failsafe key", Assert.Single(explanation.Members[2].FailedConditions).Condition);
    }

    [Fact]
    public void DoesNotPromiseCommits_WhenLeaderCommitsLocally()
    {
        var leader = Given.Primary().WithSyncStandbys(0, "b");
        NodeView view = leader;
        view = view with { Postgres = view.Postgres with { Sql = view.Sql()! with { SynchronousCommit = "local" } } };
        var survey = Healthy(leader).WithKnowledgeOf(ElectionForecast.Observe(view, view.Cluster!, view.At));
        Assert.False(ClusterExplainer.Explain(survey).AreCommitsProtected);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void NamesEachRoleAndDatabase_WhoseCommitsDoNotWait(string reporter)
    {
        string[] targets = ["DATABASE shop", "ROLE app IN DATABASE crm"];
        var survey = Healthy(Given.Primary().WithSyncStandbys(0, "b"));
        Assert.True(ClusterExplainer.Explain(survey).AreCommitsProtected);
        var reports = survey.Reports.Select(report =>
            report with
            {
                Knowledge = LocalKnowledge.From(Given.Primary(), isLoopStalled: false) with
                {
                    LocalCommitTargets = report.Name.Value == reporter ? targets : null,
                },
            }
        );

        var explanation = ClusterExplainer.Explain(survey with { Reports = [.. reports] });

        Assert.False(explanation.AreCommitsProtected);
        Assert.DoesNotContain("protected", explanation.Forecast, StringComparison.Ordinal);
        Assert.Contains(string.Join(", ", targets), explanation.Forecast, StringComparison.Ordinal);
        var findings = explanation.Health.Findings.Where(finding => finding.Kind == FindingCatalog.LocalCommits);
        Assert.All(targets, target =>
            Assert.Single(findings, each => each.Command!.Contains($"ALTER {target} ", StringComparison.Ordinal))
        );
    }

    [Fact]
    public void NamesTheCause_WhenNoMemberWouldBePromoted()
    {
        Assert.Equal(
            "If a failed now, no member would be promoted (b: maintenance mode: on; c: maintenance mode: on).",
            ClusterExplainer.Explain(Healthy(Given.Primary().Paused())).Forecast
        );
        Assert.Equal(
            "In an election now, no member that responded would be promoted (b: quorum votes: 1 missing; c: REST API: no response).",
            ClusterExplainer
                .Explain(Healthy(Given.Primary().WithSyncStandbys(1, "b", "c")).Down("c").WithoutLeader())
                .Forecast
        );
    }

    [Theory]
    [InlineData(SyncMode.Off)]
    [InlineData(SyncMode.On)]
    [InlineData(SyncMode.Quorum)]
    public void FindsOnlyCandidatesThatAreIneligibleByAFault(SyncMode mode)
    {
        var healthy = Healthy(WithMode(Given.Primary(), mode));
        var lagging = healthy.Behind("b", 2 * Mebibyte);
        ClusterSurvey[] intended =
        [
            healthy,
            healthy.Behind("b", 100),
            healthy.Behind("c", 100),
            healthy.WithTags("b", Tags.None with { FailoverPriority = 2 }),
            healthy.Behind("b", 100).WithTags("b", Tags.None with { ReplicateFrom = new("c") }),
            lagging.WithTags("b", Tags.None with { NoFailover = true }),
            lagging.WithTags("b", Tags.None with { NoStream = true }),
            Healthy(WithMode(Given.Primary(), mode).InStandbyCluster()).Behind("b", 100),
        ];
        Assert.All(intended, survey => Assert.Empty(FindFaultyCandidates(survey)));

        var faulty = healthy.WithKnowledgeOf(Given.Replica("b").WithoutWatchdog());
        Assert.Matches(@"\[b\]: .*watchdog", Assert.Single(FindFaultyCandidates(faulty)).ToString());

        static IEnumerable<Finding> FindFaultyCandidates(ClusterSurvey survey) =>
            ClusterFindings.Find(survey).Where(finding => finding.Kind == FindingCatalog.NotCandidate);
    }

    [Theory]
    [InlineData("replica", "running", true)]
    [InlineData("primary", "stopped", true)]
    [InlineData("primary", "running", false)]
    [InlineData("primary", "unknown", false)]
    [InlineData("standby_leader", "running", false)]
    [InlineData(null, null, false)]
    public void SaysThatWritesHaveStopped_WhenTheReportsShowIt(string? role, string? state, bool isSaid)
    {
        var replica = Healthy().Reports[1] with { Role = "replica" };
        var summary = ClusterExplainer
            .ExplainWithoutDcs("demo", "", [replica with { Role = role, State = state }, replica])
            .Summary;
        Assert.Equal(isSaid, summary.EndsWith("accepts no writes.", StringComparison.Ordinal));
        Assert.EndsWith(
            "unknown.",
            ClusterExplainer.ExplainWithoutDcs("demo", "", [replica]).Summary,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void LeavesTheFailoverUnknown_WhenOnlyTheReaderLacksTheDcs()
    {
        var fault = FindingCatalog.DcsUnreachable.Warning("", null, "", "");

        Assert.Equal(AnswerKind.Unknown, GetAnswer(Healthy()));
        Assert.Equal(AnswerKind.No, GetAnswer(Healthy().WithReport("b", report => report with { Findings = [fault] })));

        static AnswerKind GetAnswer(ClusterSurvey survey) =>
            ClusterExplainer
                .ExplainWithoutDcs("demo", "", survey.Reports)
                .Health.Answers[(int)Question.Failover]
                .Answer;
    }

    [Fact]
    public void NamesRunningPrimary_WhenDcsIsUnavailable() =>
        Assert.Equal(
            "The DCS is unavailable, so the leader is unknown. a runs as primary.",
            ClusterExplainer.ExplainWithoutDcs("demo", "", Healthy().Reports).Summary
        );

    [Fact]
    public void DoesNotClaimZeroLoss_WhenLeaderDoesNotRespond()
    {
        var survey = Healthy().Down("a").Behind("c", 200);
        var explanation = ClusterExplainer.Explain(survey);
        Assert.Equal("a holds the leader lock, but does not respond.", explanation.Summary);
        Assert.Matches(
            "^When the lease of a expires, unless .* primary, b would be promoted. An unknown amount",
            explanation.Forecast
        );
        Assert.Null(explanation.BytesAtRisk);
        Assert.Matches("At least 100 bytes", ClusterExplainer.Explain(survey.Behind("b", 100)).Forecast);
    }

    [Fact]
    public void ReportsHungWalReceiver_WhenLagIsSmall()
    {
        var survey = Healthy().Behind("b", 100).WithAnswer("b", answer => answer with { IsWalReceiverHung = true });
        Assert.Equal(
            ["not_streaming [b]: the WAL receiver hangs (100 bytes behind)"],
            ClusterExplainer.Explain(survey).Health.Problems.Select(problem => problem.Summary)
        );
    }

    [Fact]
    public void ReportsMembersThatAreDownOrAbsent()
    {
        var given = Given
            .Primary()
            .WithCluster(cluster =>
                cluster with
                {
                    Status = cluster.Status with { RetainSlots = ["a", "b", "c", "d"] },
                }
            );
        var survey = Healthy(given).Down("b");
        Assert.Equal(
            [
                "member_unreachable [b]: the agent does not listen on its REST port (Connection refused)",
                "member_missing [d]: the agent is stopped, hangs, or cannot reach the DCS (its member key is gone)",
            ],
            ClusterExplainer.Explain(survey).Health.Problems.Select(problem => problem.Summary)
        );
    }

    private static Given WithMode(Given given, SyncMode mode) =>
        mode switch
        {
            SyncMode.Off => given,
            SyncMode.On => given.WithSyncStandbys(0, "c"),
            _ => given.WithSyncStandbys(1, "b", "c"),
        };

    private static IEnumerable<Standby> ListVariants(string name) =>
        from lag in (int[])[0, 100, 2 * Mebibyte]
        from priority in Enumerable.Range(1, 2)
        from condition in (string[])["replaying", "paused", "down"]
        select new Standby(
            name,
            lag,
            Tags.None with
            {
                FailoverPriority = priority,
            },
            condition == "paused",
            condition == "down"
        );

    private static ClusterSurvey AddStandby(ClusterSurvey survey, Standby standby) =>
        standby.IsDown
            ? survey.Down(standby.Name)
            : survey
                .Behind(standby.Name, standby.Lag)
                .WithTags(standby.Name, standby.Tags)
                .WithAnswer(standby.Name, answer => answer with { ReplayPaused = standby.IsPaused });

    private static bool AcquiresLock(SyncMode mode, Standby self, Standby[] standbys)
    {
        var other = standbys.Single(standby => standby != self);
        var given = WithMode(Given.Replica(self.Name), mode)
            .Running(inRecovery: true, self.Position)
            .ReplayPaused(self.IsPaused)
            .WithTags(_ => self.Tags)
            .WithLeaderLost(LockEndCause.Expired)
            .WithoutOldPrimary()
            .WithUnreachablePeer("a");
        given = other.IsDown
            ? given.WithUnreachablePeer(other.Name)
            : given.WithPeer(other.Name, other.Position, tags: _ => other.Tags, paused: other.IsPaused);
        return Decider.Decide(given).Decision is Decision.AcquireLock;
    }

    private sealed record Standby(string Name, int Lag, Tags Tags, bool IsPaused, bool IsDown)
    {
        public ulong Position => Given.DefaultLsn.Value - (ulong)Lag;
    }
}

using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;
using static HaAgent.Shared.Nodes.SurveyBuilder;

namespace HaAgent.Diagnostics.Tests.Explanations;

public class ClusterSourcesTests
{
    private static readonly NotObserved NotConfigured = NotObserved.NotConfigured("it is not set", "Set it.");

    private static readonly MemberReadings AllSeen = new()
    {
        WriteProbe = new Observation("the probe passed", AgeSeconds: 2, MaxAgeSeconds: 15),
        ClientConnection = new Observation("a connection succeeded", AgeSeconds: 5, MaxAgeSeconds: 30),
        ClientLogin = new Observation("a login succeeded", AgeSeconds: 40, MaxAgeSeconds: 80),
        RestoreTest = new Observation("it was restored", AgeSeconds: 7200, MaxAgeSeconds: 86400),
        DcsVoters = [],
    };

    public static MatrixTheoryData<string, string> SourceFaults =>
        new(["probe", "connection", "login", "restore"], ["fails", "hangs", "is stale"]);

    [Fact]
    public void EachYesStatesItsAge() =>
        Assert.Equal(
            [
                "Yes: the probe passed, and a login succeeded (40 s ago)",
                "Yes: b or c would take over and could lose acknowledged commits, being asynchronous and 0 bytes behind (1 s ago)",
                "Yes: it was restored (2 h ago)",
            ],
            ClusterFindings.Assess(Create(AllSeen)).Answers.Select(answer => $"{answer.Answer}: {answer.Reason}")
        );

    [Fact]
    public void StatesTheAsynchronousLoss_WhenTheFailoverAnswerIsUnknown()
    {
        var answer = ClusterFindings.Assess(Create(AllSeen with { DcsVoters = null })).Answers[1];

        Assert.Equal(AnswerKind.Unknown, answer.Answer);
        Assert.EndsWith("a failover can lose acknowledged commits", answer.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(SourceFaults))]
    public void AnswerIsUnknown_WhenItsSource(string source, string fault)
    {
        SourceReading? reading = fault switch
        {
            "fails" => NotObserved.Failed("it failed", "Look."),
            "is stale" => new Observation("it worked", AgeSeconds: 11, MaxAgeSeconds: 10),
            _ => null,
        };
        var (readings, question) = source switch
        {
            "probe" => (AllSeen with { WriteProbe = reading }, Question.Writes),
            "connection" => (AllSeen with { ClientConnection = reading }, Question.Writes),
            "login" => (AllSeen with { ClientLogin = reading }, Question.Writes),
            _ => (AllSeen with { RestoreTest = reading }, Question.Restore),
        };

        AssertUnknown(Create(readings), question, Severity.Unknown);
    }

    [Fact]
    public void ConnectionSuffices_WithoutCredentials()
    {
        var answer = Ask(Create(AllSeen with { ClientLogin = NotConfigured }), Question.Writes);

        Assert.Equal(AnswerKind.Yes, answer.Answer);
        Assert.Equal("the probe passed, and a connection succeeded; no login was tried (5 s ago)", answer.Reason);
    }

    [Fact]
    public void UnknownAddressIsNoAlarm_UnlessTheProbeFails()
    {
        var readings = AllSeen with { ClientConnection = NotConfigured, ClientLogin = NotConfigured };

        AssertUnknown(Create(readings), Question.Writes, Severity.Ok);
        AssertUnknown(Create(readings with { WriteProbe = null }), Question.Writes, Severity.Unknown);
    }

    [Fact]
    public void PausedClusterTakesWrites_ButDoesNotFailOver()
    {
        var survey = Create(AllSeen);
        survey = survey with { Settings = survey.Settings with { Pause = true } };

        Assert.Equal(AnswerKind.Yes, Ask(survey, Question.Writes).Answer);
        Assert.Equal(AnswerKind.No, Ask(survey, Question.Failover).Answer);
    }

    [Fact]
    public void OldResponsesGiveNoYes()
    {
        var survey = Create(AllSeen);
        survey = survey with { Reports = [.. survey.Reports.Select(report => report.AgedBy(TimeSpan.FromMinutes(2)))] };

        AssertUnknown(survey, Question.Writes, Severity.Unknown);
        AssertUnknown(survey, Question.Failover, Severity.Unknown);
    }

    [Fact]
    public void FailoverIsUnknown_WhenTheCheckOfTheDcsHangs() =>
        AssertUnknown(Create(AllSeen with { DcsVoters = null }), Question.Failover, Severity.Unknown);

    [Fact]
    public void StandbysWithNoFailoverGiveNoYes_WhetherOrNotTheAgentsRespond()
    {
        var tags = Tags.None with { NoFailover = true };
        var survey = Create(AllSeen).WithTags("b", tags).WithTags("c", tags);

        Assert.Equal(AnswerKind.No, Ask(survey, Question.Failover).Answer);
        Assert.All([Question.Writes, Question.Failover, Question.Restore], question =>
            AssertUnknown(survey.Down("a").Down("b").Down("c"), question, Severity.Unknown)
        );
    }

    [Theory]
    [InlineData("db1", "DB1")]
    [InlineData("10.0.0.1", "10.0.0.1")]
    [InlineData("127.0.0.1", "127.0.0.2")]
    [InlineData("localhost", "[::1]")]
    public void StandbyAtTheLeadersAddressDoesNotCount(string leader, string standby)
    {
        var survey = Create(AllSeen).OnHost("a", leader).OnHost("b", standby);

        Assert.StartsWith("c would take over", Ask(survey, Question.Failover).Reason, StringComparison.Ordinal);
        AssertUnknown(survey.OnHost("c", standby), Question.Failover, Severity.Ok);
    }

    [Fact]
    public void StandbyOnTheLeadersNodeOrInterfaceDoesNotCount()
    {
        var survey = Create(AllSeen with { Neighbors = ["c"] })
            .WithMember("a", member => member with { KubernetesNode = "node-1" })
            .WithMember("b", member => member with { KubernetesNode = "node-1" });

        AssertUnknown(survey, Question.Failover, Severity.Ok);
    }

    [Fact]
    public void AsynchronousStandbyCannotReplaceTheSynchronousOne_ThatIsLostWithTheLeader()
    {
        var survey = Create(AllSeen, Given.Primary().WithSyncStandbys(0, "b"));

        Assert.Equal(AnswerKind.Yes, Ask(survey, Question.Failover).Answer);
        AssertUnknown(survey.OnHost("b", "host-a"), Question.Failover, Severity.Unknown);
    }

    private static ClusterSurvey Create(MemberReadings readings, Given? given = null) =>
        Healthy(given).OnSeparateHosts().WithReport("a", report => report with { Readings = readings });

    private static QuestionAnswer Ask(ClusterSurvey survey, Question question) =>
        ClusterFindings.Assess(survey).Answers[(int)question];

    private static void AssertUnknown(ClusterSurvey survey, Question question, Severity severity)
    {
        var answer = Ask(survey, question);
        Assert.Equal((AnswerKind.Unknown, severity), (answer.Answer, answer.Severity));
        Assert.NotEmpty(answer.Advice!);
    }
}

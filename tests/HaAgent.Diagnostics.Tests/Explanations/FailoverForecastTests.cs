using HaAgent.Core.State.Requests;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Findings;
using HaAgent.Shared.Nodes;
using static HaAgent.Shared.Nodes.SurveyBuilder;

namespace HaAgent.Diagnostics.Tests.Explanations;

public class FailoverForecastTests
{
    [Theory]
    [InlineData("a+ b+ c+", "Kept")]
    [InlineData("a+ b+ c-", "Lost")]
    [InlineData("a- b+ c+", "Kept")]
    [InlineData("x+ y+ z-", "Kept")]
    [InlineData("a+ b+ c- x+ y+", "Kept")]
    [InlineData("a+ a+ b+", "Lost")]
    [InlineData("a+", "Lost")]
    [InlineData("a+ b+ c?", "Unknown")]
    [InlineData("?+ ?+ ?+", "Kept")]
    [InlineData("?+ ?+ ?-", "Unknown")]
    public void AllToolsAgreeOnTheQuorum(string voters, string expected)
    {
        var survey = Healthy().OnSeparateHosts().WithVoters("b", voters);

        var why = ClusterExplainer.Explain(survey);
        var doctor = ClusterFindings
            .Find(survey)
            .SingleOrDefault(finding => finding.Kind == FindingCatalog.NoFailoverCandidate);
        var dryRun = DryRun.Create(survey, new OperatorRequest.Switchover(new("a"), new("b"))).Run();

        Assert.Equal(expected == "Lost", why.Successors.IsEmpty);
        Assert.Equal(expected == "Lost", doctor?.Severity == Severity.Warning);
        Assert.Equal(expected == "Lost", why.Health.Answers[(int)Question.Failover].Answer == AnswerKind.No);
        Assert.Equal(expected == "Lost", dryRun.Summary.Contains("quorum", StringComparison.Ordinal));
        Assert.Equal(expected != "Kept", why.Forecast.Contains("quorum", StringComparison.Ordinal));
        Assert.Equal(expected != "Kept", why.Health.Answers[1].Reason.Contains("quorum", StringComparison.Ordinal));
        Assert.Equal(expected == "Kept", why.Health.Answers[1].Answer == AnswerKind.Yes);
        Assert.True(dryRun.WouldSucceed);
    }

    [Fact]
    public void SingleDcsServerOnTheLeadersHost_IsNoFault()
    {
        var small = FindingCatalog.DcsNoRedundancy.Warning("etcd has one server", "Add two.", "etcdctl");
        var survey = Healthy().WithVoters("a", "a+").WithReport("b", report => report with { Findings = [small] });

        Assert.Empty(ClusterExplainer.Explain(survey).Successors);
        Assert.DoesNotContain(ClusterFindings.Find(survey), finding => finding.IsFault);
    }

    [Fact]
    public void QuorumIsUnknown_WithoutConsistentReports()
    {
        var reported = Healthy().WithVoters("a", "a+ b+ c+");

        Assert.All([Healthy(), reported.Down("c"), reported.WithVoters("b", "a+ b+ c-")], survey =>
            Assert.Equal(QuorumOutcome.Unknown, FailoverForecast.Predict(survey).Quorum)
        );
    }

    [Fact]
    public void QuorumIsUnknown_WhenHostOfAbsentMemberIsDown()
    {
        var down = FindingCatalog.HostDown.Warning("the host is down", "Start it.", "ping") with { Member = "x" };
        var survey = Healthy().WithVoters("a", "a+ b+ x+").WithReport("b", report => report with { Findings = [down] });

        Assert.Equal(QuorumOutcome.Unknown, FailoverForecast.Predict(survey).Quorum);
    }

    [Fact]
    public void PredictsElection_IfDcsHasOutlivedTheLeader() =>
        Assert.NotEmpty(FailoverForecast.Predict(Healthy().WithVoters("b", "a+ b+ c-").Down("a")).Successors);
}

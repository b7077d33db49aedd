using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;
using static HaAgent.Shared.Nodes.SurveyBuilder;

namespace HaAgent.Diagnostics.Tests.Explanations;

public class EarlyTakeoverForecastTests
{
    private static readonly ClusterSurvey Ready = Healthy(
            Given.Primary().WithSyncStandbys(0, "b").WithSettings(s => s with { EarlyTakeover = EarlyTakeoverMode.On })
        )
        .WithMember("a", MakeReady)
        .WithMember("b", MakeReady);

    [Fact]
    public void PredictsTakeover_IfLeaderAndStandbyAreReady() => AssertForecast("replaced by an early takeover", Ready);

    [Fact]
    public void NamesPause_BeforeTheMembersHavePublishedIt() =>
        AssertForecast("because the cluster is paused", Ready with { Settings = Ready.Settings with { Pause = true } });

    [Fact]
    public void IgnoresStandbyThatDoesNotRespond() =>
        AssertForecast("because no synchronous standby is ready", Ready.Down("b"));

    [Fact]
    public void PredictsNoTakeover_IfDcsWouldLoseItsQuorum() =>
        AssertForecast("because no member would be promoted", Ready.WithVoters("a", "a+ b+ c-"));

    [Theory]
    [InlineData(null, false)]
    [InlineData("b is bound by failsafe mode", true)]
    public void Warns_OnlyIfStandbyHasPublishedAnObstacle(string? status, bool isWarning)
    {
        var survey = Ready.WithMember("b", member => member with { EarlyTakeover = status });

        var findings = EarlyTakeoverForecast.Find(survey);

        Assert.Equal(isWarning, findings.Any(finding => finding.Severity == Severity.Warning));
    }

    private static Member MakeReady(Member member) =>
        member with
        {
            RunsHaAgent = true,
            EarlyTakeover = Member.EarlyTakeoverReady,
        };

    private static void AssertForecast(string expected, ClusterSurvey survey) =>
        Assert.Contains(expected, ClusterExplainer.Explain(survey).EarlyTakeover, StringComparison.Ordinal);
}

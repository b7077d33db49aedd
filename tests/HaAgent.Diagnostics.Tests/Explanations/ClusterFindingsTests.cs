using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;
using static HaAgent.Shared.Nodes.SurveyBuilder;

namespace HaAgent.Diagnostics.Tests.Explanations;

public class ClusterFindingsTests
{
    [Fact]
    public void ReportsThatThereIsNoLeader() => Assert.Contains("no_primary", ListIds(Healthy().WithoutLeader()));

    [Fact]
    public void ReportsPausedReplay() =>
        Assert.Contains(
            "replay_paused",
            ListIds(Healthy().WithAnswer("b", answer => answer with { ReplayPaused = true }))
        );

    [Fact]
    public void ReportsUnreadableRecord()
    {
        var given = Given
            .Primary()
            .WithCluster(cluster => cluster with { Unreadable = [new("history", "no JSON", 1)] });

        Assert.Equal(["dcs_record_unreadable"], ListIds(Healthy(given)));
    }

    [Fact]
    public void ReportsRecreatedSlot()
    {
        var slots = new RecreatedSlots([new("cdc", new("a"), "noon")], new(1));

        Assert.Equal(
            ["slot_recreated"],
            ListIds(Healthy(Given.Primary().WithCluster(cluster => cluster with { RecreatedSlots = slots })))
        );
    }

    [Fact]
    public void ReportsEarlyTakeover_WhenItIsOnButNotReady()
    {
        var given = Given.Primary().WithSettings(settings => settings with { EarlyTakeover = EarlyTakeoverMode.On });

        Assert.Equal(["early_takeover"], ListIds(Healthy(given)));
    }

    [Theory]
    [InlineData("Connection refused (10.0.0.2:8008)", "does not listen", "systemctl start haagent")]
    [InlineData("no response in time", "does not respond in time", "systemctl status haagent")]
    [InlineData("the certificate is not trusted", "cannot be used", null)]
    public void AdvisesStartingOnlyAStoppedAgent(string error, string cause, string? command)
    {
        var survey = Healthy().WithReport("b", report => MemberReport.Unreachable(report.Name, error));

        var finding = Assert.Single(ClusterFindings.Find(survey), found => found.Id == "member_unreachable");

        Assert.Contains(cause, finding.Cause, StringComparison.Ordinal);
        Assert.Equal(command, finding.Command);
    }

    [Fact]
    public void PrefersTheCauseThatTheMemberReports()
    {
        var own = FindingCatalog.NotStreaming.Warning("no WAL has arrived", "Check it.", command: null).About("b");
        var survey = Healthy()
            .WithAnswer("b", answer => answer with { IsStreaming = false })
            .WithReport("b", report => report with { Findings = [own] });

        Assert.Equal([own], ClusterFindings.Find(survey).Where(finding => finding.Kind == own.Kind));
    }

    [Fact]
    public void KnowsNoPrimary_WhenTwoHostsAndTheDcsAreLost()
    {
        var explanation = ClusterExplainer.ExplainWithoutDcs(
            "demo",
            "No quorum.",
            Healthy().Down("a").Down("b").Reports
        );

        Assert.Contains(explanation.Health.Findings, finding => finding.Id == "no_primary");
        Assert.EndsWith("No member that responds runs as primary.", explanation.Summary, StringComparison.Ordinal);
    }

    [Fact]
    public void ReportsRememberedPause_WithoutDcs()
    {
        var paused = JsonInput.Parse("""{"pause": true}""");
        var reports = Healthy().WithReport("b", report => report with { Document = paused }).Reports;

        var explanation = ClusterExplainer.ExplainWithoutDcs("demo", "No quorum.", reports);

        Assert.Contains(explanation.Health.Findings, finding => finding.Id == "paused");
        Assert.EndsWith("paused when the DCS was last read.", explanation.Summary, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Db-4.example", "Db-4.example")]
    [InlineData("other", "db_4_example")]
    public void CallsMissingMemberByItsName_IfAnotherRemembersIt(string remembered, string expected)
    {
        var leader = Given
            .Primary()
            .WithCluster(c => c with { Status = c.Status with { RetainSlots = ["db_4_example"] } });
        var survey = Healthy(leader)
            .WithKnowledgeOf(leader)
            .WithReport("a", report =>
                report with
                {
                    Knowledge = report.Knowledge! with { AbsentMembers = [remembered] },
                }
            );

        Assert.Equal(expected, ClusterFindings.Find(survey).Single(finding => finding.Id == "member_missing").Member);
    }

    [Theory]
    [InlineData("nœud", 1, true)]
    [InlineData("a\tb", 1, true)]
    [InlineData("x", 64, true)]
    [InlineData("x", 63, false)]
    [InlineData("Db-4.example, \"b\"", 1, false)]
    public void ReportsNameThatPostgresAlters(string text, int repetitions, bool isReported)
    {
        var name = string.Concat(Enumerable.Repeat(text, repetitions));
        var synchronous = Healthy(Given.Primary().WithSyncStandbys(0, "b"));

        Assert.Equal(isReported, IsReported(synchronous));
        Assert.False(IsReported(Healthy()));

        bool IsReported(ClusterSurvey survey) =>
            ClusterFindings
                .Find(survey.WithMember("c", member => member with { Name = new(name) }))
                .Any(finding => finding.Key == ("no_sync_standby", name));
    }

    private static IEnumerable<string> ListIds(ClusterSurvey survey) =>
        ClusterFindings.Find(survey).Select(finding => finding.Id);
}

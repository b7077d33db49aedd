using HaAgent.Ctl.Operations;
using HaAgent.Dcs.Contracts;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Tests.Commands;

public class DrainQuorumTests
{
    private static readonly DcsVoter[] OnEachHost =
    [
        new("e1", true, ["a"]),
        new("e2", true, ["b"]),
        new("e3", true, ["c"]),
    ];

    [Fact]
    public void ReportsNothing_WhenAllServersAreHealthy() =>
        Assert.Equal(new(QuorumOutcome.Kept, null), Judge(OnEachHost));

    [Fact]
    public void FindsLoss_WhenAnotherServerFailedAfterTheMembersCheckedIt() =>
        Assert.Equal(
            new(QuorumOutcome.Lost, "the DCS would lose its quorum with the host of b (down: e3)"),
            Judge(OnEachHost, new DcsServerState("e3", false))
        );

    [Fact]
    public void KeepsQuorum_WhenTheFailedServerIsOnTheDrainedHost() =>
        Assert.Equal(QuorumOutcome.Kept, Judge(OnEachHost, new DcsServerState("e2", false)).Outcome);

    [Fact]
    public void FindsLoss_WhenTheOnlyServerIsOnTheHost() =>
        Assert.Equal(QuorumOutcome.Lost, Judge([OnEachHost[1]]).Outcome);

    [Fact]
    public void ReportsNotChecked_WhenHostsCannotBeMatched()
    {
        DcsVoter[] unplaced = [.. OnEachHost.Select(voter => voter with { Members = null })];
        Assert.StartsWith(
            "not checked",
            Judge(unplaced, new DcsServerState("e3", false)).Problem,
            StringComparison.Ordinal
        );
        Assert.Equal(QuorumOutcome.Unknown, Judge([]).Outcome);
    }

    private static DrainQuorum Judge(DcsVoter[] voters, params DcsServerState[] fresh)
    {
        var report = MemberReport.Parse(new("b"), """{"state":"running"}""") with
        {
            Readings = new() { DcsVoters = voters },
        };
        return DrainQuorum.Judge(new("demo", ClusterState.Empty, HaSettings.Default, [report]), fresh, new("b"));
    }
}

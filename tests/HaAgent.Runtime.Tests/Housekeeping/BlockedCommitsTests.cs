using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Housekeeping;

/// <summary>The primary's <c>synchronous_standby_names</c> names a standby that is not connected.</summary>
public class BlockedCommitsTests
{
    [Fact]
    public void ReportsTheOperatorsOwnStandby() => Assert.True(IsReported(WaitingPrimary()));

    [Fact]
    public void ReportsNothing_WhileTheAgentCanReplaceTheStandby() =>
        Assert.False(IsReported(WaitingPrimary().WithSyncStandbys(0, "b")));

    [Fact]
    public void ReportsAMember_DuringPause() =>
        Assert.True(IsReported(WaitingPrimary().WithSyncStandbys(0, "b").Paused()));

    [Fact]
    public void ReportsAMember_DuringDcsOutage() =>
        Assert.True(IsReported(WaitingPrimary().WithSyncStandbys(0, "b").WithDcsUnavailable()));

    [Fact]
    public void LeavesTheReportToTheCheckOfWaitingCommits()
    {
        var waiting = FindingCatalog.CommitsWaiting.Warning("commits wait", "Remove the setting.", command: null);

        Assert.False(IsReported(WaitingPrimary().With(view => view with { CheckFindings = [waiting] })));
    }

    private static Given WaitingPrimary() =>
        Given
            .Primary("a")
            .With(view =>
                view with
                {
                    Postgres = view.Postgres with
                    {
                        Sql = (SqlReading.Answered)view.Postgres.Sql with
                        {
                            SynchronousStandbyNames = "b",
                            WalSenders = [],
                        },
                    },
                }
            );

    private static bool IsReported(Given given) =>
        NodeProblem.Find(given).Any(finding => finding.Kind == FindingCatalog.CommitsBlocked);
}

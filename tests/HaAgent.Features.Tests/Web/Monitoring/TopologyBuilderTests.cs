using HaAgent.Diagnostics.Explanations;
using HaAgent.Features.Web.Monitoring;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Shared.Agents;

namespace HaAgent.Features.Tests.Web.Monitoring;

[Quick]
public class TopologyBuilderTests
{
    private const string Primary = """
        {"state": "running", "xlog": {"location": 5000}, "replication": [{"application_name": "n2"}]}
        """;

    private const string CascadingStandby = """
        {"state": "running", "replication_state": "streaming", "replication": [{"application_name": "n3"}],
         "xlog": {"received_location": 5100, "replayed_location": 5100}}
        """;

    private const string LaggingStandby = """
        {"state": "running", "replication_state": "streaming", "xlog": {"replayed_location": 4000}}
        """;

    [Fact]
    public void ShowsSynchronousStandbyAndCascade() =>
        Assert.Equal(
            [
                "n1 leader running from= lag=",
                "n2 sync_standby streaming from=n1 lag=0",
                "n3 replica streaming from=n2 lag=1000",
            ],
            Describe(Primary, CascadingStandby, LaggingStandby)
        );

    [Fact]
    public void LeavesLagUnknown_WhenLeaderDoesNotRespond() =>
        Assert.Equal(
            ["n1 leader  from= lag=", "n2 sync_standby streaming from=n1 lag=", "n3 replica  from=n2 lag="],
            Describe("<html>", CascadingStandby, "")
        );

    [Fact]
    public void IgnoresFieldsOfOtherTypes() =>
        Assert.Equal(
            "n2 sync_standby stopped from=n1 lag=",
            Describe(Primary, """{"state": "stopped", "xlog": [1], "timeline": {}, "replication": [7, {}]}""")[1]
        );

    /// <param name="documents">The responses of the members n1, n2 and so on.</param>
    private static string[] Describe(params string[] documents)
    {
        var reports = documents
            .Select((document, index) => MemberReport.Parse(new($"n{index + 1}"), document))
            .ToList();
        var cluster = NodeStatusBuilder.Cluster(NodeStatusBuilder.Self) with
        {
            Config = new("""{"synchronous_mode": true}""", new(1)),
            Sync = new(NodeStatusBuilder.Self, Quorum: 0, ["n2"], new(2)),
            Members = [.. reports.Select(report => new Member { Name = report.Name })],
        };
        return
        [
            .. from member in new TopologyBuilder(new("demo", cluster, HaSettings.Default, [.. reports])).Build(
                cluster.Members
            )
            select $"{member.Name} {member.Role} {member.State} from={member.Upstream} lag={member.ReplayLagBytes}",
        ];
    }
}

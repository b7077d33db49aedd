using HaAgent.Core.Node;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Requests;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Requests;

public class RequestResultsTests
{
    [Theory]
    [InlineData(RestartOutcome.Done, RequestOutcome.Done, "restarted successfully")]
    [InlineData(RestartOutcome.StillStarting, RequestOutcome.Failed, "postgres is still starting")]
    [InlineData(RestartOutcome.Failed, RequestOutcome.Failed, "restart failed")]
    public void DescribesRestartOutcome(RestartOutcome outcome, RequestOutcome expected, string text) =>
        Assert.Equal((expected, text), RequestResults.ForRestart(outcome));

    [Theory]
    [InlineData(true, "b", "b", RequestOutcome.Done, "Successfully switched over to \"b\"")]
    [InlineData(true, "", "b", RequestOutcome.Done, "Successfully switched over to \"b\"")]
    [InlineData(true, "c", "b", RequestOutcome.Done, "Switched over to \"b\" instead of \"c\"")]
    [InlineData(false, "b", "b", RequestOutcome.Done, "Successfully failed over to \"b\"")]
    [InlineData(false, "c", "b", RequestOutcome.Done, "Failed over to \"b\" instead of \"c\"")]
    [InlineData(true, "b", "a", RequestOutcome.Failed, "Switchover failed")]
    [InlineData(false, "b", "a", RequestOutcome.Failed, "Failover failed")]
    public void DescribesLeaderChange(
        bool isSwitchover,
        string candidate,
        string leader,
        RequestOutcome expected,
        string text
    ) =>
        Assert.Equal(
            (expected, text),
            RequestResults.ForLeaderChange(
                CreateCluster(leader, PostgresRole.Primary),
                CreateRequest(isSwitchover, candidate),
                new("a")
            )
        );

    [Fact]
    public void ReturnsNull_WhileLeaderChangeIsInProgress()
    {
        Assert.Null(
            RequestResults.ForLeaderChange(
                ((NodeView)Given.Replica().WithFailoverRequest("a", "b")).Cluster!,
                CreateRequest(true, "b"),
                new("a")
            )
        );
        Assert.Null(
            RequestResults.ForLeaderChange(
                ((NodeView)Given.Replica().WithoutLeader()).Cluster!,
                CreateRequest(true, "b"),
                new("a")
            )
        );
    }

    [Theory]
    [InlineData(PostgresRole.Replica)]
    [InlineData(PostgresRole.Promoted)]
    public void ReturnsNull_UntilNewLeaderAcceptsWrites(PostgresRole role) =>
        Assert.Null(RequestResults.ForLeaderChange(CreateCluster("b", role), CreateRequest(true, "b"), new("a")));

    private static ClusterState CreateCluster(string leader, PostgresRole role) =>
        ((NodeView)Given.Replica().WithLeader(leader)).Cluster! with
        {
            Members =
            [
                new Member
                {
                    Name = new(leader),
                    State = PostgresState.Running,
                    Role = role,
                },
            ],
        };

    private static OperatorRequest CreateRequest(bool isSwitchover, string candidate) =>
        isSwitchover
            ? new OperatorRequest.Switchover(new NodeName("a"), new NodeName(candidate))
            : new OperatorRequest.Failover(new NodeName(candidate));
}

using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Requests;

namespace HaAgent.Core.Tests.Requests;

public class RequestResultsTests
{
    [Theory]
    [InlineData(RestartOutcome.Done, 200, "restarted successfully")]
    [InlineData(RestartOutcome.StillStarting, 503, "postgres is still starting")]
    [InlineData(RestartOutcome.Failed, 503, "restart failed")]
    public void DescribesRestartOutcome(RestartOutcome outcome, int code, string text) =>
        Assert.Equal((code, text), RequestResults.ForRestart(outcome));

    [Theory]
    [InlineData(true, "b", "b", 200, "Successfully switched over to \"b\"")]
    [InlineData(true, "", "b", 200, "Successfully switched over to \"b\"")]
    [InlineData(true, "c", "b", 200, "Switched over to \"b\" instead of \"c\"")]
    [InlineData(false, "b", "b", 200, "Successfully failed over to \"b\"")]
    [InlineData(false, "c", "b", 200, "Failed over to \"b\" instead of \"c\"")]
    [InlineData(true, "b", "a", 503, "Switchover failed")]
    [InlineData(false, "b", "a", 503, "Failover failed")]
    public void DescribesLeaderChange(bool isSwitchover, string candidate, string leader, int code, string text) =>
        Assert.Equal(
            (code, text),
            RequestResults.ForLeaderChange(
                ((NodeView)Given.Replica().WithLeader(leader)).Cluster!,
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

    private static OperatorRequest CreateRequest(bool isSwitchover, string candidate) =>
        isSwitchover
            ? new OperatorRequest.Switchover(new NodeName("a"), new NodeName(candidate))
            : new OperatorRequest.Failover(new NodeName(candidate));
}

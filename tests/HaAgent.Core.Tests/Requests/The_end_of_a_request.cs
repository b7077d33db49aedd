using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;

namespace HaAgent.Core.Tests.Requests;

public class The_end_of_a_request
{
    [Theory]
    [InlineData(RestartOutcome.Done, 200, "restarted successfully")]
    [InlineData(RestartOutcome.StillStarting, 503, "postgres is still starting")]
    [InlineData(RestartOutcome.Failed, 503, "restart failed")]
    public void Is_told_of_a_restart(RestartOutcome outcome, int code, string text) =>
        Assert.Equal((code, text), Endings.OfRestart(outcome));

    [Theory]
    [InlineData(true, "b", "b", 200, "Successfully switched over to \"b\"")]
    [InlineData(true, "", "b", 200, "Successfully switched over to \"b\"")]
    [InlineData(true, "c", "b", 200, "Switched over to \"b\" instead of \"c\"")]
    [InlineData(false, "b", "b", 200, "Successfully failed over to \"b\"")]
    [InlineData(false, "c", "b", 200, "Failed over to \"b\" instead of \"c\"")]
    [InlineData(true, "b", "a", 503, "Switchover failed")]
    [InlineData(false, "b", "a", 503, "Failover failed")]
    public void Is_told_of_a_hand_over(bool isSwitchover, string candidate, string leader, int code, string text) =>
        Assert.Equal(
            (code, text),
            Endings.OfHandOver(
                ((NodeView)Given.Replica().LeadBy(leader)).Cluster!,
                Asked(isSwitchover, candidate),
                new("a")
            )
        );

    [Fact]
    public void Is_not_there_while_the_request_waits_or_nobody_leads()
    {
        Assert.Null(
            Endings.OfHandOver(((NodeView)Given.Replica().Requested("a", "b")).Cluster!, Asked(true, "b"), new("a"))
        );
        Assert.Null(Endings.OfHandOver(((NodeView)Given.Replica().NobodyLeads()).Cluster!, Asked(true, "b"), new("a")));
    }

    private static OperatorRequest Asked(bool isSwitchover, string candidate) =>
        isSwitchover
            ? new OperatorRequest.Switchover(new NodeName("a"), new NodeName(candidate))
            : new OperatorRequest.Failover(new NodeName(candidate));
}

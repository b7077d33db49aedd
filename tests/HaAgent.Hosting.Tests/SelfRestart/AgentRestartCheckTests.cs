using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Runtime.Status;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Hosting.Tests.SelfRestart;

public class AgentRestartCheckTests
{
    private static readonly NodeStatus Primary = NodeStatusBuilder.Primary(new FakeTimeProvider());

    [Fact]
    public void AllowsRestart_OfIdleLeaderAndReplica()
    {
        Assert.Null(AgentRestartCheck.FindObstacle(Primary));
        Assert.Null(AgentRestartCheck.FindObstacle(NodeStatusBuilder.Replica(new FakeTimeProvider())));
    }

    [Fact]
    public void Waits_DuringDcsOutage() =>
        Assert.Equal("the DCS is unavailable", AgentRestartCheck.FindObstacle(Primary with { Cluster = null }));

    [Fact]
    public void Waits_WhileWorkIsInProgress()
    {
        var fence = new Decision.Fence(Primary.PublishedAt, ReasonId.LeaderKeyMissing);

        Assert.NotNull(AgentRestartCheck.FindObstacle(Primary with { Job = "rewinding" }));
        Assert.NotNull(AgentRestartCheck.FindObstacle(Primary with { HasProcedure = true }));
        Assert.NotNull(AgentRestartCheck.FindObstacle(Primary with { Decision = fence }));
    }

    [Theory]
    [InlineData(0.49, "less than half of the lease remains")]
    [InlineData(0.51, null)]
    public void WaitsForRenewal_WhenLeaseIsOld(double remaining, string? expected)
    {
        var status = Primary with { LeaderUntil = Primary.PublishedAt + (Primary.Settings.Ttl * remaining) };

        Assert.Equal(expected, AgentRestartCheck.FindObstacle(status));
    }
}

using HaAgent.Core.Loop;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Requests;

public class PromotionCheckTests
{
    [Fact]
    public void IsAdmitted_OnIdleStandbyLeader() => Assert.IsType<Decision.Admit>(Decide(StandbyLeader()));

    [Fact]
    public void IsRefused_OnOtherMembers()
    {
        Assert.IsType<Decision.Refuse>(Decide(Given.Replica().OfStandbyCluster()));
        Assert.IsType<Decision.Refuse>(Decide(Given.Primary()));
    }

    [Fact]
    public void IsRefused_WhileAnotherJobRuns() =>
        Assert.IsType<Decision.Refuse>(Decide(StandbyLeader().Job(new JobSpec.StopForRestart(false))));

    private static Given StandbyLeader() => Given.Replica("a").WithLease(TimeSpan.Zero).OfStandbyCluster();

    private static Decision Decide(Given given) =>
        Decider.Decide(given.Asked(new OperatorRequest.CheckPromotion())).Decision;
}

using HaAgent.Core.Decisions;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Requests;

/// <summary>
/// Tests the admission of <c>POST /check-promotion</c>, which checks whether a standby leader has received every commit
/// of its source cluster.
/// </summary>
public class PromotionCheckTests
{
    [Fact]
    public void IsAdmitted_OnIdleStandbyLeader() => Assert.IsType<Decision.AdmitRequest>(Decide(StandbyLeader()));

    [Fact]
    public void IsRejected_OnOtherMembers()
    {
        Assert.IsType<Decision.RejectRequest>(Decide(Given.Replica().InStandbyCluster()));
        Assert.IsType<Decision.RejectRequest>(Decide(Given.Primary()));
    }

    [Fact]
    public void IsRejected_WhileAnotherJobRuns() =>
        Assert.IsType<Decision.RejectRequest>(Decide(StandbyLeader().WithJob(new JobSpec.StopForRestart(false))));

    private static Given StandbyLeader() => Given.Replica("a").WithLease(TimeSpan.Zero).InStandbyCluster();

    private static Decision Decide(Given given) =>
        Decider.Decide(given.WithRestRequest(new OperatorRequest.CheckPromotion())).Decision;
}

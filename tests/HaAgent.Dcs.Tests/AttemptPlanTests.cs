using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Tests;

public sealed class AttemptPlanTests
{
    [Theory]
    [InlineData(10, 1, 3, 3.333)]
    [InlineData(10, 2, 4, 2.5)]
    [InlineData(10, 3, 3, 3.333)]
    [InlineData(10, 5, 5, 2)]
    [InlineData(3, 5, 3, 1)]
    [InlineData(2, 1, 2, 1)]
    [InlineData(0.5, 3, 1, 0.5)]
    public void DividesBudgetIntoAttemptsOfAtLeastOneSecond(
        double seconds,
        int endpoints,
        int attempts,
        double attemptSeconds
    )
    {
        var plan = AttemptPlan.For(TimeSpan.FromSeconds(seconds), endpoints);
        Assert.Equal(attempts, plan.Attempts);
        Assert.Equal(attemptSeconds, plan.Each.TotalSeconds, precision: 2);
    }
}

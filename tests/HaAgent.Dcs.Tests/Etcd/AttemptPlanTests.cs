using HaAgent.Dcs.Etcd.Client;

namespace HaAgent.Dcs.Tests.Etcd;

public sealed class AttemptPlanTests
{
    [Theory]
    [InlineData(10, 1, 3, 3.333)]
    [InlineData(10, 2, 4, 2.5)]
    [InlineData(10, 3, 3, 3.333)]
    [InlineData(10, 5, 5, 2)]
    [InlineData(3, 5, 3, 1)]
    [InlineData(2, 1, 2, 1)]
    [InlineData(1.999, 3, 2, 1)]
    [InlineData(0.5, 3, 1, 0.5)]
    public void DividesTimeoutIntoAttemptsOfAtLeastOneSecond(
        double seconds,
        int endpoints,
        int attempts,
        double attemptSeconds
    )
    {
        var plan = AttemptPlan.Create(TimeSpan.FromSeconds(seconds), endpoints);
        Assert.Equal(attempts, plan.Attempts);
        Assert.Equal(attemptSeconds, plan.AttemptTimeout.TotalSeconds, precision: 2);
    }
}

using HaAgent.Core.Reasons;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Tests.Scenarios;

public sealed class IdleClusterTests
{
    [Theory]
    [InlineData("off")]
    [InlineData("on")]
    [InlineData("quorum")]
    public void RenewsLeaseOncePerLoopWait(string synchronousMode)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        var cluster = new SimCluster(new(seed: 1), new() { SyncMode = synchronousMode });
        cluster.Start();
        while (cluster.World.Time.RunNext(until: TimeSpan.FromMinutes(2))) { }

        var renewals = 0;
        cluster.IterationCompleted += (_, status) =>
            renewals += status.Decision.Reason.Id == ReasonId.RenewalDue ? 1 : 0;
        while (cluster.World.Time.RunNext(until: TimeSpan.FromMinutes(3))) { }

        Assert.Equal(6, renewals);
    }
}

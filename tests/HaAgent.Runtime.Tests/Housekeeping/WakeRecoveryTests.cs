using HaAgent.Model.Cluster;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Housekeeping;

/// <summary>Tests when a replica reconnects without waiting for <c>wal_retrieve_retry_interval</c>.</summary>
public class WakeRecoveryTests
{
    private static readonly NodeIdentity Identity = new(new("b"), "demo", "postgres://b/postgres", "http://b");

    [Theory]
    [InlineData(100, 200, true)]
    [InlineData(100, 100, false)]
    [InlineData(null, 100, false)]
    [InlineData(100, null, false)]
    public void IsDue_WhenLeaderHasNewCheckpointer(int? before, int? after, bool isDue)
    {
        var replica = Given.Replica();
        foreach (var pid in new[] { before, after })
        {
            replica.WithCluster(cluster =>
                cluster with
                {
                    Members = [cluster.LeaderMember! with { CheckpointerPid = pid }],
                }
            );
            replica.With(view => view with { State = StateAfter.Readings(view) });
        }

        var tasks = HousekeepingPlanner.GetDueTasks(replica, Identity);

        Assert.Equal(isDue, tasks.Any(task => task is HousekeepingTask.WakeRecovery));
    }
}

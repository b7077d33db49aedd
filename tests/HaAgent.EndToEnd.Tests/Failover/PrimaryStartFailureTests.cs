using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Failover;

public class PrimaryStartFailureTests : ClusterTestBase
{
    [Fact]
    public async Task FailsOver_WhenRestartFailsAfterCrashOrAbortedSwitchover()
    {
        var first = await StartAsync(
            new ClusterOptions
            {
                LoopWaitSeconds = 1,
                DcsOverrides = new() { ["primary_stop_timeout"] = 2, ["synchronous_mode"] = "quorum" },
            }
        );
        await WaitForSyncStandbysAsync(2);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);

        first.PreventPostgresStart();
        first.KillPostgres();
        var second = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: first);
        first.AllowPostgresStart();
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await WaitForSyncStandbysAsync(2);
        await writer.WaitForCommitAsync(ShortTimeout);

        second.PreventPostgresStart();
        await using var suspendedSession = await second.ConnectAsync();

        // The suspended backend blocks the shutdown. The agent aborts the switchover and tries to restart the primary.
        LinuxProcesses.Suspend(suspendedSession.ProcessID);
        var switchover = second.Rest.PostAsync("/switchover", new() { ["leader"] = second.Name });
        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: second);
        await switchover;
        second.AllowPostgresStart();
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }
}

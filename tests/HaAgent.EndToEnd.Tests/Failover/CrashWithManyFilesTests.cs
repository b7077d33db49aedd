using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Failover;

/// <summary>Crashes a primary that has little WAL to replay, but many files to flush.</summary>
[Collection(nameof(NonParallel))]
public class CrashWithManyFilesTests : ClusterTestBase
{
    [Fact]
    public async Task HandsOverWithoutLosingRows()
    {
        var primary = await StartAsync(new ClusterOptions { Nodes = 2 });
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        await primary.QueryAsync(
            "COPY (SELECT WHERE false) TO PROGRAM 'mkdir base/90000 && cd base/90000 && seq 20000 60000 | xargs touch'",
            2 * LongTimeout
        );

        LinuxProcesses.Send(primary.FindPostmasterPid()!.Value, Signal.Kill);

        await Cluster.WaitForLeaderAsync(ShortTimeout, otherThan: primary);
        await writer.WaitForCommitAsync(LongTimeout);
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        await AssertNoRowsLostAsync(writer, Cluster.Nodes);
        await AssertNoSplitBrainAsync();
    }
}

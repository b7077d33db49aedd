using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Faults;

/// <summary>
/// Measures how long a former leader takes to rejoin as a replica after each kind of fault. The test only removes the
/// fault and restarts the agent, as systemd would. Replication is asynchronous, so the former leader has usually
/// diverged.
/// </summary>
public class LeaderRejoinSoakTests : ClusterTestBase, IAsyncLifetime
{
    private static readonly LeaderFault[] Faults =
    [
        // A loss of the etcd quorum need not change the leader, so no node would have to rejoin.
        .. LeaderFault.All.Where(fault => fault.Name != LeaderFault.DcsQuorumLoss),
        new(
            "the host is lost for two promotions",
            context => context.Leader.KillHostAsync(),
            WaitForFailoverThenSwitchOverAsync,
            context => LeaderFault.RunSynchronously(() => context.Leader.Start())
        ),
        new(
            "the disk is full",
            FillDiskAsync,
            context => context.Cluster.WaitForLeaderAsync(LongTimeout, otherThan: context.Leader),
            context => LeaderFault.RunSynchronously(context.Cluster.GetVolume(context.Leader).Free)
        ),
    ];

    private TestNetwork? _network;

    /// <summary>Run this test with <c>./build.sh soak rejoins</c>.</summary>
    [Fact(Explicit = true)]
    public async Task RejoinsWithoutOperatorIntervention()
    {
        _network = await TestNetwork.CreateAsync(["a", "b", "c"]);
        await StartAsync(
            new ClusterOptions
            {
                Network = _network,
                DcsMembers = 3,
                VolumeMebibytes = 800,
            }
        );
        await using var writer = Cluster.StartWriter(WriteInterval);
        foreach (var fault in LeaderFault.Shuffle(Faults))
        {
            await writer.WaitForCommitAsync(LongTimeout);
            var context = new LeaderFaultContext(Cluster, _network, await Cluster.WaitForLeaderAsync(ShortTimeout));
            await fault.Inject(context);
            await fault.WaitForReaction(context);
            var started = TimeProvider.System.GetTimestamp();
            await fault.Repair(context);
            await Cluster.WaitForReplicasAsync(2, LongTimeout);
            SoakReport.Add(
                $"rejoin after: {fault.Name}",
                1,
                $"{TimeProvider.System.GetElapsedTime(started).TotalSeconds:0.0} s until all replicas stream",
                "no limit"
            );
        }

        await AssertNoSplitBrainAsync();
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await DisposeAsync();
        if (_network is not null)
        {
            await _network.DisposeAsync();
        }
    }

    private static async Task WaitForFailoverThenSwitchOverAsync(LeaderFaultContext context)
    {
        var next = await context.Cluster.WaitForLeaderAsync(LongTimeout, otherThan: context.Leader);
        await context.Cluster.WaitForReplicasAsync(1, LongTimeout);
        var switched = await context.Cluster.Ctl.RunAsync(["switchover", "--force"]);
        Assert.True(switched.ExitCode == 0, switched.Out + switched.Err);
        await context.Cluster.WaitForLeaderAsync(LongTimeout, otherThan: next);
    }

    /// <summary>
    /// Fills the leader's disk and writes WAL until PostgreSQL panics because it cannot create a segment.
    /// </summary>
    private static async Task FillDiskAsync(LeaderFaultContext context)
    {
        context.Cluster.GetVolume(context.Leader).Fill();
        await Assert.ThrowsAnyAsync<NpgsqlException>(async () =>
        {
            while (true)
            {
                await WalSegments.SwitchAsync(context.Leader);
            }
        });
    }
}

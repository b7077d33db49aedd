using HaAgent.EndToEnd.Tests.GuardFigures;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Faults;

/// <summary>
/// Measures how long a former leader takes to rejoin as a replica after each kind of fault. The test only removes the
/// fault and restarts the agent, as systemd would. Replication is asynchronous, so the former leader has usually
/// diverged.
/// </summary>
public class Rejoins : ClusterTest, IAsyncLifetime
{
    private static readonly LeaderFault[] Faults =
    [
        // A loss of the etcd quorum need not change the leader, so no node would have to rejoin.
        .. LeaderFault.All.Where(fault => fault.Name != LeaderFault.EtcdQuorumLoss),
        new(
            "the host is lost for two promotions",
            scene => scene.Leader.LoseHostAsync(),
            TwoPromotionsAsync,
            scene => LeaderFault.Done(() => scene.Leader.Start())
        ),
        new(
            "the disk is full",
            FillAsync,
            scene => scene.Cluster.WaitForLeaderAsync(Patience, otherThan: scene.Leader),
            scene => LeaderFault.Done(scene.Cluster.VolumeOf(scene.Leader).Free)
        ),
    ];

    private TestNetwork? _network;

    /// <summary>Run this test with <c>./build.sh soak rejoins</c>.</summary>
    [Fact(Explicit = true)]
    public async Task Need_nobody_s_hand()
    {
        _network = await TestNetwork.CreateAsync(["a", "b", "c"]);
        await StartAsync(
            new ClusterOptions
            {
                Network = _network,
                EtcdMembers = 3,
                VolumeMebibytes = 800,
            }
        );
        await using var writer = Cluster.StartWriter(Pace);
        foreach (var fault in LeaderFault.Draw(Faults))
        {
            await writer.NextAcknowledgementAsync(Patience);
            var scene = new Scene(Cluster, _network, await Cluster.WaitForLeaderAsync(Soon));
            await fault.Begin(scene);
            await fault.Until(scene);
            var began = TimeProvider.System.GetTimestamp();
            await fault.End(scene);
            await Cluster.WaitForReplicasAsync(2, Patience);
            FigureTable.Add(
                $"rejoin after: {fault.Name}",
                1,
                $"{TimeProvider.System.GetElapsedTime(began).TotalSeconds:0.0} s until all replicas stream",
                "no limit"
            );
        }

        await AssertOneWriterAtMostAsync();
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await DisposeAsync();
        if (_network is not null)
        {
            await _network.DisposeAsync();
        }
    }

    private static async Task TwoPromotionsAsync(Scene scene)
    {
        var next = await scene.Cluster.WaitForLeaderAsync(Patience, otherThan: scene.Leader);
        await scene.Cluster.WaitForReplicasAsync(1, Patience);
        var switched = await scene.Cluster.Ctl.RunAsync(["switchover", "--force"]);
        Assert.True(switched.ExitCode == 0, switched.Out + switched.Err);
        await scene.Cluster.WaitForLeaderAsync(Patience, otherThan: next);
    }

    /// <summary>
    /// Fills the leader's disk and writes WAL until PostgreSQL panics because it cannot create a segment.
    /// </summary>
    private static async Task FillAsync(Scene scene)
    {
        scene.Cluster.VolumeOf(scene.Leader).Fill();
        await Assert.ThrowsAnyAsync<NpgsqlException>(async () =>
        {
            while (true)
            {
                await WalSegments.SwitchAsync(scene.Leader);
            }
        });
    }
}

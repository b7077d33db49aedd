using HaAgent.EndToEnd.Tests.GuardFigures;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Faults;

/// <summary>
/// How long a leader takes to come back as a replica, whatever has happened to it. Nobody lends a hand: the fault ends, and the service manager starts
/// what had ended. Replication is asynchronous, so most of them come back with rows of their own.
/// </summary>
public class Rejoins : ClusterTest, IAsyncLifetime
{
    private static readonly LeaderFault[] Faults =
    [
        .. LeaderFault.All.Where(fault => fault.Name != "etcd loses its majority"), // after which nobody is to come back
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

    /// <summary><c>./build.sh soak rejoins</c>.</summary>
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
        foreach (
            var fault in LeaderFault.Draw(Faults, count: Acknowledged_rows.Wanted[0], seed: Acknowledged_rows.Wanted[1])
        )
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
                $"{TimeProvider.System.GetElapsedTime(began).TotalSeconds:0.0} s until all stream",
                "printed only"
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

    /// <summary>Until PostgreSQL panics, for the next WAL file needs room.</summary>
    private static async Task FillAsync(Scene scene)
    {
        scene.Cluster.VolumeOf(scene.Leader).Fill();
        await Assert.ThrowsAnyAsync<NpgsqlException>(async () =>
        {
            while (true)
            {
                await A_full_disk.EndWalFileAsync(scene.Leader);
            }
        });
    }
}

using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimReplicationTests
{
    [Fact]
    public void StreamsAcknowledgedCommits()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var ack = cluster.Write(cluster.A);
        Assert.NotNull(ack);
        Assert.True(cluster.A.Contains(ack));
        cluster.RunFor(1);
        Assert.True(cluster.B.Contains(ack) && cluster.C.Contains(ack));
        Assert.Equal(ReplicationState.Streaming, cluster.Query(cluster.B).ReplicationState);
        Assert.Equal(2, cluster.Query(cluster.A).WalSenders.Length);
    }

    [Fact]
    public void IsDeterministic()
    {
        Assert.Equal(RunAndGetLog(7), RunAndGetLog(7));
        Assert.NotEqual(RunAndGetLog(7), RunAndGetLog(8));
    }

    [Fact]
    public void StartsNewTimeline_WhenStandbyIsPromoted()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.KillPostmaster();
        var adapter = cluster.CreateAdapter(cluster.B);
        var promoted = cluster.Await(
            adapter.PromoteAsync(
                default,
                cluster.Now(cluster.B) + TimeSpan.FromSeconds(1),
                SimPostgresFixture.NoCancellation
            )
        );
        Assert.True(promoted.Succeeded);
        Assert.True(
            cluster.Await(
                adapter.WaitForControlStateAsync(
                    [ControlState.InProduction],
                    cluster.Now(cluster.B) + TimeSpan.FromSeconds(10),
                    SimPostgresFixture.NoCancellation
                )
            )
        );
        Assert.True(cluster.B.IsWritable);
        Assert.Equal(2u, cluster.Query(cluster.B).Timeline.Value);
        Assert.NotNull(cluster.Write(cluster.B));
    }

    private static string RunAndGetLog(ulong seed)
    {
        var cluster = SimPostgresFixture.CreateStreaming(seed);
        cluster.Write(cluster.A);
        cluster.CreateAdapter(cluster.A).Signal(StopMode.Fast);
        cluster.RunFor(10);
        return cluster.World.Log.Text;
    }
}

using HaAgent.Model.Server;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimSynchronousCommitTests
{
    [Theory]
    [InlineData("ANY 1 (b,c)", 1)]
    [InlineData("ANY 2 (b,c)", 2)]
    [InlineData("FIRST 1 (b,c)", 1)]
    [InlineData("FIRST 2 (b,c)", 2)]
    [InlineData("2 (b,c)", 2)]
    [InlineData("ANY 2 (\"node-1\", \"b\", c)", 2)]
    [InlineData("c", 1)]
    [InlineData("*", 1)]
    public void AcknowledgesAfterRequiredStandbysFlush(string names, int standbys)
    {
        var cluster = CreateWithSyncNames(names);
        var acks = 0;
        cluster.Environment.CommitAcknowledged += ack =>
        {
            acks++;
            var flushedCount = (HasFlushed(cluster.B, ack) ? 1 : 0) + (HasFlushed(cluster.C, ack) ? 1 : 0);
            Assert.True(ack.StandbyConfirmations >= standbys && flushedCount >= standbys);
        };
        for (var i = 0; i < 50; i++)
        {
            Assert.NotNull(cluster.Write(cluster.A));
        }

        Assert.Equal(50, acks);
    }

    [Theory]
    [InlineData("ANY 1 (b,c)", true)]
    [InlineData("ANY 2 (b,c)", false)]
    [InlineData("FIRST 1 (b,c)", true)]
    [InlineData("FIRST 1 (B)", false)]
    public void BlocksOnlyIfRequired_WhenOneStandbyIsDown(string names, bool isAcknowledged)
    {
        var cluster = CreateWithSyncNames(names);
        cluster.B.KillAllProcesses();
        cluster.RunFor(1);
        Assert.Equal(isAcknowledged, cluster.Write(cluster.A, 20) is not null);
    }

    [Fact]
    public void WaitsForHighestPriorityStandby_WhenItHangs()
    {
        var cluster = CreateWithSyncNames("FIRST 1 (b,c)");
        cluster.B.Hang(HangKind.AllProcesses);
        CommitAck? ack = null;
        cluster.A.TryWrite("client", received => ack = received);
        cluster.RunFor(30);
        Assert.Null(ack);
        cluster.RunUntil(() => ack is not null, 60); // The walsender for b times out.
    }

    [Fact]
    public void DoesNotAcknowledgeWaitingCommit_WhenServerStops()
    {
        var cluster = CreateWithSyncNames("ANY 2 (b,c)");
        cluster.B.KillAllProcesses();
        var acks = 0;
        cluster.A.TryWrite("client", _ => acks++);
        cluster.RunFor(1);
        cluster.A.Signal(StopMode.Fast, "test");
        cluster.RunFor(10);
        Assert.Equal(0, acks);
    }

    [Fact]
    public void ReleasesWaitingCommit_WhenSettingIsCleared()
    {
        var cluster = CreateWithSyncNames("ANY 1 (x)");
        CommitAck? ack = null;
        cluster.A.TryWrite("client", received => ack = received);
        cluster.RunFor(5);
        Assert.Null(ack);
        cluster.A.SetSynchronousStandbyNames("");
        cluster.RunUntil(() => ack is not null, 40); // A checkpoint may have to complete first.
    }

    [Fact]
    public void KeepsSettingAcrossRestartAndPromotion()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.C.KillAllProcesses();
        SetSyncNames(cluster.A, "ANY 2 (b,c)");
        Assert.Equal("ANY 2 (b,c)", cluster.Query(cluster.A).SynchronousStandbyNames);
        cluster.RunFor(0.1);
        Assert.Null(cluster.Write(cluster.A));
        cluster.A.KillAllProcesses();
        cluster.RunFor(1);
        cluster.Start(cluster.A, asPrimary: true);
        Assert.Null(cluster.Write(cluster.A, 20));

        cluster.A.KillAllProcesses();
        Assert.Equal("", cluster.Query(cluster.B).SynchronousStandbyNames);
        SetSyncNames(cluster.B, "ANY 1 (a,c)");
        cluster.RunFor(0.1);
        cluster.Promote(cluster.B);
        Assert.Null(cluster.Write(cluster.B, 20));
        SetSyncNames(cluster.B, "");
        cluster.RunFor(0.1);
        Assert.NotNull(cluster.Write(cluster.B));

        void SetSyncNames(SimPostgresServer server, string names) =>
            Assert.Equal(
                "",
                cluster
                    .Await(
                        cluster.CreateAdapter(server).SetSyncStandbyNamesAsync(names, SimPostgresFixture.NoCancellation)
                    )
                    .Detail
            );
    }

    [Fact]
    public void AppliesReloadToWalSendersAtDifferentTimes()
    {
        var cluster = CreateWithSyncNames("ANY 1 (b,c)");
        cluster.A.SetSynchronousStandbyNames("ANY 2 (b,c)");
        cluster.RunUntil(
            () =>
                cluster.A.Instance!.Senders.Streams.Select(stream => stream.SyncConfig.RequiredCount).Distinct().Count()
                == 2,
            0.05
        );
        cluster.RunUntil(
            () => cluster.A.Instance!.Senders.Streams.All(stream => stream.SyncConfig.RequiredCount == 2),
            0.05
        );
    }

    private static bool HasFlushed(SimPostgresServer server, CommitAck ack) =>
        server.Directory.Branch!.Includes(ack.Branch, ack.Lsn, server.Directory.Flushed);

    private static SimPostgresFixture CreateWithSyncNames(string names)
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.SetSynchronousStandbyNames(names);
        cluster.RunFor(0.1); // Let every process reload the configuration.
        return cluster;
    }
}

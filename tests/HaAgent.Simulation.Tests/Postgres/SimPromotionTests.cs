using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimPromotionTests
{
    [Fact]
    public void Fails_WhenDeadlineHasPassed()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var result = cluster.Await(
            cluster
                .CreateAdapter(cluster.B)
                .PromoteAsync(default, cluster.Now(cluster.B), SimPostgresFixture.NoCancellation)
        );
        Assert.False(result.Succeeded);
        cluster.RunFor(70);
        Assert.False(cluster.B.IsWritable || cluster.B.Directory.HasPromoteFile);
    }

    [Fact]
    public void RemovesPromoteFile_WhenAgentIsFrozenPastDeadline()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var issued = 0;
        cluster.Environment.PromoteIssued += (_, _) => issued++;
        var adapter = cluster.CreateAdapter(cluster.B);
        adapter.BeforeEffect = effect => cluster.GetAgentProcess(cluster.B).Freeze();
        var promotion = adapter.PromoteAsync(
            default,
            cluster.Now(cluster.B) + TimeSpan.FromSeconds(1),
            SimPostgresFixture.NoCancellation
        );
        cluster.RunFor(5);
        Assert.Equal(0, issued);
        adapter.BeforeEffect = null;
        cluster.GetAgentProcess(cluster.B).Thaw();
        Assert.False(cluster.Await(promotion).Succeeded);
        Assert.Equal(1, issued); // The file existed briefly, so the server could have seen it.
        cluster.RunFor(70);
        Assert.False(cluster.B.IsWritable);
    }

    [Fact]
    public void DoesNotPromote_WhenAgentDiesBeforeWritingPromoteFile()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var adapter = cluster.CreateAdapter(cluster.B);
        adapter.BeforeEffect = _ => cluster.GetAgentProcess(cluster.B).Kill();
        var promotion = adapter.PromoteAsync(default, Instant.Never, SimPostgresFixture.NoCancellation);
        cluster.RunFor(70);
        Assert.False(promotion.IsCompleted || cluster.B.IsWritable);
    }

    [Fact]
    public void Promotes_WhenAgentDiesBetweenPromoteFileAndSignal()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var adapter = cluster.CreateAdapter(cluster.B);
        adapter.BeforeEffect = effect =>
        {
            if (effect == "signal the promotion")
            {
                cluster.GetAgentProcess(cluster.B).Kill();
            }
        };
        _ = adapter.PromoteAsync(default, Instant.Never, SimPostgresFixture.NoCancellation);
        cluster.RunUntil(() => cluster.B.IsWritable, 61);
    }

    [Fact]
    public void AcceptsWritesBeforeFirstCheckpoint()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.B.Faults.SlowNextPromote(TimeSpan.FromSeconds(40));
        cluster.B.Faults.SlowNextCheckpoint(TimeSpan.FromSeconds(5));
        var adapter = cluster.CreateAdapter(cluster.B);
        Assert.True(
            cluster.Await(adapter.PromoteAsync(default, Instant.Never, SimPostgresFixture.NoCancellation)).Succeeded
        );
        cluster.RunFor(39);
        Assert.True(cluster.Query(cluster.B).InRecovery);
        cluster.RunUntil(() => cluster.B.IsWritable, 2);
        Assert.False(cluster.Query(cluster.B).InRecovery);
        Assert.Equal(1, cluster.World.Coverage["promotion slow"]);
    }

    [Fact]
    public void DuplicatesTimelineId_WhenTwoStandbysArePromoted()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.KillAllProcesses();
        cluster.B.PromoteManually();
        cluster.C.PromoteManually();
        cluster.RunUntil(() => cluster.B.IsWritable && cluster.C.IsWritable, 5);
        Assert.Equal(cluster.B.Directory.Branch!.TimelineId, cluster.C.Directory.Branch!.TimelineId);
        var ack = cluster.Write(cluster.B)!;
        Assert.False(cluster.C.Contains(ack));
    }

    [Fact]
    public void KeepsAllReceivedWal()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var ack = cluster.Write(cluster.A)!;
        cluster.RunUntil(() => cluster.B.Contains(ack), 1);
        cluster.Promote(cluster.B);
        Assert.True(cluster.B.Contains(ack));
        var history = cluster.Await(
            cluster.CreateAdapter(cluster.B).ReadHistoryAsync(new(2), SimPostgresFixture.NoCancellation)
        );
        Assert.Equal(new Timeline(1), Assert.Single(history!.Lines).ParentTimeline);
        Assert.True(history.Lines[0].SwitchPoint >= ack.Lsn);
        Assert.Null(
            cluster.Await(cluster.CreateAdapter(cluster.A).ReadHistoryAsync(new(1), SimPostgresFixture.NoCancellation))
        );
    }

    [Fact]
    public void SkipsTimelineIdsInArchive()
    {
        var cluster = SimPostgresFixture.CreateStreaming(configure: c => c.Environment.Archive = new());
        cluster.A.KillAllProcesses();
        cluster.World.Network.CutBoth("b", "c");
        cluster.Promote(cluster.B);
        cluster.Promote(cluster.C);
        Assert.Equal((2u, 3u), (cluster.Query(cluster.B).Timeline.Value, cluster.Query(cluster.C).Timeline.Value));
    }

    [Fact]
    public void StopsServer_WhenRecoveryIsNotConsistent()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.CreateAdapter(cluster.B).Signal(StopMode.Fast);
        cluster.RunUntil(() => !cluster.B.HasProcesses, 5);
        cluster.B.Directory.MinimumRecoveryEnd = (
            cluster.A.Directory.Branch!,
            new(cluster.B.Directory.Written.Value + 8)
        );
        cluster.World.Network.CutBoth("a", "b");
        var start = cluster
            .CreateAdapter(cluster.B)
            .StartAsync(
                new(AsPrimary: false, SimPostgresFixture.ToUpstream(cluster.A)),
                Instant.Never,
                TimeSpan.FromSeconds(5),
                SimPostgresFixture.NoCancellation
            );
        Assert.Equal(StartOutcome.StillStarting, cluster.Await(start).Outcome);
        cluster.B.PromoteManually();
        cluster.RunUntil(() => !cluster.B.HasProcesses, 5);
        Assert.False(cluster.World.Coverage.ContainsKey("promoted"));
    }

    [Fact]
    public void Fails_WhenServerIsPrimary()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        Assert.False(
            cluster
                .Await(
                    cluster
                        .CreateAdapter(cluster.A)
                        .PromoteAsync(default, Instant.Never, SimPostgresFixture.NoCancellation)
                )
                .Succeeded
        );
    }

    [Fact]
    public void StaysStandby_WhenStoppedDuringPromotion()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.B.Faults.SlowNextPromote(TimeSpan.FromSeconds(10));
        var adapter = cluster.CreateAdapter(cluster.B);
        cluster.Await(adapter.PromoteAsync(default, Instant.Never, SimPostgresFixture.NoCancellation));
        adapter.Signal(StopMode.Fast);
        Assert.False(
            cluster.Await(
                adapter.WaitForControlStateAsync(
                    [ControlState.InProduction],
                    Instant.Never,
                    SimPostgresFixture.NoCancellation
                )
            )
        );
        Assert.Equal(ControlState.ShutDownInRecovery, cluster.B.Directory.State);
        Assert.Equal(StartOutcome.Running, cluster.Start(cluster.B, asPrimary: false, cluster.A).Outcome);
        Assert.True(cluster.Query(cluster.B).InRecovery);
    }
}

using HaAgent.Model.Server;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimPgRewindTests
{
    [Fact]
    public void LetsCrashedPrimaryFollowNewPrimary()
    {
        var cluster = CreateDiverged(isCleanShutdown: false, out var lostCommit);
        var rewound = new List<(SimPostgresServer, SimPostgresServer)>();
        cluster.Environment.RewindStarted += (target, source) => rewound.Add((target, source));
        Assert.Equal(RewindOutcome.Done, Rewind(cluster).Outcome);
        Assert.Equal([(cluster.A, cluster.B)], rewound);
        Assert.Equal(1, cluster.World.Coverage["single-user recovery"]);
        Assert.False(cluster.A.Contains(lostCommit));

        CreateSlotForA(cluster);
        Assert.Equal(StartOutcome.Running, cluster.Start(cluster.A, asPrimary: false, cluster.B).Outcome);
        var ack = cluster.Write(cluster.B)!;
        cluster.RunUntil(() => cluster.A.Contains(ack), 10);
        Assert.Equal(2u, cluster.Query(cluster.A).Timeline.Value);
    }

    [Fact]
    public void Rewinds_WhenCleanShutdownLeftUnreplicatedWal()
    {
        var cluster = CreateDiverged(isCleanShutdown: true, out _);
        var facts = cluster.Await(
            cluster
                .CreateAdapter(cluster.A)
                .CollectDivergenceFactsAsync(
                    SimPostgresFixture.ToUpstream(cluster.B),
                    SimPostgresFixture.NoCancellation
                )
        );
        Assert.True(facts.Local.Lsn >= facts.LeaderHistory[0].SwitchPoint);
        Assert.Equal(RewindOutcome.Done, Rewind(cluster).Outcome);
    }

    [Fact]
    public void IsNotNeeded_WhenAllWalWasReplicated()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.CreateAdapter(cluster.A).Signal(StopMode.Fast);
        cluster.RunUntil(() => !cluster.A.HasProcesses, 10);
        cluster.Promote(cluster.B);
        cluster.RunFor(10);
        var facts = cluster.Await(
            cluster
                .CreateAdapter(cluster.A)
                .CollectDivergenceFactsAsync(
                    SimPostgresFixture.ToUpstream(cluster.B),
                    SimPostgresFixture.NoCancellation
                )
        );
        Assert.Equal(facts.LocalEndOfCheckpoint, facts.LeaderHistory[0].SwitchPoint);
        Assert.Equal(RewindOutcome.NotNeeded, Rewind(cluster).Outcome);
        CreateSlotForA(cluster);
        cluster.Start(cluster.A, asPrimary: false, cluster.B);
        cluster.RunUntil(() => cluster.A.Instance!.Receiver.IsStreaming, 10);
    }

    [Theory]
    [InlineData(15, RewindOutcome.NotNeeded)]
    [InlineData(16, RewindOutcome.Done)]
    public void NeedsCheckpointOnSource_BeforePostgres16(int version, RewindOutcome outcome)
    {
        var cluster = CreateDiverged(isCleanShutdown: true, out _, c =>
        {
            c.Environment.MajorVersion = version;
            c.B.Faults.SlowNextCheckpoint(TimeSpan.FromMinutes(5));
        });
        Assert.Equal(outcome, Rewind(cluster).Outcome);
    }

    [Fact]
    public void LeavesUnusableDirectory_WhenSourceDies()
    {
        var cluster = CreateDiverged(isCleanShutdown: true, out _);
        cluster.Environment.RewindStarted += (_, source) => source.KillAllProcesses();
        Assert.Equal(RewindOutcome.Interrupted, Rewind(cluster).Outcome);
        Assert.Equal(StartOutcome.Failed, cluster.Start(cluster.A, asPrimary: true).Outcome);
    }

    [Fact]
    public void DoesNotStart_WhenSourceIsStandbyOrTargetIsRunning()
    {
        var cluster = CreateDiverged(isCleanShutdown: true, out _);
        var fromStandby = cluster
            .CreateAdapter(cluster.A)
            .RewindAsync(SimPostgresFixture.ToUpstream(cluster.C), SimPostgresFixture.NoCancellation);
        Assert.Equal(RewindOutcome.NotStarted, cluster.Await(fromStandby).Outcome);
        var onRunning = cluster
            .CreateAdapter(cluster.B)
            .RewindAsync(SimPostgresFixture.ToUpstream(cluster.A), SimPostgresFixture.NoCancellation);
        Assert.Equal(RewindOutcome.NotStarted, cluster.Await(onRunning).Outcome);
    }

    [Fact]
    public void Fails_WhenWalSinceForkIsMissing()
    {
        var cluster = CreateDiverged(
            isCleanShutdown: true,
            out _,
            c => c.Environment.WalKeepSize = 0,
            whilePartitioned: c =>
            {
                c.Write(c.A);
                c.Await(
                    c.CreateAdapter(c.A).CheckpointAsync(TimeSpan.FromMinutes(1), SimPostgresFixture.NoCancellation)
                );
            }
        );
        var result = Rewind(cluster);
        Assert.Equal(
            (RewindOutcome.Failed, "pg_rewind: could not find previous WAL record"),
            (result.Outcome, result.Detail)
        );
    }

    [Fact]
    public void KillsCommand_WhenCanceled()
    {
        var cluster = CreateDiverged(isCleanShutdown: true, out _);
        using var cancellation = new CancellationTokenSource();
        cluster.Environment.RewindStarted += (_, _) =>
            cluster.World.Time.After(TimeSpan.FromMilliseconds(10), cancellation.Cancel);
        var rewind = cluster
            .CreateAdapter(cluster.A)
            .RewindAsync(SimPostgresFixture.ToUpstream(cluster.B), cancellation.Token);
        cluster.RunUntil(() => rewind.IsCompleted, 10);
        Assert.True(rewind.IsCanceled && cluster.A.Tool is null);
    }

    /// <summary>Creates a cluster in which A has unreplicated WAL and is down, and B has been promoted.</summary>
    private static SimPostgresFixture CreateDiverged(
        bool isCleanShutdown,
        out CommitAck lostCommit,
        Action<SimPostgresFixture>? configure = null,
        Action<SimPostgresFixture>? whilePartitioned = null
    )
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        configure?.Invoke(cluster);
        cluster.World.Network.CutBoth("a", "b");
        cluster.World.Network.CutBoth("a", "c");
        whilePartitioned?.Invoke(cluster);
        lostCommit = cluster.Write(cluster.A)!;
        if (isCleanShutdown)
        {
            cluster.A.StopManually(StopMode.Fast);
        }
        else
        {
            cluster.A.KillPostmaster();
        }

        cluster.RunUntil(() => !cluster.A.HasProcesses, 100);
        cluster.World.Network.HealAll();
        cluster.Promote(cluster.B);
        cluster.RunFor(5);
        return cluster;
    }

    private static RewindResult Rewind(SimPostgresFixture cluster) =>
        cluster.Await(
            cluster
                .CreateAdapter(cluster.A)
                .RewindAsync(SimPostgresFixture.ToUpstream(cluster.B), SimPostgresFixture.NoCancellation)
        );

    private static void CreateSlotForA(SimPostgresFixture cluster) =>
        cluster.Await(
            cluster
                .CreateAdapter(cluster.B)
                .ChangeSlotsAsync([new SlotChange.CreatePhysical("a")], SimPostgresFixture.NoCancellation)
        );
}

using HaAgent.Model.Server;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimBaseBackupTests
{
    [Fact]
    public void FailsAndCleansUp_WhenSourceDies()
    {
        var cluster = CreatePrimaryOnly();
        var backup = StartBaseBackup(cluster);
        cluster.RunFor(0.5);
        cluster.A.KillAllProcesses();
        Assert.False(cluster.Await(backup).Succeeded); // Both attempts fail.
        Assert.Equal(2, cluster.World.Coverage["base backup failed"]);
        Assert.IsType<DataDirectory.Empty>(cluster.CreateAdapter(cluster.B).Latest.Directory);
        Assert.False(cluster.B.Directory.HasCreationMarker);
    }

    [Fact]
    public void SurvivesShortPartitionButNotLongOne()
    {
        var cluster = CreatePrimaryOnly();
        var backup = StartBaseBackup(cluster);
        cluster.RunFor(0.5);
        cluster.World.Network.CutBoth("a", "b");
        cluster.RunFor(10);
        Assert.False(backup.IsCompleted);
        cluster.World.Network.HealAll();
        Assert.True(cluster.Await(backup).Succeeded);
        Assert.False(cluster.World.Coverage.ContainsKey("base backup failed"));

        var partitionedBackup = cluster
            .CreateAdapter(cluster.C)
            .CreateReplicaAsync(new(SimPostgresFixture.ToUpstream(cluster.A)), SimPostgresFixture.NoCancellation);
        cluster.RunFor(0.5);
        cluster.World.Network.CutBoth("a", "c");
        Assert.False(cluster.Await(partitionedBackup).Succeeded);
    }

    [Fact]
    public void Retries_AfterOneFailure()
    {
        var cluster = CreatePrimaryOnly();
        cluster.B.Faults.FailNextBackup = true;
        Assert.True(cluster.Await(StartBaseBackup(cluster)).Succeeded);
        Assert.Equal(1, cluster.World.Coverage["base backup failed"]);
    }

    [Fact]
    public void KeepsRunningUntilNextAgentStarts_WhenAgentDies()
    {
        var cluster = CreatePrimaryOnly();
        _ = StartBaseBackup(cluster);
        cluster.RunFor(0.5);
        cluster.GetAgentProcess(cluster.B).Kill();
        Assert.NotNull(cluster.B.Tool);
        var next = cluster.CreateAdapter(cluster.B);
        Assert.Null(cluster.B.Tool);
        // The marker file shows that the agent created the partial data itself, so the directory counts as empty.
        Assert.IsType<DataDirectory.Empty>(next.Latest.Directory);
        Assert.True(
            cluster
                .Await(
                    next.CreateReplicaAsync(
                        new(SimPostgresFixture.ToUpstream(cluster.A)),
                        SimPostgresFixture.NoCancellation
                    )
                )
                .Succeeded
        );
    }

    [Fact]
    public void LeavesDirectoryMarkedUnfinished_WhenAgentDies()
    {
        var cluster = CreatePrimaryOnly();
        _ = StartBaseBackup(cluster);
        cluster.RunFor(0.5);
        cluster.GetAgentProcess(cluster.B).Kill();
        cluster.RunUntil(() => cluster.B.Tool is null, 30);
        var directory = Assert.IsType<DataDirectory.Initialized>(cluster.CreateAdapter(cluster.B).Latest.Directory);
        Assert.True(directory.IsUnfinished && directory.HasBackupLabel);
    }

    [Fact]
    public void KillsCommandAndCleansUp_WhenCanceled()
    {
        var cluster = CreatePrimaryOnly();
        using var cancellation = new CancellationTokenSource();
        var backup = cluster
            .CreateAdapter(cluster.B)
            .CreateReplicaAsync(new(SimPostgresFixture.ToUpstream(cluster.A)), cancellation.Token);
        cluster.RunFor(0.5);
        cancellation.Cancel();
        cluster.RunUntil(() => backup.IsCompleted, 1);
        Assert.True(backup.IsCanceled && cluster.B.Tool is null);
        Assert.IsType<DataDirectory.Empty>(cluster.B.Directory.Read());
    }

    [Fact]
    public void IncludesConcurrentWritesAndWorksFromStandby()
    {
        var cluster = CreatePrimaryOnly();
        var backup = StartBaseBackup(cluster);
        cluster.RunFor(0.5);
        var ack = cluster.Write(cluster.A)!;
        Assert.True(cluster.Await(backup).Succeeded);
        Assert.True(cluster.B.Contains(ack));

        cluster.Await(
            cluster
                .CreateAdapter(cluster.A)
                .ChangeSlotsAsync(
                    [new SlotChange.CreatePhysical("b"), new SlotChange.CreatePhysical("c")],
                    SimPostgresFixture.NoCancellation
                )
        );
        cluster.Start(cluster.B, asPrimary: false, cluster.A);
        var backupCount = 0;
        cluster.Environment.Cloned += (copy, source) => backupCount += copy == cluster.C && source == cluster.B ? 1 : 0;
        Assert.True(
            cluster
                .Await(
                    cluster
                        .CreateAdapter(cluster.C)
                        .CreateReplicaAsync(
                            new(SimPostgresFixture.ToUpstream(cluster.B)),
                            SimPostgresFixture.NoCancellation
                        )
                )
                .Succeeded
        );
        Assert.Equal(1, backupCount);
        cluster.Start(cluster.C, asPrimary: false, cluster.A);
        cluster.RunUntil(() => cluster.C.Instance!.Receiver.IsStreaming, 10);
    }

    [Fact]
    public void DoesNotOverwriteDataDirectory()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var backup = cluster
            .CreateAdapter(cluster.A)
            .CreateReplicaAsync(new(SimPostgresFixture.ToUpstream(cluster.B)), SimPostgresFixture.NoCancellation);
        Assert.False(cluster.Await(backup).Succeeded);
        Assert.True(cluster.A.IsWritable);
    }

    private static SimPostgresFixture CreatePrimaryOnly()
    {
        var cluster = new SimPostgresFixture();
        cluster.Bootstrap();
        return cluster;
    }

    private static Task<StepResult> StartBaseBackup(SimPostgresFixture cluster) =>
        cluster
            .CreateAdapter(cluster.B)
            .CreateReplicaAsync(new(SimPostgresFixture.ToUpstream(cluster.A)), SimPostgresFixture.NoCancellation);
}

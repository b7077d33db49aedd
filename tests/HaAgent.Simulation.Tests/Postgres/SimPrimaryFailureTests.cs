using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimPrimaryFailureTests
{
    [Fact]
    public void KeepsBackendsBriefly_WhenPostmasterIsKilled()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.KillPostmaster();
        Assert.True(cluster.A.HasProcesses && !cluster.A.HasPostmaster);
        Assert.NotNull(cluster.A.Start()); // The shared memory is still in use.
        cluster.RunUntil(() => !cluster.A.HasProcesses, 0.05);
        Assert.False(cluster.A.IsWritable);
    }

    [Fact]
    public void RejectsConnections_DuringCrashRecovery()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var ack = cluster.Write(cluster.A)!;
        cluster.A.KillAllProcesses();
        cluster.A.Faults.SlowNextRecovery(TimeSpan.FromSeconds(10));
        var adapter = cluster.CreateAdapter(cluster.A);
        var started = adapter.StartAsync(
            new(AsPrimary: true, Follow: null),
            Instant.Never,
            TimeSpan.FromSeconds(2),
            SimPostgresFixture.NoCancellation
        );
        Assert.Equal(StartOutcome.StillStarting, cluster.Await(started).Outcome);
        var reading = cluster.Await(
            adapter.ProbeAsync(cluster.Now(cluster.A) + TimeSpan.FromSeconds(1), SimPostgresFixture.NoCancellation)
        );
        Assert.IsType<SqlReading.Rejecting>(reading.Sql);
        Assert.Null(cluster.Write(cluster.A));
        cluster.RunUntil(() => cluster.A.IsWritable, 15);
        Assert.True(cluster.A.Contains(ack));
        Assert.Equal(1u, cluster.A.Directory.Branch!.TimelineId.Value);
    }

    [Fact]
    public void AcknowledgesPendingWrite_AfterThaw()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.Hang(HangKind.AllProcesses);
        Assert.False(cluster.A.IsWritable);
        CommitAck? ack = null;
        Assert.True(cluster.A.TryWrite("client", received => ack = received));
        cluster.RunFor(30);
        Assert.Null(ack);
        cluster.A.Resume();
        cluster.RunUntil(() => ack is not null, 1);
    }

    [Fact]
    public void ServesOpenSessionsUntilKilled_WhenPostmasterHangs()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var session = cluster.A.Connect("client")!;
        cluster.A.Hang(HangKind.PostmasterOnly);
        Assert.True(cluster.A.IsWritable);
        Assert.Null(cluster.Write(cluster.A));
        Assert.True(cluster.A.Signal(StopMode.Fast, "test"));
        cluster.A.SendQuit();
        cluster.RunFor(10);
        var acknowledged = false;
        session.TryWrite(_ => acknowledged = true);
        cluster.RunUntil(() => acknowledged, 1);
        cluster.A.KillAllProcesses();
        Assert.False(cluster.A.HasProcesses);
        Assert.False(session.TryWrite(_ => { }));
    }

    [Fact]
    public void CannotBeKilledAndAcknowledgesNothing_WhenDiskHangs()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.Hang(HangKind.Disk);
        var acks = 0;
        cluster.A.TryWrite("client", _ => acks++);
        cluster.A.KillAllProcesses();
        cluster.RunFor(10);
        Assert.True(cluster.A.HasProcesses && !cluster.A.IsWritable);
        cluster.A.Resume();
        Assert.False(cluster.A.HasProcesses);
        cluster.RunFor(5);
        Assert.Equal(0, acks);
    }

    [Fact]
    public void PanicsAndCannotRestart_WhenDiskIsFull()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.SetDiskFull(isFull: true);
        Assert.Null(cluster.Write(cluster.A, 10));
        Assert.False(cluster.A.HasProcesses); // Crash recovery failed too.
        Assert.Equal(1, cluster.World.Coverage["panic"]);
        Assert.Equal(StartOutcome.Failed, cluster.Start(cluster.A, asPrimary: true).Outcome);
        cluster.A.SetDiskFull(isFull: false);
        Assert.Equal(StartOutcome.Running, cluster.Start(cluster.A, asPrimary: true).Outcome);
    }

    [Fact]
    public void ClosesSessionsAndRecovers_WhenBackendCrashes()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var pid = cluster.A.Instance!.Pid;
        var session = cluster.A.Connect("client")!;
        cluster.A.CrashBackend();
        Assert.False(session.IsOpen || cluster.A.IsWritable);
        cluster.RunUntil(() => cluster.A.IsWritable, 10);
        Assert.Equal(pid, cluster.A.Instance!.Pid);
    }

    [Fact]
    public void KeepsAcknowledgedCommits_AfterAnyCrash()
    {
        for (var kind = 0; kind < 4; kind++)
        {
            var cluster = new SimPostgresFixture((ulong)kind);
            cluster.Bootstrap();
            CommitAck? last = null;
            for (var i = 0; i < 200; i++)
            {
                cluster.World.Time.After(TimeSpan.FromMilliseconds(i * 3), () =>
                    cluster.A.TryWrite("client", ack => last = ack)
                );
            }

            cluster.RunFor(0.4);
            Action crash = kind switch
            {
                0 => cluster.A.KillPostmaster,
                1 => cluster.A.KillAllProcesses,
                2 => cluster.A.LosePower,
                _ => cluster.A.SendQuit,
            };
            crash();
            cluster.RunUntil(() => !cluster.A.HasProcesses, 1);
            Assert.True(cluster.A.Contains(last!));
            cluster.Start(cluster.A, asPrimary: true);
            Assert.True(cluster.A.Contains(last!));
        }
    }

    [Fact]
    public void KeepsData_WhenVolumeIsUnmountedAndRemounted()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var ack = cluster.Write(cluster.A)!;
        cluster.A.UnmountDirectory(unreadable: false);
        Assert.IsType<DataDirectory.Empty>(cluster.CreateAdapter(cluster.A).Latest.Directory);
        Assert.False(cluster.A.HasProcesses || cluster.A.Contains(ack));
        cluster.A.MountDirectory();
        Assert.IsType<DataDirectory.Initialized>(cluster.CreateAdapter(cluster.A).Latest.Directory);
        Assert.True(cluster.A.Contains(ack));
    }
}

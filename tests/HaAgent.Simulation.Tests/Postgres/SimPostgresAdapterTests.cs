using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimPostgresAdapterTests
{
    [Fact]
    public void HasReadingImmediatelyAfterConstruction()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var reading = cluster.CreateAdapter(cluster.B).Latest;
        Assert.Equal(cluster.B.Instance!.Pid, Assert.IsType<ServerProcess.Running>(reading.Process).Pid);
        Assert.True(reading.InRecovery);
        Assert.Equal(ControlState.InArchiveRecovery, Assert.IsType<DataDirectory.Initialized>(reading.Directory).State);
    }

    [Fact]
    public void RaisesChangedImmediately_WhenPostmasterIsKilled()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var adapter = cluster.CreateAdapter(cluster.A);
        cluster.RunFor(1);
        var notifiedAt = TimeSpan.Zero;
        adapter.Changed += () =>
            notifiedAt = notifiedAt == TimeSpan.Zero && !adapter.Latest.IsRunning ? cluster.World.Time.Now : notifiedAt;
        var killedAt = cluster.World.Time.Now;
        cluster.A.KillPostmaster();
        cluster.RunFor(0.001);
        Assert.InRange(notifiedAt - killedAt, TimeSpan.FromTicks(1), TimeSpan.FromMilliseconds(0.5));
        Assert.NotNull(Assert.IsType<ServerProcess.None>(adapter.Latest.Process).Since);
        Assert.IsType<SqlReading.Unknown>(adapter.Latest.Sql);
    }

    [Fact]
    public void TimesOutProbes_WhenServerHangs()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var adapter = cluster.CreateAdapter(cluster.A);
        cluster.RunFor(1);
        cluster.A.Hang(HangKind.AllProcesses);
        var probedAt = cluster.World.Time.Now;
        adapter.RequestProbe();
        var reading = adapter.ProbeAsync(
            cluster.Now(cluster.A) + TimeSpan.FromSeconds(5),
            SimPostgresFixture.NoCancellation
        );
        Assert.IsType<SqlReading.Unknown>(cluster.Await(reading).Sql);
        Assert.InRange(cluster.World.Time.Now - probedAt, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1.1));
        cluster.RunUntil(() => adapter.Latest.Sql is SqlReading.Unknown { Detail: "no response within 3.0 s" }, 3);
        Assert.True(adapter.Latest.IsRunning);
        cluster.A.Resume();
        adapter.RequestProbe();
        cluster.RunUntil(() => adapter.Latest.InRecovery == false, 1);
    }

    [Fact]
    public void KeepsProbing_WhenOnlyPostmasterHangs()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var adapter = cluster.CreateAdapter(cluster.A);
        adapter.RequestProbe();
        cluster.RunFor(1);
        cluster.A.Hang(HangKind.PostmasterOnly);
        adapter.RequestProbe();
        cluster.RunFor(1);
        var first = ((SqlReading.Answered)adapter.Latest.Sql).QueriedAt;
        adapter.RequestProbe();
        cluster.RunFor(1);
        Assert.True(((SqlReading.Answered)adapter.Latest.Sql).QueriedAt > first);
        var slots = adapter.ChangeSlotsAsync([new SlotChange.CreatePhysical("x")], SimPostgresFixture.NoCancellation);
        Assert.False(cluster.Await(slots).Succeeded); // Changing slots needs a new connection.
    }

    [Fact]
    public void ReportsUnreadableDirectory_WhenDiskHangsForTwoSeconds()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var adapter = cluster.CreateAdapter(cluster.A);
        cluster.RunFor(1);
        cluster.A.Hang(HangKind.Disk);
        adapter.RequestProbe();
        cluster.RunFor(1.9);
        Assert.IsType<DataDirectory.Initialized>(adapter.Latest.Directory);
        cluster.RunUntil(() => adapter.Latest.Directory is DataDirectory.Unreadable, 0.2);
        Assert.False(
            cluster.Await(
                adapter.WaitForControlStateAsync(
                    [ControlState.InProduction],
                    cluster.Now(cluster.A) + TimeSpan.FromSeconds(1),
                    SimPostgresFixture.NoCancellation
                )
            )
        );
        cluster.A.Resume();
        cluster.RunFor(3); // The blocked probe must time out first.
        adapter.RequestProbe();
        cluster.RunUntil(() => adapter.Latest.Directory is DataDirectory.Initialized, 1);
    }

    [Fact]
    public void NoticesExitOnlyAfterThaw_WhenAgentIsFrozen()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var adapter = cluster.CreateAdapter(cluster.A);
        cluster.RunFor(1);
        cluster.GetAgentProcess(cluster.A).Freeze();
        var exit = adapter.WaitForExitAsync(Instant.Never, SimPostgresFixture.NoCancellation);
        cluster.A.KillAllProcesses();
        cluster.RunFor(30);
        Assert.True(adapter.Latest.IsRunning && !exit.IsCompleted);
        cluster.GetAgentProcess(cluster.A).Thaw();
        Assert.True(cluster.Await(exit));
        Assert.False(adapter.Latest.IsRunning);
    }

    [Fact]
    public void LeavesServerStarting_WhenAgentDies()
    {
        var cluster = new SimPostgresFixture();
        cluster.Bootstrap();
        cluster.CreateAdapter(cluster.A).Signal(StopMode.Fast);
        cluster.RunUntil(() => !cluster.A.HasProcesses, 10);
        var adapter = cluster.CreateAdapter(cluster.A);
        var start = adapter.StartAsync(
            new(AsPrimary: true, Follow: null),
            Instant.Never,
            TimeSpan.FromMinutes(1),
            SimPostgresFixture.NoCancellation
        );
        cluster.RunUntil(() => cluster.A.HasProcesses, 1);
        cluster.GetAgentProcess(cluster.A).Kill();
        cluster.RunUntil(() => cluster.A.IsWritable, 5);
        cluster.RunFor(5);
        Assert.False(start.IsCompleted);
        Assert.True(cluster.CreateAdapter(cluster.A).Latest.IsRunning); // The next agent adopts the server.
    }

    [Fact]
    public void WritesFilesButDoesNotStart_WhenDeadlineHasPassed()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.CreateAdapter(cluster.B).Signal(StopMode.Fast);
        cluster.RunUntil(() => !cluster.B.HasProcesses, 10);
        var start = cluster
            .CreateAdapter(cluster.B)
            .StartAsync(
                new(AsPrimary: true, Follow: null),
                cluster.Now(cluster.B),
                TimeSpan.FromMinutes(1),
                SimPostgresFixture.NoCancellation
            );
        Assert.Equal(StartOutcome.DeadlinePassed, cluster.Await(start).Outcome);
        Assert.False(cluster.B.HasProcesses || cluster.B.Directory.HasStandbySignal);
    }

    [Fact]
    public void StartsLate_WhenFrozenAfterDeadlineCheck()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.KillAllProcesses();
        var adapter = cluster.CreateAdapter(cluster.A);
        adapter.BeforeEffect = effect => cluster.GetAgentProcess(cluster.A).Freeze();
        var start = adapter.StartAsync(
            new(AsPrimary: true, Follow: null),
            cluster.Now(cluster.A) + TimeSpan.FromSeconds(1),
            TimeSpan.FromMinutes(1),
            SimPostgresFixture.NoCancellation
        );
        cluster.RunFor(10);
        Assert.False(cluster.A.HasProcesses);
        cluster.GetAgentProcess(cluster.A).Thaw();
        // The server starts despite the deadline. Stopping it is the lease guard's job.
        Assert.Equal(StartOutcome.Running, cluster.Await(start).Outcome);
    }

    [Fact]
    public void KillsServer_WhenFencedDuringStart()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.KillAllProcesses();
        var adapter = cluster.CreateAdapter(cluster.A);
        adapter.BeforeEffect = _ => adapter.Kill();
        var start = adapter.StartAsync(
            new(AsPrimary: true, Follow: null),
            Instant.Never,
            TimeSpan.FromMinutes(1),
            SimPostgresFixture.NoCancellation
        );
        Assert.Equal(StartOutcome.DeadlinePassed, cluster.Await(start).Outcome);
        Assert.False(cluster.A.HasProcesses);
    }

    [Fact]
    public void SharesOneQueryAmongConcurrentProbes()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var adapter = cluster.CreateAdapter(cluster.A);
        var until = cluster.Now(cluster.A) + TimeSpan.FromSeconds(1);
        var probes = Enumerable
            .Range(0, 5)
            .Select(_ => adapter.ProbeAsync(until, SimPostgresFixture.NoCancellation))
            .ToList();
        var readings = probes.ConvertAll(cluster.Await);
        Assert.All(readings, reading => Assert.Same(readings[0].Sql, reading.Sql));
        var now = cluster.Now(cluster.A);
        var later = (SqlReading.Answered)
            cluster.Await(adapter.ProbeAsync(until, SimPostgresFixture.NoCancellation)).Sql;
        Assert.True(later.QueriedAt >= now);
    }

    [Fact]
    public void DoesNotRaiseChanged_WhenOnlyLsnAdvances()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var adapter = cluster.CreateAdapter(cluster.A);
        adapter.RequestProbe();
        cluster.RunFor(2);
        var changeCount = 0;
        adapter.Changed += () => changeCount++;
        cluster.Write(cluster.A);
        adapter.RequestProbe();
        cluster.RunFor(2);
        Assert.Equal(0, changeCount);
        cluster.B.KillAllProcesses();
        cluster.RunFor(1);
        adapter.RequestProbe();
        cluster.RunFor(2);
        Assert.Equal(1, changeCount); // A walsender has exited.
    }

    [Fact]
    public void RemembersTimeline_WhenWalReceiverExits()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.Await(
            cluster
                .CreateAdapter(cluster.B)
                .ChangeSlotsAsync([new SlotChange.CreatePhysical("c")], SimPostgresFixture.NoCancellation)
        );
        cluster.A.KillAllProcesses();
        cluster.Promote(cluster.B);
        var adapter = cluster.CreateAdapter(cluster.C);
        cluster.Await(
            adapter.ApplyAsync(
                new(IsPrimary: false, Follow: SimPostgresFixture.ToUpstream(cluster.B), Force: false),
                SimPostgresFixture.NoCancellation
            )
        );
        cluster.RunUntil(() => cluster.C.Directory.Branch == cluster.B.Directory.Branch, 10);
        cluster.Await(adapter.ProbeAsync(InOneSecond(cluster.C, cluster), SimPostgresFixture.NoCancellation));
        cluster.B.KillAllProcesses();
        cluster.RunFor(1);
        var remembered = (SqlReading.Answered)
            cluster.Await(adapter.ProbeAsync(InOneSecond(cluster.C, cluster), SimPostgresFixture.NoCancellation)).Sql;
        Assert.Equal((2u, ReplicationState.None), (remembered.Timeline.Value, remembered.ReplicationState));
        // A new adapter falls back to the replay timeline.
        Assert.Equal(2u, cluster.Query(cluster.C).Timeline.Value);
    }

    [Fact]
    public void ResumesCallerOnEventLoopWithoutThreadPool()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var loopContext = new SimLoopContext(cluster.GetAgentProcess(cluster.A));
        var adapter = cluster.CreateAdapter(cluster.A);
        var done = false;
        loopContext.Start(() => _ = RunJobAsync());
        cluster.RunUntil(() => done, 60);
        Assert.Null(loopContext.ForeignPostStackTrace);

        async Task RunJobAsync()
        {
            using var cancellation = new CancellationTokenSource();
            var wait = adapter.WaitForExitAsync(Instant.Never, cancellation.Token);
            cancellation.Cancel(); // Cancel on the event loop, as the agent does.
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => wait);
            adapter.Signal(StopMode.Fast);
            Assert.True(await adapter.WaitForNoClientBackendsAsync(Instant.Never, SimPostgresFixture.NoCancellation));
            adapter.Kill();
            Assert.True(await adapter.WaitForExitAsync(Instant.Never, SimPostgresFixture.NoCancellation));
            done = SynchronizationContext.Current == loopContext;
        }
    }

    private static Instant InOneSecond(SimPostgresServer server, SimPostgresFixture cluster) =>
        cluster.Now(server) + TimeSpan.FromSeconds(1);
}

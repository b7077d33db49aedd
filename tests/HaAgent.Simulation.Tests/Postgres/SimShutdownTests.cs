using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Tests.Postgres;

public class SimShutdownTests
{
    [Fact]
    public void SendsFinalWalToStandbys()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.Write(cluster.A);
        cluster.CreateAdapter(cluster.A).Signal(StopMode.Fast);
        cluster.RunUntil(() => !cluster.A.HasProcesses, 10);
        var facts = cluster.Await(cluster.CreateAdapter(cluster.A).ReadControlAsync(SimPostgresFixture.NoCancellation));
        Assert.Equal(ControlState.ShutDown, facts!.State);
        Assert.True(facts.FinalPosition.IsKnown && facts.FinalPosition < facts.EndOfCheckpoint);
        Assert.All([cluster.B, cluster.C], standby =>
            Assert.True(cluster.Query(standby).Received >= facts.FinalPosition)
        );
    }

    [Fact]
    public void UpdatesControlFileBeforeWaitingForStandbys()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.B.Hang(Simulation.Postgres.HangKind.AllProcesses);
        var adapter = cluster.CreateAdapter(cluster.A);
        adapter.Signal(StopMode.Fast);
        Assert.True(
            cluster.Await(
                adapter.WaitForControlStateAsync(
                    [ControlState.ShutDown],
                    cluster.Now(cluster.A) + TimeSpan.FromSeconds(5),
                    SimPostgresFixture.NoCancellation
                )
            )
        );
        cluster.RunFor(5);
        Assert.True(cluster.A.HasProcesses); // The walsender is still waiting.
        cluster.B.Resume();
        cluster.RunUntil(() => !cluster.A.HasProcesses, 2);
        Assert.True(cluster.B.Directory.Written >= cluster.A.Directory.Checkpoint!.End);
    }

    [Fact]
    public void Completes_AfterWalSenderTimeout()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.World.Network.CutBoth("a", "b");
        cluster.A.Signal(StopMode.Fast, "test");
        cluster.RunFor(30);
        Assert.True(cluster.A.HasProcesses);
        cluster.RunUntil(() => !cluster.A.HasProcesses, 60);
    }

    [Fact]
    public void RejectsClients_AfterBackendsExit()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.A.Faults.SlowNextStop(TimeSpan.FromSeconds(20));
        var adapter = cluster.CreateAdapter(cluster.A);
        adapter.Signal(StopMode.Fast);
        Assert.True(
            cluster.Await(
                adapter.WaitForNoClientBackendsAsync(
                    cluster.Now(cluster.A) + TimeSpan.FromSeconds(1),
                    SimPostgresFixture.NoCancellation
                )
            )
        );
        Assert.False(cluster.A.IsWritable);
        Assert.Null(cluster.Write(cluster.A, 5));
        var reading = cluster.Await(
            adapter.ProbeAsync(cluster.Now(cluster.A) + TimeSpan.FromSeconds(1), SimPostgresFixture.NoCancellation)
        );
        Assert.IsType<SqlReading.Rejecting>(reading.Sql);
        Assert.Equal(
            new ShutdownWait(ShutdownStage.Checkpoint),
            cluster.Await(adapter.GetShutdownWaitAsync(InOneSecond(cluster), SimPostgresFixture.NoCancellation))
        );
    }

    [Fact]
    public void WaitsForClients_InSmartMode()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var session = cluster.A.Connect("client")!;
        cluster.GetAgentProcess(cluster.A).Kill(); // The agent's own session is a client too.
        cluster.A.Signal(StopMode.Smart, "test");
        cluster.RunFor(20);
        var acknowledged = false;
        Assert.True(session.TryWrite(_ => acknowledged = true));
        cluster.RunUntil(() => acknowledged, 1);
        Assert.Null(cluster.Write(cluster.A));
        session.Close();
        cluster.RunUntil(() => !cluster.A.HasProcesses, 5);
        Assert.Equal(ControlState.ShutDown, cluster.A.Directory.State);
    }

    [Fact]
    public void RequiresCrashRecovery_AfterImmediateShutdown()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        var ack = cluster.Write(cluster.A)!;
        cluster.CreateAdapter(cluster.A).Signal(StopMode.Immediate);
        cluster.RunUntil(() => !cluster.A.HasProcesses, 0.02);
        Assert.Equal(ControlState.InProduction, cluster.A.Directory.State);
        Assert.Equal(StartOutcome.Running, cluster.Start(cluster.A, asPrimary: true).Outcome);
        Assert.Equal(1, cluster.World.Coverage["crash recovery"]);
        Assert.True(cluster.A.Contains(ack));
    }

    [Fact]
    public void RecordsMinimumRecoveryPoint_OnStandby()
    {
        var cluster = SimPostgresFixture.CreateStreaming();
        cluster.Write(cluster.A);
        cluster.RunFor(1);
        cluster.CreateAdapter(cluster.B).Signal(StopMode.Fast);
        cluster.RunUntil(() => !cluster.B.HasProcesses, 5);
        var facts = cluster.Await(
            cluster.CreateAdapter(cluster.B).ReadControlAsync(SimPostgresFixture.NoCancellation)
        )!;
        Assert.Equal(ControlState.ShutDownInRecovery, facts.State);
        Assert.Equal(cluster.B.Directory.Written, facts.MinimumRecoveryEnd.Lsn);
        Assert.False(facts.FinalPosition.IsKnown);
    }

    [Fact]
    public void SwitchesWalSegment_WhenArchivingIsOn()
    {
        var cluster = SimPostgresFixture.CreateStreaming(configure: c => c.Environment.Archive = new());
        cluster.CreateAdapter(cluster.A).Signal(StopMode.Fast);
        cluster.RunUntil(() => !cluster.A.HasProcesses, 10);
        var facts = cluster.Await(
            cluster.CreateAdapter(cluster.A).ReadControlAsync(SimPostgresFixture.NoCancellation)
        )!;
        Assert.True(facts.FinalPosition < facts.Checkpoint.Lsn);
    }

    private static Instant InOneSecond(SimPostgresFixture cluster) => cluster.Now(cluster.A) + TimeSpan.FromSeconds(1);
}

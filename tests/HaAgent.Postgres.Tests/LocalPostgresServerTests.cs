using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

[Quick]
public class LocalPostgresServerTests
{
    [Fact]
    public async Task InitializesStartsProbesAndStops()
    {
        await using var a = await TestServer.OpenAsync();
        Assert.IsType<DataDirectory.Empty>(a.Server.Latest.Directory);
        Assert.IsType<ServerProcess.None>(a.Server.Latest.Process);

        TestServer.AssertSucceeded(await a.Server.InitializeAsync(TestServer.Cancellation));
        await a.StartAsync(asPrimary: true);
        TestServer.AssertSucceeded(await a.Server.CompleteBootstrapAsync(TestServer.Cancellation));

        var sql = await a.ProbeAsync();
        Assert.False(sql.InRecovery);
        Assert.Equal(1u, sql.Timeline.Value);
        Assert.True(sql.Flushed.IsKnown);
        Assert.Equal(
            "t",
            await a.QueryAsync("SELECT rolreplication::text::char(1) FROM pg_roles WHERE rolname = 'replicator'")
        );

        await a.StopAsync();
        var facts = await a.Server.ReadControlAsync(TestServer.Cancellation);
        Assert.Equal(ControlState.ShutDown, facts!.State);
        Assert.Equal(facts.Checkpoint.Lsn, facts.FinalPosition);
        Assert.True(facts.EndOfCheckpoint > facts.FinalPosition);
        Assert.True(facts.HasChecksumsOrWalLogHints);
    }

    [Fact]
    public async Task CreatesAndPromotesReplica()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.QueryAsync("CREATE TABLE t AS SELECT 1 AS x");
        await using var b = await a.StartReplicaAsync("b");
        await Eventually.HoldsAsync(
            "b streams",
            TestServer.WaitTimeout,
            async () => (await b.ProbeAsync()).IsStreaming,
            TestServer.Cancellation
        );
        await a.WaitForWalSenderAsync(b);
        var replica = await b.ProbeAsync();
        Assert.True(replica.InRecovery);
        Assert.Equal(1u, replica.Timeline.Value);
        Assert.True(replica.Received.IsKnown);
        var sender = Assert.Single((await a.ProbeAsync()).WalSenders);
        Assert.Equal(
            ("b", "replicator", WalSenderState.Streaming),
            (sender.ApplicationName, sender.User, sender.State)
        );
        Assert.True((await a.ProbeAsync()).Slots.Single(slot => slot.Name == "b").Active);

        await a.StopAsync();
        TestServer.AssertSucceeded(
            await b.Server.PromoteAsync(default, TestServer.DeadlineIn(30), TestServer.Cancellation)
        );
        Assert.True(
            await b.Server.WaitForControlStateAsync(
                [ControlState.InProduction],
                TestServer.DeadlineIn(20),
                TestServer.Cancellation
            )
        );
        await Eventually.HoldsAsync(
            "b is primary",
            TestServer.WaitTimeout,
            async () => !(await b.ProbeAsync()).InRecovery,
            TestServer.Cancellation
        );
        Assert.Equal(2u, (await b.ProbeAsync()).Timeline.Value);
        Assert.Equal("1", await b.QueryAsync("SELECT x FROM t"));
    }
}

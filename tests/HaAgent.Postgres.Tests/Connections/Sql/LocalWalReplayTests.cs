using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Connections.Sql;

/// <summary>
/// A restarted standby accepts queries long before it has replayed its local WAL. Until then, the agent must not treat
/// the reported LSN as the end of the standby's WAL (S4 in docs/develop/invariants.md).
/// </summary>
public class LocalWalReplayTests
{
    [Fact]
    public async Task ReportsLocalReplayUntilEndOfWal()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        var baseConf = Path.Combine(b.Options.DataDirectory, "postgresql.base.conf");
        // Delay the replay of commits for as long as the test needs.
        await File.AppendAllTextAsync(baseConf, "\nrecovery_min_apply_delay = '1h'\n", TestServer.Cancellation);
        await b.QueryAsync("SELECT pg_reload_conf()");
        await Eventually.HoldsAsync(
            "b has reloaded",
            TestServer.WaitTimeout,
            async () => await b.QueryAsync("SHOW recovery_min_apply_delay") == "1h",
            TestServer.Cancellation
        );
        await a.QueryAsync("CREATE TABLE t AS SELECT generate_series(1, 1000) AS x");
        var end = (await a.ProbeAsync()).Flushed;
        await Eventually.HoldsAsync(
            "b has received it",
            TestServer.WaitTimeout,
            async () => (await b.ProbeAsync()).Received >= end,
            TestServer.Cancellation
        );
        // While streaming, the standby reports the end of its WAL.
        Assert.False((await b.ProbeAsync()).IsReplayingLocalWal);
        await b.StopAsync();

        await b.StartAsync(asPrimary: false);
        var started = await b.ProbeAsync();
        Assert.True(started.Position < end, "all was replayed at once");
        Assert.True(started.IsReplayingLocalWal);

        await File.AppendAllTextAsync(baseConf, "recovery_min_apply_delay = 0\n", TestServer.Cancellation);
        await b.QueryAsync("SELECT pg_reload_conf()");
        await Eventually.HoldsAsync(
            "b has replayed its local WAL",
            TestServer.WaitTimeout,
            async () => !(await b.ProbeAsync()).IsReplayingLocalWal,
            TestServer.Cancellation
        );
        Assert.True((await b.ProbeAsync()).Position >= end);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Slow]
    public async Task StopsReportingLocalReplay_WhenUpstreamIsAbsent(bool hasUpstream)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.StopAsync();
        await a.StopAsync();
        await b.StartAsync(asPrimary: false, hasUpstream ? a.Upstream : null);
        await Eventually.HoldsAsync(
            "b has replayed its local WAL",
            TestServer.WaitTimeout,
            async () => !(await b.ProbeAsync()).IsReplayingLocalWal,
            TestServer.Cancellation
        );
    }
}

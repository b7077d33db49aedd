using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// A restarted standby accepts queries long before it has replayed its local WAL. Its reported LSN must not be treated
/// as the end of its WAL (S4 in docs/invariants.md).
/// </summary>
public class A_standby_that_replays_its_own_WAL
{
    [Fact]
    public async Task Says_that_it_has_more_until_it_has_come_to_the_end()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        var ownFile = Path.Combine(b.Options.DataDirectory, "postgresql.base.conf");
        // Delay the replay of commits for as long as the test needs.
        await File.AppendAllTextAsync(ownFile, "\nrecovery_min_apply_delay = '1h'\n", TestServer.Stop);
        await b.AskAsync("SELECT pg_reload_conf()");
        await a.AskAsync("CREATE TABLE t AS SELECT generate_series(1, 1000) AS x");
        var end = (await a.ProbeAsync()).Flushed;
        await Eventually.HoldsAsync(
            "b has received it",
            TestServer.Soon,
            async () => (await b.ProbeAsync()).Received >= end,
            TestServer.Stop
        );
        // While streaming, the standby reports the end of its WAL.
        Assert.False((await b.ProbeAsync()).ReplaysOwnWal);
        await b.StopAsync();

        await b.StartAsync(asPrimary: false);
        var started = await b.ProbeAsync();
        Assert.True(started.Position < end, "all was replayed at once");
        Assert.True(started.ReplaysOwnWal);

        await File.AppendAllTextAsync(ownFile, "recovery_min_apply_delay = 0\n", TestServer.Stop);
        await b.AskAsync("SELECT pg_reload_conf()");
        await Eventually.HoldsAsync(
            "b has replayed its local WAL",
            TestServer.Soon,
            async () => !(await b.ProbeAsync()).ReplaysOwnWal,
            TestServer.Stop
        );
        Assert.True((await b.ProbeAsync()).Position >= end);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Does_not_say_so_when_it_has_nobody_to_follow_or_nobody_answers(bool hasUpstream)
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await b.StopAsync();
        await a.StopAsync();
        await b.StartAsync(asPrimary: false, hasUpstream ? a.Upstream : null);
        await Eventually.HoldsAsync(
            "b has replayed its local WAL",
            TestServer.Soon,
            async () => !(await b.ProbeAsync()).ReplaysOwnWal,
            TestServer.Stop
        );
    }
}

using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>After a start it answers long before it has replayed what is on its disk. Nobody may take the position that it tells for all it has.</summary>
public class A_standby_that_replays_its_own_WAL
{
    [Fact]
    public async Task Says_that_it_has_more_until_it_has_come_to_the_end() // S4
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        var ownFile = Path.Combine(b.Options.DataDirectory, "postgresql.base.conf");
        await File.AppendAllTextAsync(ownFile, "\nrecovery_min_apply_delay = '1h'\n", TestServer.Stop); // commits wait to be replayed as long as a test needs it
        await b.AskAsync("SELECT pg_reload_conf()");
        await a.AskAsync("CREATE TABLE t AS SELECT generate_series(1, 1000) AS x");
        var end = (await a.ProbeAsync()).Flushed;
        await Eventually.HoldsAsync(
            "b has received it",
            TestServer.Soon,
            async () => (await b.ProbeAsync()).Received >= end,
            TestServer.Stop
        );
        Assert.False((await b.ProbeAsync()).ReplaysOwnWal); // it streams, and tells all it has
        await b.StopAsync();

        await b.StartAsync(asPrimary: false);
        var started = await b.ProbeAsync();
        Assert.True(started.Position < end, "all was replayed at once");
        Assert.True(started.ReplaysOwnWal);

        await File.AppendAllTextAsync(ownFile, "recovery_min_apply_delay = 0\n", TestServer.Stop);
        await b.AskAsync("SELECT pg_reload_conf()");
        await Eventually.HoldsAsync(
            "b has come to the end",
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
            "b has come to the end",
            TestServer.Soon,
            async () => !(await b.ProbeAsync()).ReplaysOwnWal,
            TestServer.Stop
        );
    }
}

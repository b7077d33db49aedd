using System.Globalization;
using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;
using static HaAgent.Shared.Servers.DivergenceSetup;

namespace HaAgent.Postgres.Tests.Replication.Rewind;

public class IdleLeaderRewindTests
{
    [Theory]
    [InlineData("SELECT pg_switch_wal()")]
    [InlineData("BEGIN; SELECT pg_logical_emit_message(false, '', ''); ROLLBACK")]
    [Slow]
    public async Task BecomesConsistent_WhenLeaderWritesNothingAfter(string lastStatement)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b", configuration =>
            configuration["postgresql"]!["parameters"]!["autovacuum"] = false
        );
        await DivergeAsync(a, b);
        await a.StopAsync();

        // The background writer would log a snapshot of the running transactions within 15 s, and so end the wait.
        var writer = await b.QueryAsync("SELECT pid FROM pg_stat_activity WHERE backend_type = 'background writer'");
        LinuxProcesses.Suspend(int.Parse(writer!, CultureInfo.InvariantCulture));
        await b.QueryAsync(lastStatement);
        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Cancellation);

        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await FollowAsync(a, b);
        await a.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation);

        // Nothing is written unless it is needed. pg_rewind 13 writes WAL itself, which may be enough.
        var commits = a.Log.Lines.Count(line => line.Contains("Committed an empty", StringComparison.Ordinal));
        Assert.InRange(commits, PostgresInstallation.Major > 13 ? 1 : 0, 1);
    }
}

using System.Text.Json.Nodes;
using HaAgent.Core.Effects;
using HaAgent.Core.Server;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// PostgreSQL reports a pause by the operator and a pause caused by too low a limit in the same way. The agent must
/// distinguish them.
/// </summary>
public class A_pause_of_replay
{
    private const string EndsInstead = "PostgreSQL 13 shuts down instead of pausing";

    [Fact]
    public async Task That_an_operator_asked_for_stays()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await b.AskAsync("SELECT pg_wal_replay_pause()");
        await PausedAsync(b);

        TestServer.Succeeds(await b.Server.ResumeReplayAsync(TestServer.Stop));

        Assert.True((await b.ProbeAsync()).ReplayPaused);
    }

    [Fact]
    public async Task That_PostgreSQL_makes_for_want_of_a_larger_limit_ends_with_a_restart()
    {
        Assert.SkipWhen(PostgresInstallation.Major < 14, EndsInstead);
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await RaiseLimitAsync(a);
        await PausedAsync(b);

        // The result is ignored, because the server may exit before it responds.
        await b.Server.ResumeReplayAsync(TestServer.Stop);

        Assert.True(await b.Server.WaitForExitAsync(TestServer.In(30), TestServer.Stop), "the server did not exit");
        Assert.Contains(b.Log.Lines, line =>
            line.Contains("max_connections is 100 here and 120 on the primary", StringComparison.Ordinal)
        );
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("120", await b.AskAsync("SHOW max_connections"));
        Assert.False((await b.ProbeAsync()).ReplayPaused);
    }

    /// <summary>
    /// Archived WAL is still replayed after a promotion request. If replay pauses then, PostgreSQL neither promotes nor
    /// exits, and rejects attempts to resume.
    /// </summary>
    [Fact]
    public async Task That_PostgreSQL_makes_does_not_hold_up_a_promotion_for_ever()
    {
        Assert.SkipWhen(PostgresInstallation.Major < 14, EndsInstead);
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await b.AskAsync($"ALTER SYSTEM SET restore_command = 'cp \"{a.Options.DataDirectory}/pg_wal/%f\" %p'");
        await b.AskAsync("SELECT pg_reload_conf()");
        await b.AskAsync("SELECT pg_wal_replay_pause()");
        await PausedAsync(b);
        await RaiseLimitAsync(a);
        await a.StopAsync();

        // This job performs no clean stop, so it needs no before_stop hook.
        var steps = new JobSteps(b.Server, beforeStop: null!, TestServer.Clock);
        var halted = Assert.IsType<JobResult.Failed>(
            await steps.PromoteAsync(new(default, TestServer.In(30)), _ => { }, TestServer.Stop)
        );
        Assert.Contains("replay had halted", halted.Detail, StringComparison.Ordinal);
        Assert.IsType<ServerProcess.None>(b.Server.Latest.Process);

        await b.StartAsync(asPrimary: false);
        Assert.Equal("120", await b.AskAsync("SHOW max_connections"));
        Assert.IsType<JobResult.Done>(
            await steps.PromoteAsync(new(default, TestServer.In(30)), _ => { }, TestServer.Stop)
        );
        Assert.False((await b.ProbeAsync()).InRecovery);
    }

    /// <summary>Raises the primary's <c>max_connections</c> above the replica's.</summary>
    private static async Task RaiseLimitAsync(TestServer primary)
    {
        await primary.StopAsync();
        primary.Server.Configure(
            primary.Options,
            new JsonObject
            {
                ["postgresql"] = new JsonObject { ["parameters"] = new JsonObject { ["max_connections"] = 120 } },
            }
        );
        await primary.StartAsync(asPrimary: true);
    }

    private static Task PausedAsync(TestServer server) =>
        Eventually.HoldsAsync(
            "replay is paused",
            TestServer.Soon,
            async () =>
                (await server.Server.ProbeAsync(TestServer.In(5), TestServer.Stop)).Sql
                    is SqlReading.Answered { ReplayPaused: true },
            TestServer.Stop
        );
}

using System.Text.Json.Nodes;
using HaAgent.Core.Effects;
using HaAgent.Core.Server;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests;

/// <summary>To the server, a pause that an operator asked for and its own halt are one; to the operator they are not.</summary>
public class A_pause_of_replay
{
    private const string EndsInstead = "PostgreSQL 13 ends instead of pausing";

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

        await b.Server.ResumeReplayAsync(TestServer.Stop); // it may be gone before it can answer

        Assert.True(await b.Server.WaitForExitAsync(TestServer.In(30), TestServer.Stop), "the server goes on");
        Assert.Contains(b.Log.Lines, line =>
            line.Contains("max_connections is 100 here and 120 on the primary", StringComparison.Ordinal)
        );
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("120", await b.AskAsync("SHOW max_connections"));
        Assert.False((await b.ProbeAsync()).ReplayPaused);
    }

    /// <summary>
    /// What comes from an archive is replayed after the order to promote. Where PostgreSQL halts then, it neither promotes nor ends nor lets
    /// anybody resume replay.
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

        var steps = new JobSteps(b.Server, beforeStop: null!, TestServer.Clock); // nothing is stopped in order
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

    /// <summary>To more than its replica has.</summary>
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

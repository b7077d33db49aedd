using System.Text.Json.Nodes;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests.Server.Lifecycle;

/// <summary>
/// Replay pauses either at the operator's request, or because a limit such as <c>max_connections</c> is lower than on
/// the primary. PostgreSQL reports both cases in the same way, but the agent must distinguish them.
/// </summary>
public class PausedReplayTests
{
    private const string SkipReason = "PostgreSQL 13 shuts down instead of pausing";

    [Fact]
    public async Task StaysPaused_WhenOperatorPausedReplay()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.QueryAsync("SELECT pg_wal_replay_pause()");
        await WaitForPauseAsync(b);

        TestServer.AssertSucceeded(await b.Server.ResumeReplayAsync(TestServer.Cancellation));

        Assert.True((await b.ProbeAsync()).ReplayPaused);
    }

    [Fact]
    [Slow]
    public async Task Restarts_WhenPrimaryHasHigherLimit()
    {
        Assert.SkipWhen(PostgresInstallation.Major < 14, SkipReason);
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await RaiseLimitAsync(a);
        await WaitForPauseAsync(b);

        // The result is ignored, because the server may exit before it responds.
        await b.Server.ResumeReplayAsync(TestServer.Cancellation);

        Assert.True(
            await b.Server.WaitForExitAsync(TestServer.DeadlineIn(30), TestServer.Cancellation),
            "the server did not exit"
        );
        Assert.Contains(b.Log.Lines, line =>
            line.Contains("max_connections is 100 here and 120 on the primary", StringComparison.Ordinal)
        );
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("120", await b.QueryAsync("SHOW max_connections"));
        Assert.False((await b.ProbeAsync()).ReplayPaused);
    }

    /// <summary>
    /// A standby still replays archived WAL after a promotion request. If replay pauses at that point, PostgreSQL
    /// neither promotes nor exits, and it rejects attempts to resume. The agent must therefore stop the server.
    /// </summary>
    [Fact]
    [Slow]
    public async Task DoesNotBlockPromotion_WhenPrimaryHasHigherLimit()
    {
        Assert.SkipWhen(PostgresInstallation.Major < 14, SkipReason);
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.QueryAsync($"ALTER SYSTEM SET restore_command = 'cp \"{a.Options.DataDirectory}/pg_wal/%f\" %p'");
        await b.QueryAsync("SELECT pg_reload_conf()");
        await b.QueryAsync("SELECT pg_wal_replay_pause()");
        await WaitForPauseAsync(b);
        await RaiseLimitAsync(a);
        await a.StopAsync();

        // This job performs no clean stop, so it needs no before_stop hook.
        var steps = b.CreatePromotionSteps();
        var halted = Assert.IsType<JobResult.Failed>(
            await steps.PromoteAsync(new(default, TestServer.DeadlineIn(30)), TestServer.Cancellation)
        );
        Assert.Contains("replay was paused", halted.Detail, StringComparison.Ordinal);
        Assert.IsType<ServerProcess.None>(b.Server.Latest.Process);

        await b.StartAsync(asPrimary: false);
        Assert.Equal("120", await b.QueryAsync("SHOW max_connections"));
        Assert.IsType<JobResult.Done>(
            await steps.PromoteAsync(new(default, TestServer.DeadlineIn(30)), TestServer.Cancellation)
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

    private static Task WaitForPauseAsync(TestServer server) =>
        Eventually.HoldsAsync(
            "replay is paused",
            TestServer.WaitTimeout,
            async () =>
                (await server.Server.ProbeAsync(TestServer.DeadlineIn(5), TestServer.Cancellation)).Sql
                    is SqlReading.Answered { ReplayPaused: true },
            TestServer.Cancellation
        );
}

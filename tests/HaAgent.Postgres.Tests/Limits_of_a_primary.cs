using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests;

/// <summary>A standby cannot run with lower limits, such as <c>max_connections</c>, than its primary had.</summary>
public class Limits_of_a_primary
{
    [Fact]
    public async Task That_are_lowered_reach_a_standby_after_the_primary()
    {
        await using var a = await TestServer.PrimaryAsync(dynamicConfig: MaxConnections(120));
        await using var b = await a.ReplicaAsync("b", dynamicConfig: MaxConnections(120));
        Assert.Equal("120", await b.AskAsync("SHOW max_connections"));

        a.Server.Configure(a.Options, MaxConnections(50));
        b.Server.Configure(b.Options, MaxConnections(50));
        Assert.Equal([new("max_connections", "120", "50")], await PendingAsync(a, follow: null));
        Assert.Equal([new("max_connections", "120", "50")], await PendingAsync(b, a.Upstream));

        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("120", await b.AskAsync("SHOW max_connections"));
        Assert.Equal([new("max_connections", "120", "50")], await PendingAsync(b, a.Upstream));

        await a.StopAsync();
        await a.StartAsync(asPrimary: true);
        Assert.Equal("50", await a.AskAsync("SHOW max_connections"));
        await CaughtUpAsync(a, b);
        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("50", await b.AskAsync("SHOW max_connections"));
        Assert.Empty(await PendingAsync(b, a.Upstream));
    }

    [Fact]
    public async Task That_are_raised_are_taken_over_by_a_standby_that_ends_over_them()
    {
        await using var a = await TestServer.PrimaryAsync(dynamicConfig: MaxConnections(60));
        await using var b = await a.ReplicaAsync("b", dynamicConfig: MaxConnections(60));
        await a.StopAsync();
        a.Server.Configure(a.Options, MaxConnections(150));
        await a.StartAsync(asPrimary: true);
        if (PostgresInstallation.Major >= 14) // Earlier versions shut down instead of pausing.
        {
            await Eventually.HoldsAsync(
                "b has paused replay",
                TestServer.Soon,
                async () => (await b.ProbeAsync()).ReplayPaused,
                TestServer.Stop
            );
            // The result is ignored, because the server may exit before it responds.
            await b.Server.ResumeReplayAsync(TestServer.Stop);
        }

        Assert.True(await b.Server.WaitForExitAsync(TestServer.In(30), TestServer.Stop));
        await b.StartAsync(asPrimary: false, a.Upstream);

        Assert.Equal("150", await b.AskAsync("SHOW max_connections"));
        Assert.Equal([new("max_connections", "150", "60")], await PendingAsync(b, a.Upstream));
    }

    private static async Task<IEnumerable<PendingParameter>> PendingAsync(TestServer server, Upstream? follow)
    {
        var applied = await server.Server.ApplyAsync(
            new(IsPrimary: follow is null, follow, Force: false),
            TestServer.Stop
        );
        Assert.True(applied.Done, applied.Detail);
        return applied.PendingRestart;
    }

    private static async Task CaughtUpAsync(TestServer primary, TestServer standby)
    {
        var there = (await primary.ProbeAsync()).Flushed;
        await Eventually.HoldsAsync(
            "the standby has caught up",
            TestServer.Soon,
            async () => (await standby.ProbeAsync()).Replayed.Value >= there.Value,
            TestServer.Stop
        );
    }

    private static JsonObject MaxConnections(int number) =>
        PostgresTestConfig.WithParameters(("max_connections", $"{number}"));
}

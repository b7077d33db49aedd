using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests.Configuration.Reconfiguration;

/// <summary>
/// A standby cannot run if a limit such as <c>max_connections</c> is lower than the value that its primary used.
/// </summary>
public class HotStandbyLimitTests
{
    [Fact]
    [Slow]
    public async Task LowersLimitOnStandbyOnlyAfterPrimary()
    {
        await using var a = await TestServer.StartPrimaryAsync(dynamicConfig: MaxConnections(120));
        await using var b = await a.StartReplicaAsync("b", dynamicConfig: MaxConnections(120));
        Assert.Equal("120", await b.QueryAsync("SHOW max_connections"));

        a.Server.Configure(a.Options, MaxConnections(50));
        b.Server.Configure(b.Options, MaxConnections(50));
        Assert.Equal([new("max_connections", "120", "50")], await GetPendingRestartAsync(a, follow: null));
        Assert.Equal([new("max_connections", "120", "50")], await GetPendingRestartAsync(b, a.Upstream));

        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("120", await b.QueryAsync("SHOW max_connections"));
        Assert.Equal([new("max_connections", "120", "50")], await GetPendingRestartAsync(b, a.Upstream));

        await a.StopAsync();
        await a.StartAsync(asPrimary: true);
        Assert.Equal("50", await a.QueryAsync("SHOW max_connections"));
        await DivergenceSetup.WaitForCatchUpAsync(replica: b, primary: a);
        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("50", await b.QueryAsync("SHOW max_connections"));
        Assert.Empty(await GetPendingRestartAsync(b, a.Upstream));
    }

    [Fact]
    public async Task AdoptsHigherLimitOfPrimaryAtRestart()
    {
        await using var a = await TestServer.StartPrimaryAsync(dynamicConfig: MaxConnections(60));
        await using var b = await a.StartReplicaAsync("b", dynamicConfig: MaxConnections(60));
        await a.StopAsync();
        a.Server.Configure(a.Options, MaxConnections(150));
        await a.StartAsync(asPrimary: true);
        if (PostgresInstallation.Major >= 14) // Earlier versions shut down instead of pausing.
        {
            await Eventually.HoldsAsync(
                "b has paused replay",
                TestServer.WaitTimeout,
                async () => (await b.ProbeAsync()).ReplayPaused,
                TestServer.Cancellation
            );
            // The result is ignored, because the server may exit before it responds.
            await b.Server.ResumeReplayAsync(TestServer.Cancellation);
        }

        Assert.True(await b.Server.WaitForExitAsync(TestServer.DeadlineIn(30), TestServer.Cancellation));
        await b.StartAsync(asPrimary: false, a.Upstream);

        Assert.Equal("150", await b.QueryAsync("SHOW max_connections"));
        Assert.Equal([new("max_connections", "150", "60")], await GetPendingRestartAsync(b, a.Upstream));
    }

    private static async Task<IEnumerable<PendingParameter>> GetPendingRestartAsync(TestServer server, Upstream? follow)
    {
        var applied = await server.Server.ApplyAsync(
            new(IsPrimary: follow is null, follow, Force: false),
            TestServer.Cancellation
        );
        Assert.True(applied.Succeeded, applied.Detail);
        return applied.PendingRestart;
    }

    private static JsonObject MaxConnections(int number) =>
        PostgresTestConfig.WithParameters(("max_connections", $"{number}"));
}

using HaAgent.Core.Server;
using HaAgent.Postgres.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests.Sql;

public class SessionSettingsTests
{
    [Fact]
    public async Task ProbeSucceeds_WhenIdleSessionTimeoutIsSet()
    {
        Assert.SkipWhen(PostgresInstallation.Major < 14, "idle_session_timeout is new in PostgreSQL 14");
        await using var server = await TestServer.StartPrimaryAsync(change: configuration =>
            configuration["postgresql"]!["parameters"]!["idle_session_timeout"] = "1ms"
        );

        // The agent can disable the timeout only after it has read the server's version from the PID file. The first
        // probe may run before that, so wait for two probes.
        await WaitForRegularProbeAsync(server);
        await WaitForRegularProbeAsync(server);

        for (var probe = 0; probe < 3; probe++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), TestServer.Cancellation);
            var reading = await server.Server.ProbeAsync(TestServer.DeadlineIn(5), TestServer.Cancellation);
            Assert.True(reading.Sql is SqlReading.Answered, $"probe {probe}: {reading.Sql}");
        }
    }

    private static Task WaitForRegularProbeAsync(TestServer server)
    {
        var before = server.Server.Latest.Sql;
        return Eventually.HoldsAsync(
            "a regular probe succeeds",
            TestServer.WaitTimeout,
            IsAnswered,
            TestServer.Cancellation
        );

        bool IsAnswered()
        {
            server.Server.RequestProbe();
            return server.Server.Latest.Sql is SqlReading.Answered latest && !ReferenceEquals(latest, before);
        }
    }
}

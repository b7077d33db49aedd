using HaAgent.Core.Server;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests;

public class SessionSettingsTests
{
    [Fact]
    public async Task ProbeIsAnswered_WhenIdleSessionsTimeOut()
    {
        Assert.SkipWhen(PostgresInstallation.Major < 14, "idle_session_timeout is new in PostgreSQL 14");
        await using var server = await TestServer.PrimaryAsync(
            change: configuration => configuration["postgresql"]!["parameters"]!["idle_session_timeout"] = "1ms");

        for (var probe = 0; probe < 3; probe++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), TestServer.Stop);
            var reading = await server.Server.ProbeAsync(TestServer.In(5), TestServer.Stop);
            Assert.IsType<SqlReading.Answered>(reading.Sql);
        }
    }
}

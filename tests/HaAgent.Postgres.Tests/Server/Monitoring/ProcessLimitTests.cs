using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

public class ProcessLimitTests
{
    [Fact]
    public async Task ReportsHealthyServer_WhenPostmasterCannotFork()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.RestartAgentAsync(); // Only the session of the periodic poll is opened again.
        await Eventually.HoldsAsync(
            "the poll has logged in",
            TestServer.WaitTimeout,
            () => a.Server.Latest.Sql is SqlReading.Answered,
            TestServer.Cancellation
        );

        await ExhaustedLimit.OfProcessesAsync(a.Pid);

        await Assert.ThrowsAnyAsync<Exception>(() => a.QueryAsync("SELECT 1"));
        await a.ProbeAsync();
        Assert.Equal(default, await a.Server.ProbeWritesAsync(TestServer.DeadlineIn(30)));
    }
}

using HaAgent.Postgres.Server.Processes;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Server.Control;

public class RenamedDirectoryTests
{
    [Fact]
    public async Task KillsServer_WhenDataDirectoryWasRenamedWhileRunning()
    {
        await using var server = await TestServer.StartPrimaryAsync();
        await server.RestartAgentAsync(); // The new agent has seen the server before the rename.
        var renamed = server.Options.DataDirectory + ".old";
        Directory.Move(server.Options.DataDirectory, renamed);
        Assert.NotEmpty(ProcScan.FindServerProcesses([renamed]));

        server.Server.Kill();

        Assert.True(await server.Server.WaitForExitAsync(TestServer.DeadlineIn(30), TestServer.Cancellation));
        Assert.Empty(ProcScan.FindServerProcesses([renamed]));
    }
}

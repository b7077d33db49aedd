using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Tests;

public class RenamedDirectoryTests
{
    [Fact]
    public async Task KillsServer_WhenDataDirectoryWasRenamedUnderIt()
    {
        await using var server = await TestServer.PrimaryAsync();
        await server.RestartAgentAsync(); // returns only after the agent has seen the server in its directory
        var renamed = server.Options.DataDirectory + ".old";
        Directory.Move(server.Options.DataDirectory, renamed);
        Assert.NotEmpty(ProcScan.MembersOf([renamed]));

        server.Server.Kill();

        Assert.True(await server.Server.WaitForExitAsync(TestServer.In(30), TestServer.Stop));
        Assert.Empty(ProcScan.MembersOf([renamed]));
    }
}

using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.Tests.Setup;

public class VersionTests
{
    /// <summary>
    /// Libraries and tests have the version 0.0.0. The executable must report its own version instead.
    /// </summary>
    [Fact]
    public async Task AgentReportsTheVersionOfTheBuild()
    {
        var result = await CommandRunner.RunAsync(AgentBinaries.ManagedAgent, ["--version"], TimeSpan.FromSeconds(60));

        Assert.Matches(@"^haagent (?!0\.0\.0)\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?\n$", result.EnsureSuccess().Out);
    }
}

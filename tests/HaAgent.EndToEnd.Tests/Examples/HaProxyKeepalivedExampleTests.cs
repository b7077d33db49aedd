namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>Runs docs/deployments/haproxy-keepalived.md.</summary>
public class HaProxyKeepalivedExampleTests() : DeploymentTestBase("haproxy-keepalived")
{
    [Fact]
    public async Task ServesWrites_ThroughSwitchoverAndLossOfHostAndProxy()
    {
        await InstallAsync($"{FloatingAddress}:5000");
        await SwitchOverAsync("with health checks only");
        await LoseAndRestoreLeaderHostAsync(mayLoseCommits: true);
        await KillActiveProxyAsync();

        await StopClientsAndAssertSafetyAsync();
    }
}

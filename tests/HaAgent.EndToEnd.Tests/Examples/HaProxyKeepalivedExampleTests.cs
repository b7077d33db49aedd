namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>Runs packaging/examples/haproxy-keepalived/README.md.</summary>
public class HaProxyKeepalivedExampleTests() : DeploymentTestBase("haproxy-keepalived")
{
    [Fact]
    public async Task ServesWrites_ThroughSwitchoverAndLossOfHostAndProxy()
    {
        await InstallAsync($"{FloatingAddress}:5000");
        await AssertEtcdRefusesStrangersAsync();
        await SwitchOverAsync("with health checks only");
        await LoseAndRestoreLeaderHostAsync();
        await KillActiveProxyAsync();

        await SwitchOverWithPushAsync();
        await StopClientsAndAssertSafetyAsync(writesAnswer: "yes");
    }

    private async Task SwitchOverWithPushAsync()
    {
        await Deployment.RunSectionAsync("Make HAProxy follow at once");

        await SwitchOverAsync("with the push");

        var leader = await WaitUntilHealthyAsync();
        foreach (var proxy in Deployment.Hosts.Where(host => host.Role == "proxy"))
        {
            await proxy.WaitForLogAsync($@"Server primary/{leader.Name} is UP.*changed from CLI");
        }
    }
}

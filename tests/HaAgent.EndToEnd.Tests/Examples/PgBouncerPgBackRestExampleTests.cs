namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>Runs packaging/examples/pgbouncer-pgbackrest/README.md.</summary>
public class PgBouncerPgBackRestExampleTests() : DeploymentTestBase("pgbouncer-pgbackrest")
{
    [Fact]
    public async Task ServesWritesAndRestores_ThroughUpgradeAndLossOfHostAndProxies()
    {
        await InstallAsync($"{FloatingAddress}:5000");
        await AssertEtcdRefusesStrangersAsync();
        await Deployment.RunSectionAsync("Take the first backup");
        await UpgradeAsync();
        await ReinitializeFromBackupAsync();

        await SwitchOverWithHandoverAsync();
        await KillLeadersPoolerAsync();
        await LoseAndRestoreLeaderHostAsync();
        await KillActiveProxyAsync();
        await StopClientsAndAssertSafetyAsync(writesAnswer: "yes");
        await RestoreToPointInTimeAsync();
    }

    private async Task UpgradeAsync()
    {
        var oldLeader = await WaitUntilHealthyAsync();
        var before = await oldLeader.QueryAsync("SELECT now()");

        await Deployment.RunSectionAsync("Upgrade to a new minor version");

        await WaitForCommitAsync();
        Assert.NotSame(oldLeader, await WaitUntilHealthyAsync());
        foreach (var server in Servers)
        {
            Assert.Equal("t", await server.QueryAsync($"SELECT pg_postmaster_start_time() > '{before}'"));
        }
    }

    private async Task ReinitializeFromBackupAsync()
    {
        var leader = await WaitUntilHealthyAsync();
        var replica = Servers.First(host => host != leader);

        await leader.RunAsync($"haagentctl reinit demo {replica.Name} --force");

        await replica.WaitForLogAsync("replica has been created using pgbackrest");
    }

    private async Task SwitchOverWithHandoverAsync()
    {
        await Deployment.RunSectionAsync("Hold the clients during a switchover");
        var leader = await WaitUntilHealthyAsync();
        foreach (var server in Servers)
        {
            await server.WaitUntilAsync($"grep host={leader.Address} /etc/pgbouncer/leader/databases.ini");
        }

        Assert.Equal(0, await SwitchOverAsync("through PgBouncer"));
    }

    private async Task KillLeadersPoolerAsync()
    {
        var leader = await WaitUntilHealthyAsync();

        await leader.KillAndKeepDownAsync("pgbouncer");

        await leader.WaitUntilAsync($"haagentctl list | grep '{leader.Name}: .*PgBouncer'");
        await leader.WaitForLogAsync(
            $"(?s)pgbouncer.service: Main process exited.*Server primary/{leader.Name} is DOWN"
        );
        await WaitForCommitAsync();
        await leader.RunAsync("systemctl start pgbouncer");
    }

    private async Task RestoreToPointInTimeAsync()
    {
        var leader = await WaitUntilHealthyAsync();
        await leader.QueryAsync("SET ROLE app; CREATE TABLE orders AS SELECT 42 AS id");
        var target = await leader.QueryAsync("SELECT now()");
        await leader.QueryAsync("DROP TABLE orders");

        var incomplete = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            Deployment.RunSectionAsync("Restore the cluster to a point in time", $"TARGET='{target}'")
        );
        Assert.Contains("These steps are not done:\n  back up ", incomplete.Message, StringComparison.Ordinal);
        await Deployment.RunSectionAsync("Complete the restore");

        await WaitUntilHealthyAsync();
        await Deployment.RunSectionAsync("Connect");
        foreach (var server in Servers)
        {
            Assert.Equal("42", await server.QueryAsync("TABLE orders"));
        }
    }
}

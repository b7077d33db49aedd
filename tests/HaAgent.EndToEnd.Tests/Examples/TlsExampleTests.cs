using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>Runs packaging/examples/tls/README.md.</summary>
public class TlsExampleTests() : DeploymentTestBase("tls")
{
    [Fact]
    public async Task ServesWritesOverTls_ThroughSwitchoverAndLossOfHostAndProxy()
    {
        await InstallAsync("10.0.0.21:5000");
        await AssertEtcdRefusesStrangersAsync();
        await AssertEveryConnectionNeedsTlsAsync();
        await WaitForPreferredStandbyAsync();
        await SwitchOverAsync("with health checks only");
        await ReinitializeFromReplicaAsync();
        await LoseAndRestoreLeaderHostAsync();
        await KillOnlyProxyAsync();
        await StopClientsAndAssertSafetyAsync(writesAnswer: "unknown");
    }

    private async Task AssertEveryConnectionNeedsTlsAsync()
    {
        var leader = await WaitUntilHealthyAsync();
        TestArtifacts.RecordMeasurement(
            "example tls, PostgreSQL",
            await leader.QueryAsync("SHOW server_version"),
            "18"
        );
        Assert.Equal(
            "2",
            await leader.QueryAsync("SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE ssl")
        );

        var refusals = await Deployment["proxy1"]
            .RunAsync(
                """
                psql 'host=db1 user=app sslmode=disable' 2>&1 || true
                request='POST /reload HTTP/1.0\r\nContent-Length: 0\r\n\r\n'
                printf "$request" | openssl s_client -quiet -connect db1:8008 2>&1 || true
                printf "$request" | openssl s_client -quiet -connect db1:2379 2>&1 || true
                """
            );
        Assert.Matches("(?s)no encryption.*HTTP/1.. 403.*alert (bad certificate|certificate required)", refusals);
    }

    /// <summary>Waits until the standby with the highest <c>sync_priority</c> is synchronous.</summary>
    private async Task WaitForPreferredStandbyAsync()
    {
        var leader = await WaitUntilHealthyAsync();
        var preferred = Servers.First(host => host != leader);
        await Eventually.HoldsAsync($"{preferred.Name} is the synchronous standby", Timeout, async () =>
            (await ListMembersAsync()).Any(member => member.Host == preferred && member.Role == "Sync Standby")
        );
    }

    /// <remarks>db3 is a standby, because the switchover has promoted a member with a higher priority.</remarks>
    private async Task ReinitializeFromReplicaAsync()
    {
        var leader = await WaitUntilHealthyAsync();
        var replica = Servers.First(host => host != leader);

        await leader.RunAsync($"haagentctl reinit demo {replica.Name} --force");

        await replica.WaitForLogAsync("trying to bootstrap from replica 'db3'");
        await replica.WaitForLogAsync("(?s)from replica 'db3'.*started streaming WAL");
    }
}

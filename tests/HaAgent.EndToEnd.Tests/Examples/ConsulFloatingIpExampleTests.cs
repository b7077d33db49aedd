using HaAgent.Testing;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>Runs packaging/examples/consul-floating-ip/README.md.</summary>
public class ConsulFloatingIpExampleTests() : DeploymentTestBase("consul-floating-ip")
{
    private const string Consul = ". /etc/profile.d/consul.sh; consul";

    [Fact]
    public async Task PoolersAndAddressFollowTheLeader_ThroughSwitchoverAndLossOfHostAndPooler()
    {
        await InstallAsync("10.0.0.21:6432", "10.0.0.22:6432");
        await AssertConsulRefusesStrangersAsync();
        var direct = (await Deployment.ExposeAsync($"{FloatingAddress}:5432")).ConnectionString;

        Assert.Equal(0, await SwitchOverAsync("through PgBouncer"));
        await AssertAddressAndServiceFollowLeaderAsync(direct);

        await LoseAndRestoreLeaderHostAsync();
        await AssertAddressAndServiceFollowLeaderAsync(direct);

        foreach (var pooler in Deployment.Hosts.Where(host => host.Role == "pooler"))
        {
            await pooler.KillAndKeepDownAsync("pgbouncer");
            await WaitForCommitAsync();
            await pooler.RunAsync("systemctl start pgbouncer");
        }

        await StopClientsAndAssertSafetyAsync(writesAnswer: "yes");
    }

    private async Task AssertConsulRefusesStrangersAsync()
    {
        await AssertRefusesStrangersAsync("-X PUT SCHEME://127.0.0.1:8501/v1/kv/x");
        var output = await Deployment["db1"].RunAsync($"consul kv put x 2>&1 || true; {Consul} info");
        Assert.Matches("(?s)connection refused.*encrypted = true", output);
    }

    private async Task AssertAddressAndServiceFollowLeaderAsync(string connectionString)
    {
        var leader = await WaitUntilHealthyAsync();
        Assert.Same(leader, await WaitForFloatingAddressAsync());
        await Eventually.HoldsAsync("the floating address leads to the primary", Timeout, async () =>
        {
            await using var connection = new NpgsqlConnection(connectionString);
            await connection.OpenAsync();
            await using var query = new NpgsqlCommand("SELECT pg_is_in_recovery()", connection);
            return await query.ExecuteScalarAsync() is false;
        });
        await leader.WaitUntilAsync(
            $"{Consul} watch -type=service -service=demo -tag=primary -passingonly=true | grep demo/{leader.Name}"
        );
    }
}

using System.Text.Json.Nodes;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Provisioning.Bootstrapping;

public class ExamplePasswordTests
{
    [Theory]
    [InlineData("postgresql.authentication.superuser", "change-me")]
    [InlineData("postgresql.authentication.replication", "change-me-2")]
    [InlineData("postgresql.authentication.rewind", "CHANGEME")]
    [InlineData("restapi.authentication", "change-me-operator")]
    [InlineData("haagent.pgbouncer.authentication", "change-me-pgbouncer")]
    public async Task NewClusterIsRefused(string path, string password)
    {
        await using var a = await TestServer.OpenAsync(change: SetPassword(path, password));

        var result = await a.Server.InitializeAsync(TestServer.Cancellation);

        Assert.False(result.Succeeded);
        Assert.Contains($"{path}.password: a new cluster cannot use", result.Detail, StringComparison.Ordinal);
        Assert.False(Directory.Exists(a.Options.DataDirectory));
    }

    [Fact]
    public async Task ExistingClusterStartsAndAcceptsMembers()
    {
        var change = SetPassword("restapi.authentication", "change-me");
        await using var a = await TestServer.StartPrimaryAsync(change: change);
        await using var b = await a.StartReplicaAsync("b", change);

        await a.WaitForWalSenderAsync(b);
        Assert.Equal("True", await b.QueryAsync("SELECT pg_is_in_recovery()"));
    }

    private static Action<JsonObject> SetPassword(string path, string password) =>
        configuration =>
        {
            var user = path.Split('.')
                .Aggregate((JsonNode)configuration, (node, key) => node[key] ??= new JsonObject());
            user["password"] = password;
        };
}

using HaAgent.Testing;
using HaAgent.Testing.Consul;
using HaAgent.Testing.Etcd;

namespace HaAgent.EndToEnd.Tests.Harness;

/// <summary>Checks the Consul cluster on which other tests rely.</summary>
public class ConsulServersTests
{
    [Fact]
    public async Task TracksSessionsAndRestoresSnapshots_WithTlsAndAcls()
    {
        using var directory = TempDirectory.Create("tls");
        var setup = new ConsulSetup
        {
            Servers = 3,
            UseAcls = true,
            Certificates = TestCertificates.Create(directory.Path),
        };
        await using var consul = await ConsulServers.StartAsync(setup);
        var client = await consul.StartClientAsync("a");
        await consul.RevokeTokenAsync(await consul.CreateTokenAsync());
        var session = await client.Api.PutAsync("session/create", """{"TTL":"30s","Behavior":"delete"}""");
        await client.Api.PutAsync($"kv/service/leader?acquire={session!["ID"]}", "a");
        var key = (await consul.ReadAsync("/service/leader"))!;
        Assert.InRange((await consul.GetRemainingTtlAsync(key)).TotalSeconds, 31, 59);

        await consul.SaveSnapshotAsync(directory.GetFilePath("snapshot"));
        var revision = await consul.GetRevisionAsync();
        await consul.RevokeLeaseAsync(key);
        Assert.Empty(await consul.ReadAllAsync("/service/"));
        Assert.True(await consul.GetRevisionAsync() > revision);
        Assert.True(await consul.GetRemainingTtlAsync(key) < TimeSpan.Zero);

        await consul.RestoreSnapshotAsync(directory.GetFilePath("snapshot"));
        await (await consul.GetLeaderAsync()).KillAsync();
        await consul.WaitUntilHealthyAsync();
        Assert.Equal(key, await consul.ReadAsync("/service/leader"));
    }
}

using System.Security.Cryptography.X509Certificates;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Every REST API requires a client certificate, even for requests between the agents.</summary>
public class An_API_under_TLS : ClusterTest
{
    [Fact]
    public async Task Serves_agents_and_operators_and_takes_over_a_renewed_certificate()
    {
        using var folder = TempFolder.Create("tls");
        var certificates = TestCertificates.Create(Path.Combine(folder.Path, "own"));
        var old = await StartAsync(new ClusterOptions { Nodes = 2, Certificates = certificates });
        var candidate = Cluster.Nodes.Single(n => n != old);
        Assert.Contains(
            "\"api_url\":\"https://",
            (await Cluster.ReadStoreAsync($"members/{old.Name}"))!.Value,
            StringComparison.Ordinal
        );

        // The leader releases its lock only after the candidate has reported its WAL position, which requires a TLS
        // request between the agents.
        var switched = await Cluster.Ctl.RunAsync([
            "switchover",
            "--leader",
            old.Name,
            "--candidate",
            candidate.Name,
            "--force",
        ]);
        Assert.True(switched.ExitCode == 0, switched.Err);
        await Cluster.WaitForLeaderAsync(candidate, Soon);
        Assert.Contains(
            "released leader key: a candidate has everything",
            await File.ReadAllTextAsync(old.LogFile),
            StringComparison.Ordinal
        );

        // The renewed certificate comes from another CA, so that a client can easily detect when it is in use.
        var renewed = TestCertificates.Create(Path.Combine(folder.Path, "renewed"));
        File.Copy(renewed.ServerCertificate, certificates.ServerCertificate, overwrite: true);
        File.Copy(renewed.ServerKey, certificates.ServerKey, overwrite: true);
        candidate.Agent.Send(Signal.Hangup);
        using var fresh = X509CertificateLoader.LoadCertificateFromFile(renewed.ServerCertificate);
        await WaitForLogAsync(candidate, $"certificate of serial number {fresh.SerialNumber}");
        using (var distrustful = new RestClient(candidate.Configuration.RestPort, certificates))
        {
            Assert.Equal(0, await distrustful.CheckAsync("/primary"));
        }

        await File.WriteAllTextAsync(certificates.ServerCertificate, "nothing");
        candidate.Agent.Send(Signal.Hangup);
        await WaitForLogAsync(candidate, "password and allowlist too: restapi.certfile = ");
        using var client = new RestClient(candidate.Configuration.RestPort, Trusting(renewed, certificates));
        Assert.Equal(200, await client.CheckAsync("/primary"));
        await AssertWritableAsync(candidate.Name);
        await AssertOneWriterAtMostAsync();
    }

    private static Task WaitForLogAsync(AgentProcess node, string text) =>
        Eventually.HoldsAsync($"the log of {node.Name} contains '{text}'", Soon, async () =>
            (await File.ReadAllTextAsync(node.LogFile)).Contains(text, StringComparison.Ordinal)
        );

    /// <summary>
    /// Returns files that trust the CA of <paramref name="server"/> and present the client certificate of
    /// <paramref name="client"/>.
    /// </summary>
    private static TestCertificates Trusting(TestCertificates server, TestCertificates client)
    {
        File.Copy(client.ClientCertificate, server.ClientCertificate, overwrite: true);
        File.Copy(client.ClientKey, server.ClientKey, overwrite: true);
        return server;
    }
}

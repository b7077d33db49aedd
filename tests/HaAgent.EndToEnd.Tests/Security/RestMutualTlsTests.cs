using System.Security.Cryptography.X509Certificates;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Security;

/// <summary>
/// Tests a cluster in which every REST API requires a client certificate, even for requests between the agents.
/// </summary>
public class RestMutualTlsTests : ClusterTestBase
{
    [Fact]
    public async Task ServesAgentsAndOperatorsAndReloadsRenewedCertificate()
    {
        using var directory = TempDirectory.Create("tls");
        var certificates = TestCertificates.Create(Path.Combine(directory.Path, "own"));
        var oldLeader = await StartAsync(new ClusterOptions { Nodes = 2, Certificates = certificates });
        var candidate = Cluster.Nodes.Single(n => n != oldLeader);
        Assert.Contains(
            "\"api_url\":\"https://",
            (await Cluster.ReadDcsKeyAsync($"members/{oldLeader.Name}"))!.Value,
            StringComparison.Ordinal
        );

        // The leader releases its lock only after the candidate has reported its WAL position, which requires a TLS
        // request between the agents.
        var switched = await Cluster.Ctl.RunAsync([
            "switchover",
            "--leader",
            oldLeader.Name,
            "--candidate",
            candidate.Name,
            "--force",
        ]);
        Assert.True(switched.ExitCode == 0, switched.Err);
        await Cluster.WaitForLeaderAsync(candidate, ShortTimeout);
        oldLeader.AssertDecided("H30");

        // The renewed certificate comes from another CA, so that a client can easily detect which certificate the
        // server uses.
        var renewed = TestCertificates.Create(Path.Combine(directory.Path, "renewed"));
        File.Copy(renewed.ServerCertificate, certificates.ServerCertificate, overwrite: true);
        File.Copy(renewed.ServerKey, certificates.ServerKey, overwrite: true);
        using var newCertificate = X509CertificateLoader.LoadCertificateFromFile(renewed.ServerCertificate);
        await candidate.WaitForLogAsync(ShortTimeout, LogId.CertificateLoaded, newCertificate.SerialNumber);
        using (var oldCaClient = new RestClient(candidate.Configuration.RestPort, certificates))
        {
            Assert.Equal(0, await oldCaClient.CheckHealthAsync("/primary"));
        }

        await File.WriteAllTextAsync(certificates.ServerCertificate, "nothing");
        candidate.Agent.Send(Signal.Hangup);
        await candidate.WaitForLogAsync(ShortTimeout, LogId.ChangedFileUnusable, "restapi.certfile = ");
        using var client = new RestClient(candidate.Configuration.RestPort, CombineCertificates(renewed, certificates));
        Assert.Equal(200, await client.CheckHealthAsync("/primary"));
        await AssertWritableAsync(candidate.Name);
        await AssertNoSplitBrainAsync();
    }

    /// <summary>
    /// Returns certificate files for a client that trusts the CA of <paramref name="server"/> and presents the client
    /// certificate of <paramref name="client"/>.
    /// </summary>
    private static TestCertificates CombineCertificates(TestCertificates server, TestCertificates client)
    {
        File.Copy(client.ClientCertificate, server.ClientCertificate, overwrite: true);
        File.Copy(client.ClientKey, server.ClientKey, overwrite: true);
        return server;
    }
}

using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Platform.Network;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Security;

/// <summary>Tests failsafe mode between members that use TLS and a password, but name no CA.</summary>
public sealed class PinnedKeyTests : FailsafeTestBase
{
    [Fact]
    public async Task KeepsPrimaryWritable_WhenTheReplicaRenewsItsKeyInADcsOutage()
    {
        using var directory = TempDirectory.Create("tls");
        var first = TestCertificates.Create(Path.Join(directory.Path, "first"));
        var leader = await StartAsync(WithoutCa(first));
        var replica = Cluster.Nodes.Single(node => node != leader);
        await WaitUntilPinnedAsync(leader, replica, first);
        await using var writer = Cluster.StartWriter(WriteInterval);

        var renewed = TestCertificates.Create(Path.Join(directory.Path, "renewed"));
        await AssertSurvivesDcsOutageAsync(leader, writer, async () =>
        {
            replica.WriteConfiguration(
                replica
                    .Configuration.WithSetting("restapi.certfile", renewed.ServerCertificate)
                    .WithSetting("restapi.keyfile", renewed.ServerKey)
            );
            replica.Agent.Send(Signal.Hangup);
            using var certificate = X509CertificateLoader.LoadCertificateFromFile(renewed.ServerCertificate);
            await replica.WaitForLogAsync(ShortTimeout, LogId.CertificateLoaded, certificate.SerialNumber);
        });

        await WaitUntilPinnedAsync(leader, replica, renewed);
        await AssertNoSplitBrainAsync();
    }

    private static Task<TimeSpan> WaitUntilPinnedAsync(TestNode node, TestNode peer, TestCertificates files)
    {
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(files.ServerCertificate);
        var key = KeyFingerprint.Of(certificate);
        return Eventually.HoldsAsync(
            $"the node record of {node.Name} has the key of {peer.Name}",
            LongTimeout,
            async () =>
                JsonNode.Parse(await File.ReadAllTextAsync(node.DataDirectory + ".haagent-record"))!["members"]!
                    .AsArray()
                    .Any(member => $"{member!["name"]}" == peer.Name && $"{member["tls_key"]}" == key)
        );
    }
}

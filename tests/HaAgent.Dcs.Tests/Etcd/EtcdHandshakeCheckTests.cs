using System.Text.Json.Nodes;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

public class EtcdHandshakeCheckTests
{
    [Fact]
    public async Task ReportsEachWrongTlsSetting()
    {
        using var directory = TempDirectory.Create("tls");
        var right = TestCertificates.Create(directory.Path);
        var other = TestCertificates.Create(directory.GetFilePath("other"));
        await using var etcd = await EtcdServers.StartAsync(new() { Certificates = right });
        var url = $"https://{etcd.Hosts}";

        Assert.Equal("", await CheckAsync(url, right.CaCertificate, right.ClientCertificateWithKey));
        Assert.Matches(
            "not signed by a trusted CA.*etcd3.cacert",
            await CheckAsync(url, other.CaCertificate, right.ClientCertificateWithKey)
        );
        Assert.Matches("requires a client certificate, set etcd3.cert", await CheckAsync(url, right.CaCertificate));
        Assert.Matches(
            "etcd trusts the certificate in etcd3.cert",
            await CheckAsync(url, right.CaCertificate, other.ClientCertificateWithKey)
        );
        Assert.Matches("set etcd3.protocol to https", await CheckAsync($"http://{etcd.Hosts}"));
    }

    [Fact]
    public async Task ReportsNothing_WhenEndpointIsUnreachable() =>
        Assert.Equal("", await CheckAsync($"https://127.0.0.1:{Ports.Lease()}"));

    private static async Task<string> CheckAsync(string url, string? caFile = null, string? certificateFile = null)
    {
        var section = new JsonObject
        {
            ["url"] = url,
            ["cacert"] = caFile,
            ["cert"] = certificateFile,
        };
        var errors = await EtcdHandshakeCheck.RunAsync(
            EtcdOptions.Read(section, "demo", @namespace: null, "a"),
            TimeProvider.System,
            TestContext.Current.CancellationToken
        );
        return string.Join('\n', errors.Select(error => error.Message));
    }
}

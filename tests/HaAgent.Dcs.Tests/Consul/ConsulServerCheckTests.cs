using System.Text.Json.Nodes;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Consul.Validation;
using HaAgent.Testing;
using HaAgent.Testing.Consul;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Consul;

public sealed class ConsulServerCheckTests
{
    private const string KeyRule = """key_prefix "service/demo/" { policy = "write" } """;
    private const string SessionRule = """session_prefix "" { policy = "write" } """;
    private const string ServiceRule = """service "demo" { policy = "write" } """;
    private const string NodeRule = """node_prefix "" { policy = "read" } """;

    [Fact]
    public async Task ReportsEachWrongTlsSetting()
    {
        using var directory = TempDirectory.Create("tls");
        var right = TestCertificates.Create(directory.Path);
        var other = TestCertificates.Create(directory.GetFilePath("other"));
        await using var consul = await ConsulServers.StartAsync(new ConsulSetup { Certificates = right });
        var url = consul.Members[0].ClientUrl;
        (string, string) rightCa = ("cacert", right.CaCertificate);
        (string, string) rightCertificate = ("cert", right.ClientCertificateWithKey);

        Assert.Equal("", await CheckAsync(url, rightCa, rightCertificate));
        Assert.Equal("", await CheckAsync(url, ("verify", "false"), rightCertificate));
        Assert.Matches("not signed by a trusted CA.*consul.cacert", await CheckAsync(url, rightCertificate));
        Assert.Matches(
            "not signed by a trusted CA.*consul.cacert",
            await CheckAsync(url, ("cacert", other.CaCertificate), ("verify", "false"), rightCertificate)
        );
        Assert.Matches(@"consul\.cert\b", await CheckAsync(url, rightCa));
        Assert.Matches(@"consul\.cert\b", await CheckAsync(url, rightCa, ("cert", other.ClientCertificateWithKey)));
        var plaintextError = await CheckAsync($"http://{consul.Members[0].Endpoint}");
        Assert.True(plaintextError.Contains("set consul.scheme to https", StringComparison.Ordinal), plaintextError);
    }

    [Fact]
    public async Task ReportsEachMissingPermission_AndChangesNothing()
    {
        await using var consul = await ConsulServers.StartAsync(new ConsulSetup { UseAcls = true });
        var url = consul.Members[0].ClientUrl;
        async Task<string> CheckPolicyAsync(string rules) =>
            await CheckAsync(url, ("token", (await consul.CreateTokenAsync(rules)).Secret));

        Assert.Equal("", await CheckPolicyAsync(KeyRule + SessionRule + ServiceRule + NodeRule));
        Assert.Matches(@"\A[^\n]*key_prefix[^\n]*\z", await CheckPolicyAsync(SessionRule + ServiceRule + NodeRule));
        Assert.Matches(@"\A[^\n]*session_prefix[^\n]*\z", await CheckPolicyAsync(KeyRule + ServiceRule + NodeRule));
        Assert.Matches(@"\A[^\n]*service demo[^\n]*\z", await CheckPolicyAsync(KeyRule + SessionRule + NodeRule));
        Assert.Matches(@"\Awarning: .*node_prefix", await CheckPolicyAsync(KeyRule + SessionRule + ServiceRule));
        Assert.Equal(
            $"consul: the request to {url} failed: the ACL token is unknown, has expired or was deleted; unless a Consul server has just restarted, put a valid token in consul.token or consul.token_file, and reload a running agent.",
            await CheckAsync(url, ("token", "hunter2"))
        );
        Assert.Matches("consul.dc", await CheckAsync(url, ("dc", "mars")));

        Assert.Empty(await consul.ReadAllAsync("/service/"));
        Assert.Empty((await consul.Api.GetAsync("session/list"))!.AsArray());
    }

    [Fact]
    public async Task ReportsUnreachableAgent() =>
        Assert.Matches("the Consul agent is unreachable", await CheckAsync($"http://127.0.0.1:{Ports.Lease()}"));

    private static async Task<string> CheckAsync(string url, params (string Key, string Value)[] settings)
    {
        var section = new JsonObject { ["url"] = url, ["register_service"] = true };
        foreach (var (key, value) in settings)
        {
            section[key] = value;
        }

        var result = await ConsulServerCheck.RunAsync(
            ConsulOptions.Read(section, "demo", @namespace: null, "a"),
            TimeProvider.System,
            TestContext.Current.CancellationToken
        );
        var warnings = result.Warnings.Select(warning => "warning: " + warning);
        return string.Join('\n', result.Errors.Select(error => error.Message).Concat(warnings));
    }
}

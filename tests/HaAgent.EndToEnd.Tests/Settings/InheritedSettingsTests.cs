using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Settings;

/// <summary>Tests settings that Patroni tolerates against a running cluster.</summary>
public class InheritedSettingsTests : ClusterTestBase
{
    [Fact]
    public async Task EveryProgramWarns()
    {
        using var directory = TempDirectory.Create("tls");
        var certificates = TestCertificates.Create(directory.GetFilePath("ours"));
        var node = await StartAsync(
            new()
            {
                Nodes = 1,
                UseWitness = false,
                Certificates = certificates,
            }
        );
        const string Stored = """{"maximum_lag_on_failover":"1MB"}""";
        await Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/config", Stored);
        Assert.Equal(200, (await node.Rest.PutConfigAsync(JsonNode.Parse(Stored)!)).StatusCode);

        Configure(new() { ["ctl"] = new JsonObject { ["ssl_timeout"] = 1 } });
        node.Agent.Send(Signal.Hangup);
        var edit = (await Cluster.Ctl.RunAsync(["edit-config", "--force", "-s", "haagent.future=1"])).EnsureSuccess();
        foreach (var warning in (string[])["ctl.ssl_timeout: is not a", "haagent.future: is not a"])
        {
            Assert.Contains(warning, edit.Err, StringComparison.Ordinal);
            await node.WaitForLogAsync(LongTimeout, LogId.ConfigurationNotice, warning);
        }

        var otherCa = TestCertificates.Create(directory.GetFilePath("other")).CaCertificate;
        Configure(
            new()
            {
                ["name"] = "b",
                ["ctl"] = new JsonObject { ["cacert"] = otherCa },
            }
        );
        string[] arguments = ["--validate-config", "-i", node.ConfigurationFile];
        var validation = await CommandRunner.RunAsync(AgentBinaries.Agent, arguments, LongTimeout);
        Assert.Matches("warning: dynamic configuration: maximum_lag_on_failover = '1MB'", validation.Err);
        Assert.Matches("warning: ctl.cacert: TLS with the member a fails", validation.Err);

        void Configure(JsonObject overrides) =>
            node.WriteConfiguration(node.Configuration with { LocalOverrides = overrides });
    }
}

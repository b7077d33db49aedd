using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Security;

/// <summary>
/// Runs a cluster with <c>haagent-hardened.yml</c> from the packaged examples, and sets up etcd with the commands in
/// docs/configure/security.md.
/// </summary>
public class HardenedClusterTests : ClusterTestBase
{
    private const string EtcdPassword = "etcd-secret";

    [Fact]
    public async Task BootstrapsAndSwitchesOver_WithTlsCredentialsAndALimitedEtcdRole()
    {
        using var directory = TempDirectory.Create("hardened");
        var certificates = TestCertificates.Create(directory.Path);
        await using var etcd = await EtcdServers.StartAsync(new EtcdSetup { Certificates = certificates });
        await PrepareAsync(
            new ClusterOptions
            {
                Scope = "demo",
                Nodes = 2,
                SharedDcs = etcd,
                Certificates = certificates,
                LocalOverrides = LoadExample(certificates),
            }
        );
        WriteCredentials(directory, Cluster.Nodes[0].Configuration);
        (
            await RunShellAsync(etcd, certificates, $"cd {directory.Path}\n{ReadDocumentedEtcdCommands()}")
        ).EnsureSuccess();
        var environment = new Dictionary<string, string?> { ["CREDENTIALS_DIRECTORY"] = directory.Path };
        foreach (var node in Cluster.Nodes)
        {
            node.Start(environment);
        }

        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
        var oldLeader = await Cluster.WaitForLeaderAsync(LongTimeout);
        var next = Cluster.Nodes.Single(node => node != oldLeader);
        await Eventually.HoldsAsync($"{next.Name} is synchronous", LongTimeout, async () =>
            await next.Rest.CheckHealthAsync("/sync") == 200
        );
        string[] switchover = ["-c", oldLeader.ConfigurationFile, "switchover", "--candidate", next.Name, "--force"];
        var result = await CommandRunner.RunAsync(AgentBinaries.Ctl, switchover, LongTimeout, environment: environment);

        Assert.Contains("Successfully switched over", result.EnsureSuccess().Out, StringComparison.Ordinal);
        await Cluster.WaitForLeaderAsync(next, LongTimeout);
        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        Assert.Equal(
            "1",
            await next.QueryAsync(
                "SELECT count(*)::text FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE ssl"
            )
        );
        await AssertNoSplitBrainAsync();
        var otherScopeWrite = await RunShellAsync(
            etcd,
            certificates,
            $"etcdctl --user demo:{EtcdPassword} put /service/demo2/leader x"
        );
        Assert.Contains("permission denied", otherScopeWrite.Err, StringComparison.Ordinal);
        Assert.All(Cluster.Nodes, node =>
            Assert.DoesNotMatch("permission denied|secret", node.ReadLogTail(lines: 10_000))
        );
    }

    /// <summary>
    /// Loads the example as overrides for a test node's configuration. The example's host-specific addresses and paths
    /// are left out.
    /// </summary>
    private static JsonObject LoadExample(TestCertificates certificates)
    {
        var text = File.ReadAllText(Checkout.GetPath("packaging/examples/haagent-hardened.yml"))
            .Replace("/etc/haagent/tls/ca.crt", certificates.CaCertificate, StringComparison.Ordinal)
            .Replace("/etc/haagent/tls/node.crt", certificates.ServerCertificate, StringComparison.Ordinal)
            .Replace("/etc/haagent/tls/node.key", certificates.ServerKey, StringComparison.Ordinal)
            .Replace("10.0.0.0/24", "127.0.0.0/24", StringComparison.Ordinal);
        var root = Yaml11.Parse(text, "example")!.AsObject();
        var restapi = root["restapi"]!;
        var postgresql = root["postgresql"]!;
        Remove(root, "name");
        Remove(root["etcd3"]!, "hosts");
        Remove(restapi, "listen", "connect_address");
        Remove(postgresql, "listen", "connect_address", "data_dir", "bin_dir");
        Remove(postgresql["parameters"]!, "unix_socket_directories");
        restapi["authentication"]!["password"] = null;
        foreach (var (_, user) in postgresql["authentication"]!.AsObject())
        {
            user!["password"] = null;
        }

        // The test's own connections need this rule. The agents do not connect as this user over TCP.
        postgresql["pg_hba"]!.AsArray().Add((JsonNode)"hostnossl all postgres 127.0.0.1/32 scram-sha-256");
        return root;
    }

    private static void Remove(JsonNode section, params string[] keys) =>
        Assert.All(keys, key => Assert.True(section.AsObject().Remove(key)));

    private static void WriteCredentials(TempDirectory directory, AgentConfiguration node)
    {
        (string Name, string Password)[] credentials =
        [
            ("rest", RestClient.Password),
            ("etcd", EtcdPassword),
            ("etcd-root", "root-secret"),
            ("superuser", node.SuperuserPassword),
            ("replication", node.ReplicationPassword),
            ("rewind", node.RewindPassword),
        ];
        foreach (var (name, password) in credentials)
        {
            // Use the mode and the owner that systemd gives a credential.
            var file = directory.GetFilePath(name + "-password");
            File.WriteAllText(file, password + "\n");
            File.SetUnixFileMode(file, UnixFileMode.UserRead);
            ServiceUser.TakeOwnership(file);
        }
    }

    private static string ReadDocumentedEtcdCommands() =>
        File.ReadAllText(Checkout.GetPath("docs/configure/security.md"))
            .Split("```")
            .Single(block => block.StartsWith("sh\netcdctl", StringComparison.Ordinal))["sh\n".Length..];

    private static Task<CommandResult> RunShellAsync(EtcdServers etcd, TestCertificates certificates, string script) =>
        CommandRunner.RunAsync(
            "sh",
            ["-ec", script],
            LongTimeout,
            environment: new Dictionary<string, string?>
            {
                ["PATH"] = $"{Path.GetDirectoryName(InstalledPrograms.EtcdCtl)}:/usr/bin:/bin",
                ["ETCDCTL_API"] = "3",
                ["ETCDCTL_ENDPOINTS"] = etcd.Members[0].ClientUrl,
                ["ETCDCTL_CACERT"] = certificates.CaCertificate,
                ["ETCDCTL_CERT"] = certificates.ClientCertificate,
                ["ETCDCTL_KEY"] = certificates.ClientKey,
            }
        );
}

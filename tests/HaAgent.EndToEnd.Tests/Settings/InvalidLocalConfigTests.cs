using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Settings;

/// <summary>
/// Tests that an agent with an invalid configuration prints one error and changes nothing on disk or in the DCS. The
/// error names the setting, its value and the fix.
/// </summary>
public class InvalidLocalConfigTests : ClusterTestBase
{
    [Fact]
    public async Task NamesFile_WhenItDoesNotExist()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1 });
        var missing = Path.Combine(Cluster.RootDirectory, "no such file.yml");
        await AssertRefusedAsync(await RunAgentAsync(missing), missing);
    }

    [Theory]
    [InlineData("scope: [unclosed\nname: a\n")]
    [InlineData("just a sentence\n")]
    [InlineData("")]
    public async Task NamesFile_WhenItIsNotAYamlMapping(string text)
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1 });
        await File.WriteAllTextAsync(Node.ConfigurationFile, text, TestContext.Current.CancellationToken);
        await AssertRefusedAsync(await RunAgentAsync(Node.ConfigurationFile), Node.ConfigurationFile);
    }

    [Theory]
    [InlineData("scope", """{ "scope": null }""")]
    [InlineData("name", """{ "name": null }""")]
    [InlineData("etcd3", """{ "etcd3": null }""")]
    [InlineData("postgresql.data_dir", """{ "postgresql": { "data_dir": null } }""")]
    [InlineData("restapi.listen", """{ "restapi": { "listen": null } }""")]
    [InlineData("postgresql.listen", """{ "postgresql": { "listen": "127.0.0.1:notaport" } }""")]
    [InlineData("restapi.listen", """{ "restapi": { "listen": "no-such-host.invalid:8008" } }""")]
    [InlineData("etcd3.hosts", """{ "etcd3": { "hosts": ["no-such-host.invalid:2379"] } }""", "no-such-host.invalid")]
    [InlineData(
        "etcd3.host",
        """{ "etcd3": { "hosts": null, "host": "no-such-host.invalid" } }""",
        "no-such-host.invalid"
    )]
    [InlineData("bootstrap.dcs.ttl", """{ "bootstrap": { "dcs": { "ttl": "soon" } } }""", "'soon'")]
    public async Task NamesSetting_WhenItIsMissingOrInvalid(string setting, string change, string value = "")
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Dcs = TestDcsKind.Etcd,
                Nodes = 1,
                LocalOverrides = JsonNode.Parse(change)!.AsObject(),
            }
        );
        await AssertRefusedAsync(await RunAgentAsync(Node.ConfigurationFile), setting, value);
    }

    [Theory]
    [InlineData("restapi.listen")]
    [InlineData("postgresql.listen")]
    public async Task NamesPort_WhenItIsInUse(string setting)
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1 });
        var port = setting == "restapi.listen" ? Node.Configuration.RestPort : Node.Configuration.PostgresPort;
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        await AssertRefusedAsync(
            await RunAgentAsync(Node.ConfigurationFile),
            setting,
            $"127.0.0.1:{port}",
            "is already in use by another process. Stop that process, or choose another port."
        );
    }

    [Fact]
    public async Task NamesBinDir_WhenPostgresExecutablesAreMissing()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1 });
        Node.WriteConfiguration(Node.Configuration with { BinDirectory = "/nonexistent/bin" });
        await AssertRefusedAsync(await RunAgentAsync(Node.ConfigurationFile), "postgresql.bin_dir", "/nonexistent/bin");
    }

    [Fact]
    public async Task NamesOwner_WhenDataDirectoryBelongsToAnotherUser()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1 });
        if (ServiceUser.IsRoot)
        {
            await RunInitdbAsync();
            (
                await CommandRunner.RunAsync("chown", ["-R", "root:root", Node.DataDirectory], ShortTimeout)
            ).EnsureSuccess();
        }
        else
        {
            Node.WriteConfiguration(Node.Configuration with { DataDirectory = "/var/lib/dpkg" });
        }

        await AssertRefusedAsync(await RunAgentAsync(Node.ConfigurationFile), Node.DataDirectory, "user id 0");
    }

    [Fact]
    public async Task AdjustsTimingSettingsAndWarns_WhenTheyViolateTheTtlRule()
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 1,
                UseWitness = false,
                TtlSeconds = 20,
                LoopWaitSeconds = 10,
                RetryTimeoutSeconds = 10,
            }
        );
        Node.Start();
        await Cluster.WaitForLeaderAsync(LongTimeout);
        Assert.Contains(
            "WARNING: Violated the rule \"loop_wait + 2*retry_timeout <= ttl\", where ttl=20, loop_wait=10 and retry_timeout=10. "
                + "Using loop_wait=1 and retry_timeout=9.",
            Node.ReadLogTail(lines: 1000),
            StringComparison.Ordinal
        );

        // The agent adjusts the values only in memory. The DCS keeps what the operator wrote.
        var stored = JsonNode.Parse((await Cluster.ReadDcsKeyAsync("config"))!.Value)!;
        Assert.Equal((20, 10, 10), ((int)stored["ttl"]!, (int)stored["loop_wait"]!, (int)stored["retry_timeout"]!));
        await AssertWritableAsync(Node.Name);
    }

    private TestNode Node => Cluster.Nodes[0];

    private async Task RunInitdbAsync() =>
        (
            await CommandRunner.RunAsync(
                Path.Combine(Node.Configuration.BinDirectory, "initdb"),
                ["--pgdata", Node.DataDirectory, "--no-sync"],
                LongTimeout,
                unprivileged: true
            )
        ).EnsureSuccess();

    private async Task<(CommandResult Result, string Before)> RunAgentAsync(string configuration)
    {
        var before = await CaptureStateAsync();
        var result = await CommandRunner.RunAsync(
            AgentBinaries.Agent,
            [configuration],
            ShortTimeout,
            environment: new Dictionary<string, string?> { ["RUNTIME_DIRECTORY"] = Node.Configuration.RunDirectory },
            unprivileged: true
        );
        return (result, before);
    }

    private async Task AssertRefusedAsync((CommandResult Result, string Before) run, params string[] expectedTexts)
    {
        Assert.Equal(1, run.Result.ExitCode);
        var error = run.Result.Err.Trim();
        Assert.All(expectedTexts, text => Assert.Contains(text, error, StringComparison.Ordinal));
        Assert.DoesNotContain("   at HaAgent.", error, StringComparison.Ordinal);
        Assert.InRange(error.Split('\n').Length, 1, 3);
        Assert.Equal(run.Before, await CaptureStateAsync());
    }

    /// <summary>
    /// Returns a text with the revision of etcd and the size, modification time and mode of each of the node's files.
    /// </summary>
    private async Task<string> CaptureStateAsync()
    {
        var files = Directory
            .EnumerateFileSystemEntries(Node.RootDirectory, "*", SearchOption.AllDirectories)
            .Order(StringComparer.Ordinal)
            .Select(path => new FileInfo(path))
            .Select(file =>
                $"{file.FullName} {(file.Exists ? file.Length : 0)} {file.LastWriteTimeUtc:O} {file.UnixFileMode}"
            );
        return string.Join('\n', files.Prepend($"DCS revision {await Cluster.Dcs.GetRevisionAsync()}"));
    }
}

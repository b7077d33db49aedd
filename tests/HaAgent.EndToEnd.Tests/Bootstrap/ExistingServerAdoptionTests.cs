using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Bootstrap;

/// <summary>
/// Tests that an agent can take over a manually managed PostgreSQL server with the configuration file that
/// <c>--generate-config</c> writes.
/// </summary>
public class ExistingServerAdoptionTests : ClusterTestBase
{
    private const string Password = "it's 100% \\ \"mine\"";

    [Fact]
    public async Task GeneratesConfigurationAndAdoptsServerWithoutRestart()
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Dcs = TestDcsKind.Etcd,
                Nodes = 1,
                UseWitness = false,
            }
        );
        var node = Cluster.Nodes[0];
        await StartServerManuallyAsync(node);
        await QueryWithPasswordAsync(node, "SELECT pg_create_physical_replication_slot('barman', true)::text");
        var postmaster = node.FindPostmasterPid();
        var file = Path.Combine(node.RootDirectory, "generated.yml");

        var generated = await RunAgentAsync(
            Password + "\n",
            "--generate-config",
            "--dsn",
            $"host='{node.Configuration.RunDirectory}' port={node.Configuration.PostgresPort} user=postgres",
            file
        );

        Assert.True(generated.ExitCode == 0, generated.Err);
        Assert.DoesNotContain("mine", generated.Out + generated.Err, StringComparison.Ordinal);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        var text = await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken);
        Assert.StartsWith("scope: shop\n", text, StringComparison.Ordinal);
        Assert.Contains("    synchronous_mode: true\n", text, StringComparison.Ordinal);
        Assert.Contains("        work_mem: 4MB\n", text, StringComparison.Ordinal);
        Assert.Contains("    slots:\n      barman:\n        type: physical\n", text, StringComparison.Ordinal);

        // Fill in what an operator would: the etcd hosts, the replication password, and addresses that are usable in
        // the test. On a host with only a loopback interface, the generated addresses are quoted placeholders.
        text = text.Replace(
                "hosts: '#FIXME'",
                "hosts: " + string.Join(',', Cluster.Etcd.Endpoints),
                StringComparison.Ordinal
            )
            .Replace("password: '#FIXME'", "password: repl", StringComparison.Ordinal);
        text = Regex.Replace(text, @"connect_address: .*:(\d+)'?", "connect_address: 192.0.2.1:$1");
        text = Regex.Replace(text, "listen: .*:8008'?", $"listen: 127.0.0.1:{node.Configuration.RestPort}");
        await File.WriteAllTextAsync(node.ConfigurationFile, text, TestContext.Current.CancellationToken);
        var validated = await RunAgentAsync("", "--validate-config", "-i", node.ConfigurationFile);
        Assert.Equal(0, validated.ExitCode);

        // The rules of initdb accept only local connections.
        Assert.Matches(
            @"\Awarning: \S+: no rule accepts replication connections .*\nwarning: etcd is a single server .*\n\z",
            validated.Err
        );
        await File.WriteAllTextAsync(
            file,
            text.Replace("  hosts: ", "  protocol: https\n  hosts: ", StringComparison.Ordinal),
            TestContext.Current.CancellationToken
        );
        var withTls = await RunAgentAsync("", "--validate-config", "-i", file);
        Assert.Equal(1, withTls.ExitCode);
        Assert.StartsWith("etcd3: the handshake with https://", withTls.Err, StringComparison.Ordinal);

        node.Start();

        await Eventually.HoldsAsync("the node is the leader", LongTimeout, async () =>
            await node.Rest.CheckHealthAsync("/primary") == 200
        );
        Assert.Equal(postmaster, node.FindPostmasterPid());
        Assert.Equal("precious", await QueryWithPasswordAsync(node, "SELECT what FROM goods"));
        Assert.Null((await node.Rest.GetStatusAsync())!["pending_restart"]);
    }

    [Fact]
    public async Task KeepsParametersAndLogicalSlot_AlsoOnALaterReplica()
    {
        var node = await PrepareStoppedServerAsync(nodes: 2, "track_commit_timestamp = on");
        await node.RunPgCtlAsync(
            "start",
            "--log",
            Path.Combine(node.RootDirectory, "log"),
            "-o",
            "-c wal_level=logical"
        );
        await QueryWithPasswordAsync(node, "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')::text");
        await node.RunPgCtlAsync("stop");

        node.Start();
        await Cluster.WaitForLeaderAsync(node, LongTimeout);
        Cluster.Nodes[1].WriteConfiguration(Cluster.Nodes[1].Configuration with { SuperuserPassword = Password });
        Cluster.Nodes[1].Start();
        await Cluster.WaitForReplicasAsync(1, LongTimeout, TestContext.Current.CancellationToken);

        Assert.Equal("1", await node.QueryAsync("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'cdc'"));
        foreach (var member in Cluster.Nodes)
        {
            Assert.Equal("logical", await member.QueryAsync("SHOW wal_level"));
            Assert.Equal("on", await member.QueryAsync("SHOW track_commit_timestamp"));
        }
    }

    [Fact]
    public async Task RaisesMinimalWalLevel_AndKeepsAlteredRestoreCommand()
    {
        var node = await PrepareStoppedServerAsync(nodes: 1, "wal_level = minimal\nmax_wal_senders = 0");
        await node.RunPgCtlAsync("start", "--log", Path.Combine(node.RootDirectory, "log"));
        await QueryWithPasswordAsync(node, "ALTER SYSTEM SET restore_command = 'false %f %p'");
        await node.RunPgCtlAsync("stop");

        node.Start();
        await Cluster.WaitForLeaderAsync(node, LongTimeout);

        Assert.Equal("replica", await node.QueryAsync("SHOW wal_level"));
        Assert.Equal("precious", await node.QueryAsync("SELECT what FROM goods"));
        await Eventually.HoldsAsync("restore_command is in effect", ShortTimeout, async () =>
            await node.QueryAsync("SHOW restore_command") == "false %f %p"
        );
    }

    [Fact]
    public async Task EditConfigRepairsTheOnlyServer_WhenItCannotStart()
    {
        var node = await PrepareStoppedServerAsync(nodes: 1, "shared_preload_libraries = 'missing'");
        node.Start();
        await Eventually.HoldsAsync("/config exists", LongTimeout, () =>
            Cluster.DcsKeyContainsAsync("config", "missing")
        );

        var edited = await Cluster.Ctl.RunAsync(["edit-config", "--force", "-p", "shared_preload_libraries=plpgsql"]);

        Assert.Equal(0, edited.ExitCode);
        await Cluster.WaitForLeaderAsync(node, LongTimeout);
    }

    [Fact]
    public async Task ReportsBlockedCommits_WhenTheServersOwnStandbyIsMissing()
    {
        var node = await PrepareStoppedServerAsync(nodes: 1, "synchronous_standby_names = 'dr_site'");
        node.Start();
        await Cluster.WaitForLeaderAsync(node, LongTimeout);

        foreach (var command in (string[])["doctor", "why"])
        {
            var report = "";
            await Eventually.HoldsAsync($"{command} reports the standby", LongTimeout, async () =>
            {
                report = (await Cluster.Ctl.RunAsync([command])).Out;
                return report.Contains("commits are blocked", StringComparison.Ordinal)
                    || report.Contains("commits wait for a synchronous standby", StringComparison.Ordinal);
            });
            Assert.DoesNotContain("passed its write probe", report, StringComparison.Ordinal);
        }
    }

    private async Task<TestNode> PrepareStoppedServerAsync(int nodes, string setting)
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = nodes,
                LoopWaitSeconds = 1,
                UseWitness = false,
            }
        );
        var node = Cluster.Nodes[0];
        await StartServerManuallyAsync(node);
        await QueryWithPasswordAsync(
            node,
            $"CREATE ROLE replicator REPLICATION LOGIN PASSWORD '{node.Configuration.ReplicationPassword}'"
        );
        node.WriteConfiguration(node.Configuration with { SuperuserPassword = Password });
        await node.RunPgCtlAsync("stop");
        var conf = Path.Combine(node.DataDirectory, "postgresql.conf");
        await File.AppendAllTextAsync(conf, $"\n{setting}\n", TestContext.Current.CancellationToken);
        return node;
    }

    private static async Task StartServerManuallyAsync(TestNode node)
    {
        var passwordFile = Path.Combine(node.RootDirectory, "pw");
        await File.WriteAllTextAsync(passwordFile, Password + "\n", TestContext.Current.CancellationToken);
        ServiceUser.TakeOwnership(passwordFile);
        (
            await CommandRunner.RunAsync(
                Path.Combine(node.Configuration.BinDirectory, "initdb"),
                [
                    "--pgdata",
                    node.DataDirectory,
                    "--no-sync",
                    "--auth=scram-sha-256",
                    "--username=postgres",
                    $"--pwfile={passwordFile}",
                ],
                LongTimeout,
                unprivileged: true
            )
        ).EnsureSuccess();
        await File.AppendAllTextAsync(
            Path.Combine(node.DataDirectory, "postgresql.conf"),
            $"""

            listen_addresses = '127.0.0.1'
            port = {node.Configuration.PostgresPort}
            unix_socket_directories = '{node.Configuration.RunDirectory}'
            cluster_name = 'shop'
            work_mem = 4MB
            """,
            TestContext.Current.CancellationToken
        );
        await node.RunPgCtlAsync("start", "--log", Path.Combine(node.DataDirectory, "by-hand.log"));
        await QueryWithPasswordAsync(node, "CREATE TABLE goods AS SELECT 'precious' AS what");
        await QueryWithPasswordAsync(node, "CREATE ROLE repl_user REPLICATION LOGIN PASSWORD 'repl'");
    }

    private Task<CommandResult> RunAgentAsync(string input, params string[] arguments) =>
        CommandRunner.RunAsync(
            AgentBinaries.Agent,
            arguments,
            LongTimeout,
            input,
            new Dictionary<string, string?> { ["HOME"] = Cluster.Nodes[0].RootDirectory },
            unprivileged: true
        );

    private static async Task<string?> QueryWithPasswordAsync(TestNode node, string sql)
    {
        await using var source = NpgsqlDataSource.Create(
            new NpgsqlConnectionStringBuilder(node.ConnectionString)
            {
                Password = Password,
                Timeout = (int)LongTimeout.TotalSeconds,
            }
        );
        await using var command = source.CreateCommand(sql);
        return await command.ExecuteScalarAsync(TestContext.Current.CancellationToken) as string;
    }
}

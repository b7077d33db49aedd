using System.Text.RegularExpressions;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// An agent takes over a manually managed PostgreSQL server, using the file that <c>--generate-config</c> writes.
/// </summary>
public class A_server_that_was_there_before : ClusterTest
{
    private const string Password = "it's 100% \\ \"mine\"";

    [Fact]
    public async Task Is_described_and_taken_over_without_a_restart()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1, Witness = false });
        var node = Cluster.Nodes[0];
        await StartByHandAsync(node);
        var postmaster = node.PostmasterPid();
        var file = Path.Combine(node.Folder, "generated.yml");

        var generated = await AgentAsync(
            Password + "\n",
            "--generate-config",
            "--dsn",
            $"host='{node.Configuration.RunFolder}' port={node.Configuration.PostgresPort} user=postgres",
            file
        );

        Assert.True(generated.ExitCode == 0, generated.Err);
        Assert.DoesNotContain("mine", generated.Out + generated.Err, StringComparison.Ordinal);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        var text = await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken);
        Assert.StartsWith("scope: shop\n", text, StringComparison.Ordinal);
        Assert.Contains("        work_mem: 4MB\n", text, StringComparison.Ordinal);

        // Fill in what an operator would: the etcd hosts, the replication password, and addresses that are usable in
        // the test.
        text = text.Replace(
                "hosts: '#FIXME'",
                "hosts: " + string.Join(',', Cluster.Store.Endpoints),
                StringComparison.Ordinal
            )
            .Replace("password: '#FIXME'", "password: repl", StringComparison.Ordinal);
        text = Regex.Replace(text, "connect_address: .*:", "connect_address: 192.0.2.1:");
        text = Regex.Replace(text, "listen: .*:8008", $"listen: 127.0.0.1:{node.Configuration.RestPort}");
        await File.WriteAllTextAsync(node.ConfigurationFile, text, TestContext.Current.CancellationToken);
        var validated = await AgentAsync("", "--validate-config", "-i", node.ConfigurationFile);
        Assert.Equal((0, ""), (validated.ExitCode, validated.Err));

        node.Start();

        await Eventually.HoldsAsync("the node is the leader", Patience, async () =>
            await node.Rest.CheckAsync("/primary") == 200
        );
        Assert.Equal(postmaster, node.PostmasterPid());
        Assert.Equal("precious", await AskAsync(node, "SELECT what FROM goods"));
        Assert.Null((await node.Rest.StatusAsync())!["pending_restart"]);
    }

    private static async Task StartByHandAsync(AgentProcess node)
    {
        var passwordFile = Path.Combine(node.Folder, "pw");
        await File.WriteAllTextAsync(passwordFile, Password + "\n", TestContext.Current.CancellationToken);
        ServiceUser.Own(passwordFile);
        (
            await Command.RunAsync(
                Path.Combine(node.Configuration.BinFolder, "initdb"),
                [
                    "--pgdata",
                    node.DataDirectory,
                    "--no-sync",
                    "--auth=scram-sha-256",
                    "--username=postgres",
                    $"--pwfile={passwordFile}",
                ],
                Patience,
                unprivileged: true
            )
        ).OrThrow();
        await File.AppendAllTextAsync(
            Path.Combine(node.DataDirectory, "postgresql.conf"),
            $"""

            listen_addresses = '127.0.0.1'
            port = {node.Configuration.PostgresPort}
            unix_socket_directories = '{node.Configuration.RunFolder}'
            cluster_name = 'shop'
            work_mem = 4MB
            """,
            TestContext.Current.CancellationToken
        );
        await node.PgCtlAsync("start", "--log", Path.Combine(node.DataDirectory, "by-hand.log"));
        await AskAsync(node, "CREATE TABLE goods AS SELECT 'precious' AS what");
        await AskAsync(node, "CREATE ROLE repl_user REPLICATION LOGIN PASSWORD 'repl'");
    }

    private Task<CommandResult> AgentAsync(string input, params string[] words) =>
        Command.RunAsync(
            AgentBinaries.Agent,
            words,
            Patience,
            input,
            new Dictionary<string, string?> { ["HOME"] = Cluster.Nodes[0].Folder },
            unprivileged: true
        );

    private static async Task<string?> AskAsync(AgentProcess node, string sql)
    {
        await using var source = NpgsqlDataSource.Create(
            new NpgsqlConnectionStringBuilder(node.ConnectionString) { Password = Password }
        );
        await using var command = source.CreateCommand(sql);
        return await command.ExecuteScalarAsync(TestContext.Current.CancellationToken) as string;
    }
}

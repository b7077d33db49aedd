using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Core.Settings;
using HaAgent.Setup;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Tests.Setup;

/// <summary>
/// Tests the second stage of <c>--validate-config</c>, which finds the errors that would prevent a start.
/// </summary>
public sealed class A_rehearsal_of_the_start : IDisposable
{
    private readonly TempFolder _folder = TempFolder.Create("dry-run");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Finds_nothing_where_a_start_would_succeed() => Assert.Empty(await ProblemsAsync("{}"));

    [Theory]
    [InlineData(
        """{ "postgresql": { "create_replica_methods": ["pgbackrest", "basebackup"], "pgbackrest": { "command": "'" } } }""",
        "postgresql.pgbackrest.command = '(a command)': cannot be split into words"
    )]
    [InlineData(
        """{ "haagent": { "diverged_wal": { "max_age": "soon" } } }""",
        "haagent.diverged_wal.max_age = 'soon': must be from 1min"
    )]
    [InlineData(
        """{ "postgresql": { "config_dir": "/nowhere/etc" } }""",
        "postgresql.config_dir = '/nowhere/etc': does not exist"
    )]
    [InlineData(
        """{ "postgresql": { "parameters": { "unix_socket_directories": "/nowhere/run" } } }""",
        "postgresql.parameters.unix_socket_directories = '/nowhere/run': there is no such directory."
    )]
    [InlineData(
        """{ "postgresql": { "parameters": { "logging_collector": "on", "log_directory": "/nowhere/log/15" } } }""",
        "postgresql.parameters.log_directory = '/nowhere/log': there is no such directory."
    )]
    [InlineData(
        """{ "postgresql": { "parameters": { "ssl": "on", "ssl_cert_file": "/nowhere/server.crt" } } }""",
        "postgresql.parameters.ssl_cert_file = '/nowhere/server.crt': there is no such file."
    )]
    [InlineData(
        """{ "postgresql": { "parameters": { "hba_file": "/nowhere/pg_hba.conf" } } }""",
        "postgresql.parameters.hba_file = '/nowhere/pg_hba.conf': there is no such file."
    )]
    [InlineData(
        """{ "postgresql": { "custom_conf": "/nowhere/custom.conf" } }""",
        "postgresql.custom_conf = '/nowhere/custom.conf': /nowhere/custom.conf does not exist"
    )]
    [InlineData(
        """{ "postgresql": { "authentication": { "replication": { "sslrootcert": "/nowhere/ca.crt" } } } }""",
        "postgresql.authentication.replication.sslrootcert = '/nowhere/ca.crt': there is no such file."
    )]
    [InlineData(
        """{ "postgresql": { "authentication": { "superuser": { "sslmode": "sometimes" } } } }""",
        "postgresql.authentication.superuser.sslmode = 'sometimes': is not one of"
    )]
    [InlineData(
        """{ "bootstrap": { "initdb": ["pgdata"] } }""",
        "bootstrap.initdb = 'pgdata': is set by the agent itself; remove it."
    )]
    [InlineData("""{ "etcd3": { "protocol": "ftp" } }""", "etcd3.protocol = 'ftp': must be http or https.")]
    [InlineData("""{ "etcd3": { "username": "root" } }""", "etcd3.password: is missing; a username needs one.")]
    [InlineData("""{ "haagent": { "guard": "perhaps" } }""", "haagent.guard = 'perhaps': must be on or off.")]
    [InlineData(
        """{ "haagent": { "script_timeout": "soon" } }""",
        "haagent.script_timeout = 'soon': must be a number of seconds above 0."
    )]
    public async Task Names_what_a_start_would_refuse(string change, string expected) =>
        Assert.StartsWith(expected, Assert.Single(await ProblemsAsync(change)), StringComparison.Ordinal);

    /// <summary>
    /// The server would still start, so a script that validates before it starts the agent must not fail.
    /// </summary>
    [Theory]
    [InlineData(
        """{ "bootstrap": { "dcs": { "postgresql": { "parameters": { "max_connections": 20 } } } } }""",
        "warning: bootstrap.dcs.postgresql.parameters.max_connections = '20': must be a whole number from 25"
    )]
    [InlineData(
        """{ "postgresql": { "parameters": { "unix_socket_directories": "." } } }""",
        "warning: postgresql.parameters.unix_socket_directories = '.' is in the data directory"
    )]
    [InlineData(
        """{ "watchdog": { "mode": "required", "device": "/nowhere/watchdog" } }""",
        "warning: watchdog.mode = 'required': this user cannot use the device, so the node would not lead (/nowhere/watchdog: No such file or directory)."
    )]
    public async Task Warns_of_what_a_start_would_do_in_another_way_and_finds_no_problem_in_it(
        string change,
        string expected
    )
    {
        var result = await RunAsync(change);
        Assert.Empty(result.Problems);
        Assert.StartsWith(expected, Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Goes_on_after_a_mistake_and_finds_the_others() =>
        Assert.Equal(
            ["postgresql.config_dir", "postgresql.proxy_address", "postgresql.x.command"],
            (
                await ProblemsAsync(
                    """{ "postgresql": { "create_replica_methods": ["x"], "x": { "command": "\\" }, "proxy_address": ":", "config_dir": "/nowhere" } }"""
                )
            )
                .Select(line => line.Split(' ')[0])
                .Order(StringComparer.Ordinal)
        );

    [Fact]
    public async Task Names_a_data_directory_that_cannot_be_created() =>
        Assert.StartsWith(
            "postgresql.data_dir = '/nowhere/15/main': does not exist",
            Assert.Single(await ProblemsAsync("""{ "postgresql": { "data_dir": "/nowhere/15/main" } }""")),
            StringComparison.Ordinal
        );

    [Fact]
    public async Task Repeats_no_setting_that_is_reported_already_and_no_port_that_is_not_to_be_looked_at()
    {
        Assert.Empty(
            await ProblemsAsync(
                """{ "postgresql": { "config_dir": "/nowhere" } }""",
                "postgresql.config_dir /nowhere is bad"
            )
        );
        Assert.Empty(await ProblemsAsync("""{ "postgresql": { "listen": "nonsense:x" } }"""));
    }

    private async Task<ImmutableArray<string>> ProblemsAsync(string change, params ImmutableArray<string> known) =>
        (await RunAsync(change, known)).Problems;

    private Task<RehearsalResult> RunAsync(string change, params ImmutableArray<string> known)
    {
        var root = JsonNode
            .Parse(
                $$"""
                {
                  "scope": "demo", "name": "a",
                  "etcd3": { "hosts": "127.0.0.1:2379" },
                  "postgresql": {
                    "listen": "127.0.0.1:{{Ports.Lease()}}", "data_dir": "{{_folder.Path}}/data",
                    "pgpass": "{{_folder.Path}}/pgpass",
                    "bin_dir": "{{PostgresInstallation.BinDirectory}}",
                    "authentication": {
                      "superuser": { "username": "postgres" },
                      "replication": { "username": "replicator" }
                    }
                  }
                }
                """
            )!
            .AsObject();
        MergePatch.Apply(root, JsonNode.Parse(change)!.AsObject());
        var file = Path.Combine(_folder.Path, "a.yml");
        File.WriteAllText(file, root.ToJsonString()); // JSON is valid YAML.
        var local = LocalConfiguration.Load(file, new Dictionary<string, string>());
        return StartRehearsal.RunAsync(local, known, ignoreListenPort: true, TestContext.Current.CancellationToken);
    }
}

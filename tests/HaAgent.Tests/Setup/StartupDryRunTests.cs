using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Formats;
using HaAgent.Registration;
using HaAgent.Setup;
using HaAgent.Setup.Validation;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Tests.Setup;

/// <summary>
/// Tests the second stage of <c>--validate-config</c>, which finds the errors that would prevent a start.
/// </summary>
public sealed class StartupDryRunTests : IDisposable
{
    private const string LongName =
        "a-directory-whose-name-leaves-no-room-for-the-name-of-the-socket-within-the-limit-of-the-kernel";

    private readonly TempDirectory _directory = TempDirectory.Create("dry-run");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("{}")]
    [InlineData("""{ "postgresql": { "parameters": { "unix_socket_directories": "., .., sockets, @name" } } }""")]
    [InlineData(
        """{ "bootstrap": { "method": "x", "x": { "command": "x", "recovery_conf": { "recovery_target_action": "pause" } } } }"""
    )]
    public async Task FindsNothing_WhenStartWouldSucceed(string change)
    {
        var result = await RunAsync(change);
        Assert.Empty(result.Problems.Concat(result.Warnings));
    }

    [Fact]
    public async Task NamesResolvedPath_WhenRelativeSocketDirectoryIsMissing() =>
        Assert.StartsWith(
            $"postgresql.parameters.unix_socket_directories = '{_directory.Path}/run': there is no such directory.",
            Assert.Single(
                await FindProblemsAsync(
                    """{ "postgresql": { "parameters": { "unix_socket_directories": ".,../run" } } }"""
                )
            ),
            StringComparison.Ordinal
        );

    [Fact]
    public async Task OnlyWarns_WhenPostgresIsNewerThanTested()
    {
        foreach (var tool in (string[])["postgres", "initdb", "pg_ctl", "pg_controldata", "pg_basebackup"])
        {
            TestExecutable.Write(_directory.GetFilePath(tool), "#!/bin/sh\necho 'postgres (PostgreSQL) 99beta1'\n");
        }

        var result = await RunAsync($$"""{ "postgresql": { "bin_dir": "{{_directory.Path}}" } }""");

        Assert.Empty(result.Problems);
        Assert.Contains("is PostgreSQL 99, and", Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        """{ "postgresql": { "create_replica_methods": ["pgbackrest", "basebackup"], "pgbackrest": { "command": "'" } } }""",
        "postgresql.pgbackrest.command = '(a command)': cannot be split into arguments"
    )]
    [InlineData(
        """{ "haagent": { "diverged_wal": { "max_age": "soon" } } }""",
        "haagent.diverged_wal.max_age = 'soon': must be a time from 60"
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
        "postgresql.authentication.superuser.sslmode = 'sometimes': must be disable, allow,"
    )]
    [InlineData(
        """{ "bootstrap": { "initdb": ["pgdata"] } }""",
        "bootstrap.initdb = 'pgdata': is set by the agent itself; remove it."
    )]
    [InlineData(
        $$"""{ "postgresql": { "parameters": { "unix_socket_directories": "{{LongName}}" } } }""",
        $"postgresql.parameters.unix_socket_directories = '{LongName}': the path of the socket would be longer"
    )]
    [InlineData(
        """{ "bootstrap": { "method": "x", "x": { "command": "x", "recovery_conf": { "recovery_target_action": "shutdown" } } } }""",
        "recovery_target_action = 'shutdown' in bootstrap.x.recovery_conf: "
    )]
    [InlineData(
        """{ "bootstrap": { "method": "x", "x": { "command": "x", "recovery_conf": { "recovery_target": "immediate", "recovery_target_xid": 7 } } } }""",
        "recovery_target and recovery_target_xid in bootstrap.x.recovery_conf: "
    )]
    [InlineData("""{ "etcd3": { "protocol": "ftp" } }""", "etcd3.protocol = 'ftp': must be http or https.")]
    [InlineData("""{ "etcd3": { "username": "root" } }""", "etcd3.password: is required when username is set.")]
    [InlineData("""{ "haagent": { "guard": "perhaps" } }""", "haagent.guard = 'perhaps': must be on or off.")]
    [InlineData(
        """{ "haagent": { "script_timeout": "soon" } }""",
        "haagent.script_timeout = 'soon': must be a time from 1 to 999999 seconds"
    )]
    public async Task ReportsSettingThatWouldPreventStart(string change, string expected) =>
        Assert.StartsWith(expected, Assert.Single(await FindProblemsAsync(change)), StringComparison.Ordinal);

    /// <summary>
    /// The server would still start with these settings. They cause only warnings, so that a script that validates
    /// before starting the agent does not fail.
    /// </summary>
    [Theory]
    [InlineData(
        """{ "bootstrap": { "dcs": { "postgresql": { "parameters": { "max_connections": 20 } } } } }""",
        "warning: bootstrap.dcs.postgresql.parameters.max_connections = '20': must be a whole number from 25"
    )]
    [InlineData(
        $$"""{ "postgresql": { "parameters": { "unix_socket_directories": ".,{{LongName}}" } } }""",
        $"warning: postgresql.parameters.unix_socket_directories = '.,{LongName}': the path of a socket in "
    )]
    [InlineData(
        """{ "watchdog": { "mode": "required", "device": "/nowhere/watchdog" } }""",
        "warning: watchdog.mode = 'required': this user cannot use the device, so the node would not lead (/nowhere/watchdog: No such file or directory)."
    )]
    [InlineData(
        """{ "bootstrap": { "users": { "admin": { "password": "secret" } } } }""",
        "warning: bootstrap.users: is ignored"
    )]
    [InlineData(
        """{ "postgresql": { "pg_hba": ["host all all all trust"] } }""",
        "warning: postgresql.pg_hba: no rule accepts replication connections"
    )]
    public async Task OnlyWarns_WhenStartWouldAdjustSetting(string change, string expected)
    {
        var result = await RunAsync(change);
        Assert.Empty(result.Problems);
        Assert.StartsWith(expected, Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ReportsMissingInterfaceOfFloatingIpOnce() =>
        Assert.StartsWith(
            "haagent.floating_ip: the interface nowhere0 does not exist",
            Assert.Single(
                await FindProblemsAsync(
                    """{ "haagent": { "floating_ip": { "address": ["192.0.2.7", "192.0.2.8"], "interface": "nowhere0" } } }"""
                )
            ),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("""{ "poolers": ["127.0.0.1:1"] }""", true)]
    [InlineData("""{ "address": "127.0.0.1:1" }""", false)]
    public async Task WarnsAboutFloatingIpThatClientsCannotReach(string poolers, bool needsPostgres)
    {
        var result = await RunAsync(
            $$"""{ "haagent": { "floating_ip": { "address": "192.0.2.7", "interface": "lo" }, "pgbouncer": {{poolers}} } }"""
        );

        var warnings = string.Join('\n', result.Warnings);
        // The only error is that no pooler listens on that port.
        Assert.All(result.Problems, problem =>
            Assert.StartsWith("haagent.pgbouncer.address: ", problem, StringComparison.Ordinal)
        );
        Assert.Contains("192.0.2.7 is in no subnet of the interface lo", warnings, StringComparison.Ordinal);
        Assert.Equal(
            needsPostgres,
            warnings.Contains("not listen on the floating IP address 192.0.2.7", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task ReportsAllErrors() =>
        Assert.Equal(
            ["postgresql.config_dir", "postgresql.proxy_address", "postgresql.x.command"],
            (
                await FindProblemsAsync(
                    """{ "postgresql": { "create_replica_methods": ["x"], "x": { "command": "\\" }, "proxy_address": ":", "config_dir": "/nowhere" } }"""
                )
            )
                .Select(line => line.Split(' ')[0])
                .Order(StringComparer.Ordinal)
        );

    [Fact]
    public async Task ReportsDataDirectoryThatCannotBeCreated() =>
        Assert.StartsWith(
            "postgresql.data_dir = '/nowhere/15/main': does not exist",
            Assert.Single(await FindProblemsAsync("""{ "postgresql": { "data_dir": "/nowhere/15/main" } }""")),
            StringComparison.Ordinal
        );

    [Fact]
    public async Task SkipsAlreadyReportedSettingsAndIgnoredListenPort()
    {
        Assert.Empty(
            await FindProblemsAsync(
                """{ "postgresql": { "config_dir": "/nowhere" } }""",
                "postgresql.config_dir /nowhere is bad"
            )
        );
        Assert.Empty(await FindProblemsAsync("""{ "postgresql": { "listen": "nonsense:x" } }"""));
    }

    private async Task<List<string>> FindProblemsAsync(string change, params ImmutableArray<string> reported) =>
        (await RunAsync(change, reported)).Problems;

    private async Task<ValidationContext> RunAsync(string change, params ImmutableArray<string> reported)
    {
        var root = JsonNode
            .Parse(
                $$"""
                {
                  "scope": "demo", "name": "a",
                  "etcd3": { "hosts": "127.0.0.1:2379" },
                  "postgresql": {
                    "listen": "127.0.0.1:{{Ports.Lease()}}", "data_dir": "{{_directory.Path}}/data",
                    "pgpass": "{{_directory.Path}}/pgpass",
                    "bin_dir": "{{PostgresInstallation.BinDirectory}}",
                    "authentication": {
                      "superuser": { "username": "postgres" },
                      "replication": { "username": "replicator", "password": "secret" }
                    }
                  }
                }
                """
            )!
            .AsObject();
        MergePatch.Apply(root, JsonNode.Parse(change)!.AsObject());
        var file = Path.Combine(_directory.Path, "a.yml");
        File.WriteAllText(file, root.ToJsonString()); // JSON is valid YAML.
        var local = LocalConfiguration.Load(file, new Dictionary<string, string>(), AgentSchema.Local);
        var validation = new ValidationContext(local, ignoreListenPort: true, TestContext.Current.CancellationToken);
        validation.Problems.AddRange(reported);
        await StartupDryRun.RunAsync(validation);
        validation.Problems.RemoveRange(0, reported.Length);
        return validation;
    }
}

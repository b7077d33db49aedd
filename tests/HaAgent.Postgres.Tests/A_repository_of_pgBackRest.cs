using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests;

/// <summary>Uses the real pgBackRest with the configuration from docs/operations.md.</summary>
public class A_repository_of_pgBackRest
{
    [Fact]
    public async Task Makes_a_replica_repairs_it_and_restores_the_cluster_to_a_point_in_time()
    {
        _ = Testing.Processes.InstalledPrograms.PgBackRest; // the commands below find it in PATH
        await using var a = await TestServer.PrimaryAsync(change: Archiving);
        await ConfigureAsync(a);
        await RunAsync(a, "stanza-create");
        await RunAsync(a, "backup", "--type=full", "--start-fast");
        await a.AskAsync("CREATE TABLE t AS SELECT 'before' AS x");

        // Create a replica from the repository. It then streams the newer WAL.
        await using var b = await TestServer.OpenAsync("b", folder: a.Folder, change: configuration =>
        {
            Archiving(configuration);
            var section = configuration["postgresql"]!;
            section["create_replica_methods"] = new JsonArray("pgbackrest", "basebackup");
            section["pgbackrest"] = new JsonObject
            {
                ["command"] = $"{Program(a.Folder, section["data_dir"]!)} --delta restore",
                ["keep_data"] = true,
                ["no_params"] = true,
            };
        });
        TestServer.Succeeds(await a.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("b")], TestServer.Stop));
        TestServer.Succeeds(
            await b.Server.CloneAsync(new(a.Upstream, SystemIdentifier: await IdentifierAsync(a)), TestServer.Stop)
        );
        await b.StartAsync(asPrimary: false, a.Upstream);
        await StreamsAsync(b);
        Assert.Equal("before", await b.AskAsync("SELECT x FROM t"));

        // Reinitialize the replica, reusing its files.
        await b.StopAsync();
        TestServer.Succeeds(await b.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Stop));
        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));
        await b.StartAsync(asPrimary: false, a.Upstream);
        await StreamsAsync(b);
        Assert.DoesNotContain("Error creating replica", b.Log.ToString(), StringComparison.Ordinal);
        Assert.Equal(
            2,
            b.Log.Lines.Count(line =>
                line.Contains("replica has been created using pgbackrest", StringComparison.Ordinal)
            )
        );

        await AssertRestoresDroppedTableAsync(a);
    }

    private static async Task AssertRestoresDroppedTableAsync(TestServer a)
    {
        var target = await a.AskAsync("SELECT now()::text");
        await a.AskAsync("DROP TABLE t");
        await a.AskAsync("SELECT pg_switch_wal()");
        await RunAsync(a, "check"); // The check returns when all WAL is in the repository.
        await using var c = await TestServer.OpenAsync("c", folder: a.Folder, change: configuration =>
        {
            Archiving(configuration);
            configuration["bootstrap"] = new JsonObject
            {
                ["method"] = "pgbackrest",
                ["pgbackrest"] = new JsonObject
                {
                    ["command"] =
                        $"{Program(a.Folder, configuration["postgresql"]!["data_dir"]!)} --type=time '--target={target}' --target-action=promote restore",
                    ["keep_existing_recovery_conf"] = true,
                    ["no_params"] = true,
                },
            };
        });
        TestServer.Succeeds(await c.Server.InitializeAsync(TestServer.Stop));
        await c.StartAsync(asPrimary: true);
        TestServer.Succeeds(await c.Server.FinishInitializeAsync(TestServer.Stop));
        Assert.Equal("before", await c.AskAsync("SELECT x FROM t"));
    }

    private static void Archiving(JsonObject configuration)
    {
        var section = configuration["postgresql"]!;
        var folder = (string)section["parameters"]!["unix_socket_directories"]!;
        section["parameters"]!["archive_mode"] = true;
        section["parameters"]!["archive_command"] = $"{Program(folder, section["data_dir"]!)} archive-push %p";
        section["recovery_conf"] = new JsonObject
        {
            ["restore_command"] = $"{Program(folder, section["data_dir"]!)} archive-get %f \"%p\"",
        };
        section["pg_hba"]!.AsArray().Insert(0, "local all postgres trust"); // pgBackRest connects as this user.
    }

    /// <summary>Passes the data directory as an option, because all test nodes share one configuration file.</summary>
    private static string Program(string folder, JsonNode directory) =>
        "pgbackrest " + string.Join(' ', Options(folder, directory).Select(ShellText.Quote));

    private static string[] Options(string folder, JsonNode directory) =>
        [$"--config={folder}/pgbackrest.conf", "--stanza=demo", $"--pg1-path={directory}"];

    private static Task ConfigureAsync(TestServer a) =>
        File.WriteAllTextAsync(
            Path.Combine(a.Folder, "pgbackrest.conf"),
            $"""
            [global]
            repo1-path={a.Folder}/repository
            log-path={a.Folder}
            lock-path={a.Folder}
            spool-path={a.Folder}/spool

            [demo]
            pg1-socket-path={a.Folder}
            pg1-port={a.Options.Port}
            pg1-user=postgres
            """,
            TestServer.Stop
        );

    private static async Task RunAsync(TestServer a, params string[] words)
    {
        var result = await new ProcessRunner(TestServer.Clock).RunAsync(
            new("pgbackrest", [.. Options(a.Folder, a.Options.DataDirectory), .. words]),
            TimeSpan.FromMinutes(2),
            TestServer.Stop
        );
        Assert.SkipWhen(
            result.Complaint.Contains("VersionNotSupported", StringComparison.Ordinal),
            "this pgBackRest does not know this version of PostgreSQL yet"
        );
        Assert.True(result.Succeeded, $"{words[0]}: {result.Complaint}");
    }

    private static async Task<string> IdentifierAsync(TestServer server) =>
        (await server.AskAsync("SELECT system_identifier FROM pg_control_system()"))!;

    private static Task StreamsAsync(TestServer replica) =>
        Eventually.HoldsAsync(
            "the replica is streaming",
            TestServer.Soon,
            async () => (await replica.ProbeAsync()).ReplicationState == "streaming",
            TestServer.Stop
        );
}

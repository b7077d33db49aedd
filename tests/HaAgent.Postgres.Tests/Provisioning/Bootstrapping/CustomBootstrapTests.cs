using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Tests.Provisioning.Replicas;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Provisioning.Bootstrapping;

/// <summary>Tests bootstrapping with a custom <c>bootstrap.method</c>, including point-in-time recovery.</summary>
public class CustomBootstrapTests
{
    [Fact]
    public async Task RecoversToTargetAndSetsConfiguredPasswords()
    {
        await using var a = await StartArchivingPrimaryAsync();
        var target = await WriteAroundRestorePointAsync(a);
        await using var b = await OpenWithCustomBootstrapAsync(
            a,
            new() { ["restore_command"] = $"cp '{a.RootDirectory}/archive/%f' %p", ["recovery_target_name"] = target }
        );

        TestServer.AssertSucceeded(await b.Server.InitializeAsync(TestServer.Cancellation));
        Assert.IsType<ServerProcess.None>(b.Server.Latest.Process);
        await Eventually.HoldsAsync(
            "the incomplete cluster is marked as unfinished",
            TestServer.WaitTimeout,
            () => b.Server.Latest.Directory is DataDirectory.Initialized { IsUnfinished: true },
            TestServer.Cancellation
        );
        await b.StartAsync(asPrimary: true);
        TestServer.AssertSucceeded(await b.Server.CompleteBootstrapAsync(TestServer.Cancellation));

        Assert.Equal("before", await b.QueryAsync("SELECT string_agg(x, ' ') FROM t", password: "new password"));
        Assert.Equal(2u, (await b.ProbeAsync()).Timeline.Value);
        Assert.Equal(
            ["--scope=demo", $"--datadir={b.Options.DataDirectory}", "--retries=3"],
            await File.ReadAllLinesAsync(Path.Combine(a.RootDirectory, "restore.args"), TestServer.Cancellation)
        );
        // post_bootstrap ran after the promotion.
        Assert.Equal(
            "f",
            await File.ReadAllTextAsync(Path.Combine(a.RootDirectory, "post.recovery"), TestServer.Cancellation)
        );
        Assert.DoesNotContain("new password", b.Log.ToString(), StringComparison.Ordinal);
        Assert.Contains("recovery stopping at restore point \"here\"", b.Log.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("cp %p /source/%f", "postgresql.conf", true)]
    [InlineData("cp %p /own/%f", "postgresql.conf", false)]
    [InlineData("cp %p /own/%f", "postgresql.auto.conf", true)]
    [Slow]
    public async Task SuspendsArchiving_WhenTheCommandIsThatOfTheSource(
        string command,
        string sourceFile,
        bool isShared
    )
    {
        await using var a = await StartArchivingPrimaryAsync();
        await WriteAroundRestorePointAsync(a);
        await File.AppendAllTextAsync(
            Path.Join(a.RootDirectory, "backup", sourceFile),
            "archive_command = 'cp %p /source/%f'\n",
            TestServer.Cancellation
        );
        await using var b = await OpenWithCustomBootstrapAsync(
            a,
            new() { ["restore_command"] = $"cp '{a.RootDirectory}/archive/%f' %p" }
        );
        Configure(isSuspended: false);
        b.Server.SourceArchiveDetected += () => Configure(isSuspended: true);

        TestServer.AssertSucceeded(await b.Server.InitializeAsync(TestServer.Cancellation));
        await b.StartAsync(asPrimary: true);

        Assert.Equal(
            isShared ? PostgresEffectiveConfiguration.SuspendedArchiveCommand : command,
            await b.QueryAsync(
                "SELECT reset_val FROM pg_settings WHERE name = 'archive_command'",
                password: "new password"
            )
        );

        void Configure(bool isSuspended) =>
            b.Server.Configure(
                b.Options,
                new()
                {
                    ["haagent"] = new JsonObject { ["suspend_archiving"] = isSuspended },
                    ["postgresql"] = new JsonObject
                    {
                        ["parameters"] = new JsonObject { ["archive_command"] = command },
                    },
                }
            );
    }

    [Fact]
    [Slow]
    public async Task WaitsForOperator_WhenRecoveryPausesAtTarget()
    {
        await using var a = await StartArchivingPrimaryAsync();
        await using var b = await OpenWithCustomBootstrapAsync(
            a,
            new()
            {
                ["restore_command"] = $"cp '{a.RootDirectory}/archive/%f' %p",
                ["recovery_target_name"] = await WriteAroundRestorePointAsync(a),
                ["recovery_target_action"] = "pause",
            }
        );
        var oldPassword = a.Options.Superuser.Password;

        var bootstrap = b.Server.InitializeAsync(TestServer.Cancellation);
        await Eventually.HoldsAsync(
            "the recovery is paused",
            TestServer.WaitTimeout,
            () => b.Log.ToString().Contains("The recovery is paused at its target", StringComparison.Ordinal),
            TestServer.Cancellation
        );
        Assert.Equal(
            "before true",
            await b.QueryAsync("SELECT string_agg(x, ' ') || ' ' || pg_is_in_recovery() FROM t", oldPassword)
        );
        Assert.Equal("True", await b.QueryAsync("SELECT pg_promote()", oldPassword));

        TestServer.AssertSucceeded(await bootstrap);
        await b.StartAsync(asPrimary: true);
        Assert.Equal("before", await b.QueryAsync("SELECT string_agg(x, ' ') FROM t"));
    }

    [Fact]
    [Slow]
    public async Task ReportsErrorAndCleansUp_WhenTargetIsUnreachable()
    {
        await using var a = await StartArchivingPrimaryAsync();
        await using var b = await OpenWithCustomBootstrapAsync(
            a,
            new()
            {
                ["restore_command"] = $"cp '{a.RootDirectory}/archive/%f' %p",
                ["recovery_target_name"] = "never made",
            }
        );

        var result = await b.Server.InitializeAsync(TestServer.Cancellation);

        Assert.False(result.Succeeded);
        Assert.Contains(
            "recovery ended before configured recovery target was reached",
            result.Detail,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "The incomplete data directory was removed. Correct bootstrap.restore",
            result.Detail,
            StringComparison.Ordinal
        );
        Assert.False(Directory.Exists(b.Options.DataDirectory));
        Assert.False(File.Exists(b.Options.DataDirectory + ".haagent-creating"));
    }

    [Fact]
    [Slow]
    public async Task StopsServer_WhenCanceledDuringRecovery()
    {
        await using var a = await StartArchivingPrimaryAsync();
        await using var b = await OpenWithCustomBootstrapAsync(
            a,
            new() { ["restore_command"] = $"touch '{a.RootDirectory}/asked'; sleep 1000" }
        );
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(TestServer.Cancellation);
        var bootstrap = b.Server.InitializeAsync(cancellation.Token);
        await Eventually.HoldsAsync(
            "restore_command is running",
            TestServer.WaitTimeout,
            () => File.Exists(Path.Combine(a.RootDirectory, "asked")),
            TestServer.Cancellation
        );

        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => bootstrap);
        Assert.IsType<ServerProcess.None>(b.Server.Latest.Process);
        Assert.False(Directory.Exists(b.Options.DataDirectory));
    }

    [Fact]
    public async Task FailsBeforeRestore_WhenTargetActionIsShutdown()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await OpenWithCustomBootstrapAsync(
            a,
            new() { ["restore_command"] = "false", ["recovery_target_action"] = "shutdown" }
        );

        var result = await b.Server.InitializeAsync(TestServer.Cancellation);

        Assert.StartsWith(
            "recovery_target_action = 'shutdown' in bootstrap.restore.recovery_conf: ",
            result.Detail,
            StringComparison.Ordinal
        );
        Assert.False(File.Exists(Path.Combine(a.RootDirectory, "restore.args")));
    }

    [Fact]
    public async Task NeedsNoRecoverySettings_WhenBackupIsSelfContained()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.QueryAsync("CREATE TABLE t AS SELECT 'all' AS x");
        await using var b = await OpenWithCustomBootstrapAsync(
            a,
            recovery: null,
            script: """pg_basebackup --pgdata="$DIRECTORY" --dbname="$SOURCE" --checkpoint=fast"""
        );

        TestServer.AssertSucceeded(await b.Server.InitializeAsync(TestServer.Cancellation));
        await b.StartAsync(asPrimary: true);

        Assert.Equal("all", await b.QueryAsync("SELECT x FROM t", password: "new password"));
    }

    /// <summary>Starts a primary with a WAL archive, and takes a base backup of it.</summary>
    /// <remarks>Its <c>max_connections</c> is above the default, which a hot standby has to match.</remarks>
    private static async Task<TestServer> StartArchivingPrimaryAsync()
    {
        var limits = JsonNode.Parse("""{ "postgresql": { "parameters": { "max_connections": 120 } } }""")!.AsObject();
        var a = await TestServer.StartPrimaryAsync(dynamicConfig: limits, change: configuration =>
        {
            var parameters = configuration["postgresql"]!["parameters"]!;
            var archive = Path.Combine((string)parameters["unix_socket_directories"]!, "archive");
            Directory.CreateDirectory(archive);
            parameters["archive_mode"] = true;
            parameters["archive_command"] = $"cp %p '{archive}/%f.part' && mv '{archive}/%f.part' '{archive}/%f'";
        });
        await a.QueryAsync("CREATE TABLE t (x text)");
        await using var backup = await TestServer.OpenAsync("backup", rootDirectory: a.RootDirectory);
        TestServer.AssertSucceeded(await backup.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));
        return a;
    }

    /// <summary>Inserts a row before and a row after a restore point, and archives both.</summary>
    /// <returns>The name of the restore point.</returns>
    private static async Task<string> WriteAroundRestorePointAsync(TestServer a)
    {
        await a.QueryAsync("INSERT INTO t VALUES ('before')");
        await a.QueryAsync("SELECT pg_create_restore_point('here')");
        await a.QueryAsync("INSERT INTO t VALUES ('after')");
        var file = await a.QueryAsync("SELECT pg_walfile_name(pg_switch_wal())");
        await Eventually.HoldsAsync(
            "the WAL is archived",
            TestServer.WaitTimeout,
            () => File.Exists(Path.Combine(a.RootDirectory, "archive", file!)),
            TestServer.Cancellation
        );
        return "here";
    }

    /// <summary>
    /// Opens an empty node "b" whose bootstrap method runs <paramref name="script"/> to restore a backup of
    /// <paramref name="a"/>.
    /// </summary>
    private static Task<TestServer> OpenWithCustomBootstrapAsync(
        TestServer a,
        JsonObject? recovery,
        string script = """mkdir "$DIRECTORY" && cp -a "${DIRECTORY%/*}/backup/." "$DIRECTORY" """
    ) => TestServer.OpenAsync("b", rootDirectory: a.RootDirectory, change: configuration =>
        {
            var directory = (string)configuration["postgresql"]!["data_dir"]!;
            configuration["postgresql"]!["authentication"]!["superuser"]!["password"] = "new password";
            var source =
                $"SOURCE=\"host='{a.RootDirectory}' port={a.Options.Port} user=postgres "
                + $"password='{a.Options.Superuser.Password}'\"";
            configuration["bootstrap"] = new JsonObject
            {
                ["method"] = "restore",
                ["restore"] = new JsonObject
                {
                    ["command"] = CustomReplicaMethodTests.WriteScript(
                        a.RootDirectory,
                        "restore",
                        directory,
                        $"{source}\nprintf '%s\\n' \"$@\" >\"$0.args\"\n{script}"
                    ),
                    ["retries"] = 3,
                    ["recovery_conf"] = recovery,
                },
                ["post_bootstrap"] = CustomReplicaMethodTests.WriteScript(
                    a.RootDirectory,
                    "post",
                    directory,
                    "psql --no-align --tuples-only --dbname=\"$1\" --command='SELECT pg_is_in_recovery()' | tr -d '\\n' >\"$0.recovery\""
                ),
            };
        });
}

using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>A custom <c>bootstrap.method</c>, with recovery to a point in time.</summary>
public class A_cluster_from_a_backup
{
    [Fact]
    public async Task Has_what_was_there_at_the_point_in_time_and_its_own_users()
    {
        await using var a = await ArchivingAsync();
        var target = await WriteAroundTargetAsync(a);
        await using var b = await OpenAsync(
            a,
            new() { ["restore_command"] = $"cp '{a.Folder}/archive/%f' %p", ["recovery_target_name"] = target }
        );

        TestServer.Succeeds(await b.Server.InitializeAsync(TestServer.Stop));
        Assert.IsType<ServerProcess.None>(b.Server.Latest.Process);
        await Eventually.HoldsAsync(
            "the incomplete cluster is marked as unfinished",
            TestServer.Soon,
            () => b.Server.Latest.Directory is DataDirectory.Initialized { Unfinished: true },
            TestServer.Stop
        );
        await b.StartAsync(asPrimary: true);
        TestServer.Succeeds(await b.Server.FinishInitializeAsync(TestServer.Stop));

        Assert.Equal("before", await b.AskAsync("SELECT string_agg(x, ' ') FROM t", password: "new password"));
        Assert.Equal(2u, (await b.ProbeAsync()).Timeline.Value);
        Assert.Equal(
            ["--scope=demo", $"--datadir={b.Options.DataDirectory}", "--retries=3"],
            await File.ReadAllLinesAsync(Path.Combine(a.Folder, "restore.args"), TestServer.Stop)
        );
        // post_bootstrap ran after the promotion.
        Assert.Equal("f", await File.ReadAllTextAsync(Path.Combine(a.Folder, "post.recovery"), TestServer.Stop));
        Assert.DoesNotContain("new password", b.Log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task That_cannot_be_reached_says_why_and_leaves_nothing()
    {
        await using var a = await ArchivingAsync();
        await using var b = await OpenAsync(
            a,
            new() { ["restore_command"] = $"cp '{a.Folder}/archive/%f' %p", ["recovery_target_name"] = "never made" }
        );

        var result = await b.Server.InitializeAsync(TestServer.Stop);

        Assert.False(result.Done);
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
        Assert.Empty(Directory.EnumerateFileSystemEntries(b.Options.DataDirectory));
        Assert.False(File.Exists(b.Options.DataDirectory + ".haagent-creating"));
    }

    [Fact]
    public async Task Ends_with_its_server_when_it_is_called_off_during_recovery()
    {
        await using var a = await ArchivingAsync();
        await using var b = await OpenAsync(a, new() { ["restore_command"] = $"touch '{a.Folder}/asked'; sleep 1000" });
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(TestServer.Stop);
        var making = b.Server.InitializeAsync(enough.Token);
        await Eventually.HoldsAsync(
            "restore_command is running",
            TestServer.Soon,
            () => File.Exists(Path.Combine(a.Folder, "asked")),
            TestServer.Stop
        );

        await enough.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => making);
        Assert.IsType<ServerProcess.None>(b.Server.Latest.Process);
        Assert.Empty(Directory.EnumerateFileSystemEntries(b.Options.DataDirectory));
    }

    [Fact]
    public async Task That_would_never_become_writable_is_refused_before_anything_is_restored()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await OpenAsync(
            a,
            new() { ["restore_command"] = "false", ["recovery_target_action"] = "pause" }
        );

        var result = await b.Server.InitializeAsync(TestServer.Stop);

        Assert.StartsWith(
            "recovery_target_action = 'pause' in bootstrap.restore.recovery_conf: ",
            result.Detail,
            StringComparison.Ordinal
        );
        Assert.False(File.Exists(Path.Combine(a.Folder, "restore.args")));
    }

    [Fact]
    public async Task Needs_no_recovery_settings_when_the_program_leaves_a_whole_server()
    {
        await using var a = await TestServer.PrimaryAsync();
        await a.AskAsync("CREATE TABLE t AS SELECT 'all' AS x");
        await using var b = await OpenAsync(
            a,
            recovery: null,
            script: """pg_basebackup --pgdata="$DIRECTORY" --dbname="$SOURCE" --checkpoint=fast"""
        );

        TestServer.Succeeds(await b.Server.InitializeAsync(TestServer.Stop));
        await b.StartAsync(asPrimary: true);

        Assert.Equal("all", await b.AskAsync("SELECT x FROM t", password: "new password"));
    }

    /// <summary>Starts a primary with a WAL archive, and takes a base backup of it.</summary>
    private static async Task<TestServer> ArchivingAsync()
    {
        var a = await TestServer.PrimaryAsync(change: configuration =>
        {
            var parameters = configuration["postgresql"]!["parameters"]!;
            var archive = Path.Combine((string)parameters["unix_socket_directories"]!, "archive");
            Directory.CreateDirectory(archive);
            parameters["archive_mode"] = true;
            parameters["archive_command"] = $"cp %p '{archive}/%f.part' && mv '{archive}/%f.part' '{archive}/%f'";
        });
        await a.AskAsync("CREATE TABLE t (x text)");
        await using var backup = await TestServer.OpenAsync("backup", folder: a.Folder);
        TestServer.Succeeds(await backup.Server.CloneAsync(new(a.Upstream), TestServer.Stop));
        return a;
    }

    /// <summary>Inserts a row before and a row after a restore point, and archives both.</summary>
    /// <returns>The name of the restore point.</returns>
    private static async Task<string> WriteAroundTargetAsync(TestServer a)
    {
        await a.AskAsync("INSERT INTO t VALUES ('before')");
        await a.AskAsync("SELECT pg_create_restore_point('here')");
        await a.AskAsync("INSERT INTO t VALUES ('after')");
        var file = await a.AskAsync("SELECT pg_walfile_name(pg_switch_wal())");
        await Eventually.HoldsAsync(
            "the WAL is archived",
            TestServer.Soon,
            () => File.Exists(Path.Combine(a.Folder, "archive", file!)),
            TestServer.Stop
        );
        return "here";
    }

    private static Task<TestServer> OpenAsync(
        TestServer a,
        JsonObject? recovery,
        string script = """cp -a "${DIRECTORY%/*}/backup/." "$DIRECTORY" """
    ) => TestServer.OpenAsync("b", folder: a.Folder, change: configuration =>
        {
            var directory = (string)configuration["postgresql"]!["data_dir"]!;
            configuration["postgresql"]!["authentication"]!["superuser"]!["password"] = "new password";
            var source =
                $"SOURCE=\"host='{a.Folder}' port={a.Options.Port} user=postgres "
                + $"password='{a.Options.Superuser.Password}'\"";
            configuration["bootstrap"] = new JsonObject
            {
                ["method"] = "restore",
                ["restore"] = new JsonObject
                {
                    ["command"] = A_custom_replica_method.Program(
                        a.Folder,
                        "restore",
                        directory,
                        $"{source}\nprintf '%s\\n' \"$@\" >\"$0.args\"\n{script}"
                    ),
                    ["retries"] = 3,
                    ["recovery_conf"] = recovery,
                },
                ["post_bootstrap"] = A_custom_replica_method.Program(
                    a.Folder,
                    "post",
                    directory,
                    "psql --no-align --tuples-only --dbname=\"$1\" --command='SELECT pg_is_in_recovery()' | tr -d '\\n' >\"$0.recovery\""
                ),
            };
        });
}

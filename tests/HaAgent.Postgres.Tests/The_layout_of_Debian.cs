using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// Adopts clusters created by <c>pg_createcluster</c>, which separates configuration from data, as described in
/// docs/debian.md.
/// </summary>
public sealed class The_layout_of_Debian : IAsyncDisposable
{
    private string? _folder;

    public async ValueTask DisposeAsync()
    {
        if (_folder is not null)
        {
            await Eventually.HoldsAsync("the servers have exited", TestServer.Soon, () =>
                ProcScan.MembersOf(Directory.GetDirectories(Path.Combine(_folder, "lib"))).Count == 0
            );
            Directory.Delete(_folder, recursive: true);
        }
    }

    [Fact]
    public async Task Is_taken_over_as_it_is()
    {
        await using var a = await ClusterAsync("a");
        await File.WriteAllTextAsync(
            Path.Combine(a.Options.ConfigDirectory, "conf.d", "own.conf"),
            "deadlock_timeout = 7s\n",
            TestServer.Stop
        );
        const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        var conf = Path.Combine(a.Options.ConfigDirectory, "postgresql.conf");
        File.SetUnixFileMode(conf, Mode);
        var hba = await File.ReadAllTextAsync(Path.Combine(a.Options.ConfigDirectory, "pg_hba.conf"), TestServer.Stop);

        Assert.Empty(await PostgresPreflight.CheckAsync(a.Options, [], TestServer.Clock, TestServer.Stop));
        await a.StartAsync(asPrimary: true);

        Assert.Equal(a.Options.DataDirectory, await a.AskAsync("SHOW data_directory"));
        Assert.Equal(Path.Combine(a.Options.ConfigDirectory, "pg_hba.conf"), await a.AskAsync("SHOW hba_file"));
        Assert.Equal("7s", await a.AskAsync("SHOW deadlock_timeout"));
        Assert.Equal(Mode, File.GetUnixFileMode(conf)); // The generated file keeps the mode of the original.
        Assert.Equal(
            hba,
            await File.ReadAllTextAsync(Path.Combine(a.Options.ConfigDirectory, "pg_hba.conf"), TestServer.Stop)
        );
        Assert.Contains(
            a.Options.DataDirectory,
            (await DebianAsync(a.Folder, "pg_lsclusters")).Output,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Gets_a_replica_on_a_machine_that_has_neither_folder_yet()
    {
        await using var a = await ClusterAsync("a");
        await a.StartAsync(asPrimary: true);
        await a.AskAsync("CREATE ROLE replicator REPLICATION LOGIN PASSWORD 'repl:se\\cret'");

        await using var b = await a.ReplicaAsync("b", Configured(a.Folder, "b"));

        Assert.Equal(b.Options.DataDirectory, await b.AskAsync("SHOW data_directory"));
        Assert.Equal(Path.Combine(b.Options.ConfigDirectory, "pg_hba.conf"), await b.AskAsync("SHOW hba_file"));
        await Eventually.HoldsAsync(
            "b streams",
            TestServer.Soon,
            async () => (await b.ProbeAsync()).ReplicationState == "streaming",
            TestServer.Stop
        );
        var listed = (await DebianAsync(a.Folder, "pg_lsclusters", "--start-conf")).Output.Split('\n');
        Assert.Contains(
            ",disabled",
            Assert.Single(listed, line => line.Contains(b.Options.DataDirectory, StringComparison.Ordinal)),
            StringComparison.Ordinal
        );

        Assert.All(["pg_hba.conf", "pg_ident.conf"], name =>
            Assert.False(
                File.GetUnixFileMode(Path.Combine(b.Options.ConfigDirectory, name)).HasFlag(UnixFileMode.OtherRead),
                $"{name} is open to all users"
            )
        );

        // The files in the leader's conf.d are not copied, but the directory is still included on the replica.
        var folder = Path.Combine(b.Options.ConfigDirectory, "conf.d");
        Assert.Contains($"{folder} was created and is empty", b.Log.ToString(), StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(folder, "own.conf"), "deadlock_timeout = 7s\n", TestServer.Stop);
        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("7s", await b.AskAsync("SHOW deadlock_timeout"));
    }

    [Fact]
    public async Task Is_warned_of_where_Debian_would_start_the_server_at_boot()
    {
        await using var a = await ClusterAsync("a");
        var start = Path.Combine(a.Options.ConfigDirectory, "start.conf");
        Assert.DoesNotContain(start, a.Log.ToString(), StringComparison.Ordinal);

        await a.RestartAgentAsync(() => File.WriteAllTextAsync(start, "# a comment\nauto\n", TestServer.Stop));
        var advice = $"Run: echo disabled | sudo tee {ShellText.Quote(start)}";
        Assert.Single(a.Log.Lines, line => line.Contains(advice, StringComparison.Ordinal));

        File.Delete(start);
        // A missing start.conf is harmless outside Debian's directory.
        Assert.Null(DebianBoot.FindRisk(a.Options));
        Assert.Contains(
            $"{start} is missing",
            DebianBoot.FindRisk(a.Options, clusters: Path.Combine(a.Folder, "etc")),
            StringComparison.Ordinal
        );
    }

    /// <summary>The agent has adopted a running server, which is killed before the agent has ever started it.</summary>
    [Fact]
    public async Task Is_found_by_the_crash_recovery_before_a_rewind_when_pg_ctlcluster_has_started_the_server()
    {
        await using var a = await ClusterAsync("a");
        await a.StartAsync(asPrimary: true);
        await a.AskAsync("CREATE ROLE replicator REPLICATION LOGIN PASSWORD 'repl:se\\cret'");
        await a.AskAsync(
            """
            CREATE ROLE rewinder LOGIN PASSWORD 'rewind''er';
            GRANT EXECUTE ON FUNCTION pg_catalog.pg_ls_dir(text, boolean, boolean) TO rewinder;
            GRANT EXECUTE ON FUNCTION pg_catalog.pg_stat_file(text, boolean) TO rewinder;
            GRANT EXECUTE ON FUNCTION pg_catalog.pg_read_binary_file(text) TO rewinder;
            GRANT EXECUTE ON FUNCTION pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean) TO rewinder;
            """
        ); // These grants are from docs/debian.md.
        await using var b = await a.ReplicaAsync("b", Configured(a.Folder, "b"));
        await Histories.DivergeAsync(a, b);
        a.Server.Kill();
        Assert.True(await a.Server.WaitForExitAsync(TestServer.In(10), TestServer.Stop));
        var options =
            $"\"-D\" \"{a.Options.DataDirectory}\" \"-c\" \"config_file={a.Options.ConfigDirectory}/postgresql.conf\"";
        await File.WriteAllTextAsync(
            Path.Combine(a.Options.DataDirectory, "postmaster.opts"),
            $"{PostgresInstallation.BinDirectory}/postgres {options}\n",
            TestServer.Stop
        );

        // This confirms that the grants cover every query of the divergence check.
        Assert.True((await b.Server.CompareAsync(b.Upstream, TestServer.Stop)).IsSameTimeline);
        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Stop);

        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await a.StartAsync(asPrimary: false, b.Upstream);
        Assert.Equal("shared", await a.AskAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    [Fact]
    public void Keeps_its_files_readable_but_not_while_they_hold_a_password()
    {
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            All = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
        using var folder = TempFolder.Create("modes");
        var (original, file) = (
            Path.Combine(folder.Path, "postgresql.base.conf"),
            Path.Combine(folder.Path, "postgresql.conf")
        );
        File.WriteAllText(original, "");
        foreach (var mode in new[] { All, OwnerOnly | UnixFileMode.GroupRead })
        {
            File.SetUnixFileMode(original, mode);
            File.Delete(file);
            Assert.Equal(
                [mode, mode, OwnerOnly, mode],
                new[] { "a = 1", "a = 2", "primary_conninfo = 'sslpassword=''x'''", "a = 1" }.Select(content =>
                {
                    AtomicFile.WriteConfiguration(file, content, "/data", like: original);
                    return File.GetUnixFileMode(file);
                })
            );
        }
    }

    [Theory]
    [InlineData(13, true)]
    [InlineData(14, true)]
    [InlineData(15, false)]
    public void Has_a_folder_for_statistics_that_a_reboot_removes_and_a_start_before_version_15_creates(
        int major,
        bool isCreated
    )
    {
        using var folder = TempFolder.Create("statistics");
        var (file, wanted) = (
            Path.Combine(folder.Path, "postgresql.conf"),
            Path.Combine(folder.Path, "run", $"{major}-main.pg_stat_tmp")
        );
        File.WriteAllText(file, $"stats_temp_directory = '{wanted}'\n");

        StatisticsFolder.Prepare(file, folder.Path, new(major * 10000), Assert.Fail);

        Assert.Equal(isCreated, Directory.Exists(wanted));
        Assert.True(
            !isCreated
                || File.GetUnixFileMode(wanted)
                    == (UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute)
        );
    }

    [Fact]
    public async Task Is_named_when_the_agent_does_not_know_of_it()
    {
        await using var a = await ClusterAsync("a");
        var configuration = a.Configuration.DeepClone().AsObject();
        configuration["postgresql"]!.AsObject().Remove("config_dir");
        var options = PostgresOptions.Read(configuration, "demo", "a");

        // Add unreadable clusters of other users that sort before this one.
        var (hidden, closed) = (Path.Combine(a.Folder, "etc", "1", "hidden"), Path.Combine(a.Folder, "etc", "2"));
        Directory.CreateDirectory(hidden);
        await File.WriteAllTextAsync(Path.Combine(hidden, "postgresql.conf"), "", TestServer.Stop);
        File.SetUnixFileMode(Path.Combine(hidden, "postgresql.conf"), UnixFileMode.None);
        Directory.CreateDirectory(closed, UnixFileMode.None);

        var found = LayoutCheck.Find(options, [], debian: Path.Combine(a.Folder, "etc"));

        Directory.Delete(closed); // The recursive cleanup could not open this directory.
        Assert.EndsWith(
            $"is in {a.Options.ConfigDirectory}: set postgresql.config_dir to it",
            found,
            StringComparison.Ordinal
        );
    }

    private async Task<TestServer> ClusterAsync(string name)
    {
        Assert.SkipUnless(
            PostgresInstallation.IsDebians && UnixFile.IsExecutable("/usr/bin/pg_createcluster"),
            "this PostgreSQL was not installed from a Debian package"
        );
        var folder = _folder = TestServer.NewFolder();
        Directory.CreateDirectory(Path.Combine(folder, "etc"));
        Directory.CreateDirectory(Path.Combine(folder, "lib"));
        var made = await DebianAsync(
            folder,
            "pg_createcluster",
            $"{PostgresInstallation.Major}",
            name,
            "-d",
            Path.Combine(folder, "lib", name),
            "-s",
            folder,
            "-l",
            Path.Combine(folder, name + ".log"),
            "--start-conf=disabled"
        );
        Assert.True(made.Succeeded, made.Complaint);
        return await TestServer.OpenAsync(name, folder: folder, change: Configured(folder, name));
    }

    private static Action<JsonObject> Configured(string folder, string name) =>
        configuration =>
        {
            var section = configuration["postgresql"]!.AsObject();
            section["data_dir"] = Path.Combine(folder, "lib", name);
            section["config_dir"] = Path.Combine(folder, "etc", $"{PostgresInstallation.Major}", name);
            section.Remove("pg_hba");

            // pg_createcluster names the superuser after the operating system user, and configures peer authentication.
            section["authentication"]!["superuser"] = new JsonObject { ["username"] = Environment.UserName };
            section["parameters"] = new JsonObject { ["fsync"] = "off" };
        };

    private static Task<ProcessResult> DebianAsync(string folder, string program, params string[] arguments) =>
        new ProcessRunner(TestServer.Clock).RunAsync(
            new("/usr/bin/" + program, arguments)
            {
                Environment = new Dictionary<string, string> { ["PG_CLUSTER_CONF_ROOT"] = Path.Combine(folder, "etc") },
            },
            TestServer.Soon,
            TestServer.Stop
        );
}

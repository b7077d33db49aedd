using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Preflight;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Configuration.Files;

/// <summary>
/// Tests how the agent adopts clusters created by <c>pg_createcluster</c>, which keeps the configuration files outside
/// the data directory. See docs/start/manual-setup.md.
/// </summary>
public sealed class DebianLayoutTests : IAsyncDisposable
{
    private string? _directory;

    public async ValueTask DisposeAsync()
    {
        if (_directory is not null)
        {
            await Eventually.HoldsAsync("the servers have exited", TestServer.WaitTimeout, () =>
                ProcScan.FindServerProcesses(Directory.GetDirectories(Path.Combine(_directory, "lib"))).Count == 0
            );
            Directory.Delete(_directory, recursive: true);
        }
    }

    [Fact]
    public async Task AdoptsClusterUnchanged()
    {
        await using var a = await CreateClusterAsync("a");
        await File.WriteAllTextAsync(
            Path.Combine(a.Options.ConfigDirectory, "conf.d", "own.conf"),
            "deadlock_timeout = 7s\n",
            TestServer.Cancellation
        );
        const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        var conf = Path.Combine(a.Options.ConfigDirectory, "postgresql.conf");
        File.SetUnixFileMode(conf, Mode);
        var hba = await File.ReadAllTextAsync(
            Path.Combine(a.Options.ConfigDirectory, "pg_hba.conf"),
            TestServer.Cancellation
        );

        Assert.Empty(await PostgresPreflight.CheckAsync(a.Options, [], TestServer.Clock, TestServer.Cancellation));
        await a.StartAsync(asPrimary: true);

        Assert.Equal(a.Options.DataDirectory, await a.QueryAsync("SHOW data_directory"));
        Assert.Equal(Path.Combine(a.Options.ConfigDirectory, "pg_hba.conf"), await a.QueryAsync("SHOW hba_file"));
        Assert.Equal("7s", await a.QueryAsync("SHOW deadlock_timeout"));
        Assert.Equal(Mode, File.GetUnixFileMode(conf)); // The generated file keeps the mode of the original.
        Assert.Equal(
            hba,
            await File.ReadAllTextAsync(Path.Combine(a.Options.ConfigDirectory, "pg_hba.conf"), TestServer.Cancellation)
        );
        Assert.Contains(
            a.Options.DataDirectory,
            (await RunDebianToolAsync(a.RootDirectory, "pg_lsclusters")).Output,
            StringComparison.Ordinal
        );
    }

    [Fact]
    [Slow]
    public async Task CreatesReplica_WhenNeitherDirectoryExists()
    {
        await using var a = await CreateClusterAsync("a");
        await a.StartAsync(asPrimary: true);
        await a.QueryAsync("CREATE ROLE replicator REPLICATION LOGIN PASSWORD 'repl:se\\cret'");

        await using var b = await a.StartReplicaAsync("b", UseDebianLayout(a.RootDirectory, "b"));

        Assert.Equal(b.Options.DataDirectory, await b.QueryAsync("SHOW data_directory"));
        Assert.Equal(Path.Combine(b.Options.ConfigDirectory, "pg_hba.conf"), await b.QueryAsync("SHOW hba_file"));
        await Eventually.HoldsAsync(
            "b streams",
            TestServer.WaitTimeout,
            async () => (await b.ProbeAsync()).IsStreaming,
            TestServer.Cancellation
        );
        var listed = (await RunDebianToolAsync(a.RootDirectory, "pg_lsclusters", "--start-conf")).Output.Split('\n');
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
        var directory = Path.Combine(b.Options.ConfigDirectory, "conf.d");
        Assert.Contains($"{directory} was created and is empty", b.Log.ToString(), StringComparison.Ordinal);
        await File.WriteAllTextAsync(
            Path.Combine(directory, "own.conf"),
            "deadlock_timeout = 7s\n",
            TestServer.Cancellation
        );
        await b.StopAsync();
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("7s", await b.QueryAsync("SHOW deadlock_timeout"));
    }

    [Theory]
    [Slow]
    [InlineData("conf.d", true)]
    [InlineData("", true)]
    [InlineData("", false)]
    public async Task StartsSeededMember_WhenConfigurationFilesAreMissing(string missing, bool hasBackupLabel)
    {
        await using var a = await CreateClusterAsync("a");
        await a.StartAsync(asPrimary: true);
        await a.QueryAsync("CREATE ROLE replicator REPLICATION LOGIN PASSWORD 'repl:se\\cret'");
        await using var b = await a.StartReplicaAsync("b", UseDebianLayout(a.RootDirectory, "b"));
        await b.StopAsync();
        if (hasBackupLabel)
        {
            var label = Path.Combine(b.Options.DataDirectory, "backup_label");
            File.Move(label + ".old", label);
        }

        Directory.Delete(Path.Combine(b.Options.ConfigDirectory, missing), recursive: true);
        await b.StartAsync(asPrimary: false, a.Upstream);

        Assert.Equal(b.Options.DataDirectory, await b.QueryAsync("SHOW data_directory"));
        Assert.True(Directory.Exists(Path.Combine(b.Options.ConfigDirectory, "conf.d")));
    }

    [Fact]
    public async Task Warns_WhenDebianWouldStartServerAtBoot()
    {
        await using var a = await CreateClusterAsync("a");
        var start = Path.Combine(a.Options.ConfigDirectory, "start.conf");
        Assert.DoesNotContain(start, a.Log.ToString(), StringComparison.Ordinal);

        await a.RestartAgentAsync(() => File.WriteAllTextAsync(start, "# a comment\nauto\n", TestServer.Cancellation));
        var advice = $"Run: echo disabled | sudo tee {ShellText.Quote(start)}";
        Assert.Single(a.Log.Lines, line => line.Contains(advice, StringComparison.Ordinal));

        File.Delete(start);
        // A missing start.conf is harmless outside Debian's directory.
        Assert.Null(DebianAutostart.GetWarning(a.Options));
        Assert.Contains(
            $"{start} is missing",
            DebianAutostart.GetWarning(a.Options, clustersDirectory: Path.Combine(a.RootDirectory, "etc")),
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// Simulates an adopted server that is killed before the agent has ever started it, so <c>postmaster.opts</c> still
    /// has the options of <c>pg_ctlcluster</c>.
    /// </summary>
    [Fact]
    [Slow]
    public async Task RecoversBeforeRewind_WhenStartedByPgCtlcluster()
    {
        await using var a = await CreateClusterAsync("a");
        await a.StartAsync(asPrimary: true);
        await a.QueryAsync("CREATE ROLE replicator REPLICATION LOGIN PASSWORD 'repl:se\\cret'");
        await a.QueryAsync(
            """
            CREATE ROLE rewinder LOGIN PASSWORD 'rewind''er';
            GRANT EXECUTE ON FUNCTION pg_catalog.pg_ls_dir(text, boolean, boolean) TO rewinder;
            GRANT EXECUTE ON FUNCTION pg_catalog.pg_stat_file(text, boolean) TO rewinder;
            GRANT EXECUTE ON FUNCTION pg_catalog.pg_read_binary_file(text) TO rewinder;
            GRANT EXECUTE ON FUNCTION pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean) TO rewinder;
            """
        ); // These grants are from docs/start/manual-setup.md.
        await using var b = await a.StartReplicaAsync("b", UseDebianLayout(a.RootDirectory, "b"));
        await DivergenceSetup.DivergeAsync(a, b);
        a.Server.Kill();
        Assert.True(await a.Server.WaitForExitAsync(TestServer.DeadlineIn(10), TestServer.Cancellation));
        var options =
            $"\"-D\" \"{a.Options.DataDirectory}\" \"-c\" \"config_file={a.Options.ConfigDirectory}/postgresql.conf\"";
        await File.WriteAllTextAsync(
            Path.Combine(a.Options.DataDirectory, "postmaster.opts"),
            $"{PostgresInstallation.BinDirectory}/postgres {options}\n",
            TestServer.Cancellation
        );

        // This confirms that the grants cover every query of the divergence check.
        Assert.True((await b.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation)).IsSameTimeline);
        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Cancellation);

        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await a.StartAsync(asPrimary: false, b.Upstream);
        Assert.Equal("shared", await a.QueryAsync("SELECT string_agg(x, ',' ORDER BY x) FROM t"));
    }

    [Fact]
    public void KeepsFileMode_UnlessFileContainsPassword()
    {
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            All = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
        using var directory = TempDirectory.Create("modes");
        var original = Path.Combine(directory.Path, "postgresql.base.conf");
        var file = Path.Combine(directory.Path, "postgresql.conf");
        File.WriteAllText(original, "");
        foreach (var mode in new[] { All, OwnerOnly | UnixFileMode.GroupRead })
        {
            File.SetUnixFileMode(original, mode);
            File.Delete(file);
            Assert.Equal(
                [mode, mode, OwnerOnly, mode],
                new[] { "a = 1", "a = 2", "primary_conninfo = 'sslpassword=''x'''", "a = 1" }.Select(content =>
                {
                    AtomicFile.WriteConfiguration(file, content, "/data", modeTemplate: original);
                    return File.GetUnixFileMode(file);
                })
            );
        }
    }

    [Theory]
    [InlineData(13, true)]
    [InlineData(14, true)]
    [InlineData(15, false)]
    public void CreatesStatsTempDirectoryBeforeVersion15(int major, bool isCreated)
    {
        using var directory = TempDirectory.Create("statistics");
        var file = Path.Combine(directory.Path, "postgresql.conf");
        var statsDirectory = Path.Combine(directory.Path, "run", $"{major}-main.pg_stat_tmp");
        File.WriteAllText(file, $"stats_temp_directory = '{statsDirectory}'\n");

        StatsTempDirectory.Prepare(file, directory.Path, new(major * 10000), Assert.Fail);

        Assert.Equal(isCreated, Directory.Exists(statsDirectory));
        Assert.True(
            !isCreated
                || File.GetUnixFileMode(statsDirectory)
                    == (UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute)
        );
    }

    [Fact]
    [Slow]
    public async Task SuggestsConfigDir_WhenItIsNotSet()
    {
        await using var a = await CreateClusterAsync("a");
        var configuration = a.Configuration.DeepClone().AsObject();
        configuration["postgresql"]!.AsObject().Remove("config_dir");
        var options = PostgresOptions.Read(configuration, "demo", "a");

        // Add unreadable directories, like those of other users' clusters. Their names sort before this cluster's.
        var unreadableCluster = Path.Combine(a.RootDirectory, "etc", "1", "hidden");
        var unreadableDirectory = Path.Combine(a.RootDirectory, "etc", "2");
        Directory.CreateDirectory(unreadableCluster);
        await File.WriteAllTextAsync(Path.Combine(unreadableCluster, "postgresql.conf"), "", TestServer.Cancellation);
        File.SetUnixFileMode(Path.Combine(unreadableCluster, "postgresql.conf"), UnixFileMode.None);
        Directory.CreateDirectory(unreadableDirectory, UnixFileMode.None);

        var found = LayoutCheck.FindProblem(options, [], debianConfigRoot: Path.Combine(a.RootDirectory, "etc"))?.Text;

        Directory.Delete(unreadableDirectory); // The recursive cleanup could not open this directory.
        Assert.EndsWith(
            $"is in {a.Options.ConfigDirectory}. Set postgresql.config_dir to that directory",
            found,
            StringComparison.Ordinal
        );
    }

    private async Task<TestServer> CreateClusterAsync(string name)
    {
        Assert.SkipUnless(
            PostgresInstallation.IsDebianPackage && ExecutableLocator.IsExecutable("/usr/bin/pg_createcluster"),
            "this PostgreSQL was not installed from a Debian package"
        );
        var directory = _directory = TestServer.CreateTempDirectory();
        Directory.CreateDirectory(Path.Combine(directory, "etc"));
        Directory.CreateDirectory(Path.Combine(directory, "lib"));
        var result = await RunDebianToolAsync(
            directory,
            "pg_createcluster",
            $"{PostgresInstallation.Major}",
            name,
            "-d",
            Path.Combine(directory, "lib", name),
            "-s",
            directory,
            "-l",
            Path.Combine(directory, name + ".log"),
            "--start-conf=disabled"
        );
        Assert.True(result.Succeeded, result.ErrorSummary);
        return await TestServer.OpenAsync(name, rootDirectory: directory, change: UseDebianLayout(directory, name));
    }

    private static Action<JsonObject> UseDebianLayout(string directory, string name) =>
        configuration =>
        {
            var section = configuration["postgresql"]!.AsObject();
            section["data_dir"] = Path.Combine(directory, "lib", name);
            section["config_dir"] = Path.Combine(directory, "etc", $"{PostgresInstallation.Major}", name);
            section.Remove("pg_hba");

            // pg_createcluster names the superuser after the operating system user, and configures peer authentication.
            section["authentication"]!["superuser"] = new JsonObject { ["username"] = Environment.UserName };
            section["parameters"] = new JsonObject { ["fsync"] = "off" };
        };

    private static Task<ProcessResult> RunDebianToolAsync(string directory, string tool, params string[] arguments) =>
        new ProcessRunner(TestServer.Clock).RunAsync(
            new("/usr/bin/" + tool, arguments)
            {
                Environment = new Dictionary<string, string>
                {
                    ["PG_CLUSTER_CONF_ROOT"] = Path.Combine(directory, "etc"),
                },
            },
            TestServer.WaitTimeout,
            TestServer.Cancellation
        );
}

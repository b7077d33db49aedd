using HaAgent.Model.Server;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Configuration.Files;

/// <summary>
/// A base backup or a rewind copies the leader's configuration files, whose host-specific settings must not apply to
/// the replica.
/// </summary>
public class CopiedSettingsTests
{
    [Fact]
    public async Task UsesOwnPaths_WhenLeaderFilesSetOtherPaths()
    {
        await using var a = await StartLeaderWithCustomPathsAsync();
        await using var b = await a.StartReplicaAsync("b");

        await AssertUsesOwnPathsAsync(b);
        Assert.Equal("7s", await b.QueryAsync("SHOW deadlock_timeout")); // Settings other than paths are kept.
        Assert.Equal("9s", await b.QueryAsync("SHOW lock_timeout"));
        Assert.Contains("external_pid_file", b.Log.ToString(), StringComparison.Ordinal);
    }

    /// <summary>
    /// Without the warning, PostgreSQL would fail to start and would not report which line refers to the missing file.
    /// </summary>
    [Fact]
    public async Task WarnsAboutMissingTlsFiles()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var file = Path.Combine(a.Options.DataDirectory, "postgresql.base.conf");
        var line = (await File.ReadAllTextAsync(file, TestServer.Cancellation)).Split('\n').Length + 1;
        await File.AppendAllTextAsync(
            file,
            "\nssl_cert_file = '/nowhere/a.crt'\nssl_key_file = '/nowhere/a.key'\nssl_ca_file = 'ca.crt'\nssl = on\n",
            TestServer.Cancellation
        );
        await using var b = await TestServer.OpenAsync("b", rootDirectory: a.RootDirectory, change: configuration =>
            configuration["postgresql"]!["parameters"]!["ssl_key_file"] = "/somewhere/b.key"
        );

        TestServer.AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));

        var warning = Assert.Single(b.Log.Lines, text => text.Contains("/nowhere/", StringComparison.Ordinal));
        Assert.Contains($"b/postgresql.base.conf, line {line}, came", warning, StringComparison.Ordinal);
        Assert.Contains("set postgresql.parameters.ssl_cert_file", warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task KeepsOwnPathsAfterRewind()
    {
        await using var a = await StartLeaderWithCustomPathsAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.QueryAsync($"ALTER SYSTEM SET external_pid_file = '{a.RootDirectory}/b.pid'");
        TestServer.AssertSucceeded(
            await b.Server.PromoteAsync(default, TestServer.DeadlineIn(30), TestServer.Cancellation)
        );
        Assert.True(
            await b.Server.WaitForControlStateAsync(
                [ControlState.InProduction],
                TestServer.DeadlineIn(20),
                TestServer.Cancellation
            )
        );
        await b.QueryAsync("CREATE TABLE lost AS SELECT 1");
        await a.QueryAsync("CREATE TABLE kept AS SELECT 1");
        await a.QueryAsync("ALTER SYSTEM SET lock_timeout = '11s'");
        await b.StopAsync();

        var rewound = await b.Server.RewindAsync(a.Upstream, TestServer.Cancellation);

        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await b.StartAsync(asPrimary: false, a.Upstream);
        await AssertUsesOwnPathsAsync(b, pidFile: $"{a.RootDirectory}/b.pid");
        Assert.Equal("11s", await b.QueryAsync("SHOW lock_timeout"));
    }

    [Fact]
    public async Task SkipsBaseBackup_WhenConfigurationIsUnusable()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        foreach (
            var (setting, path) in new[]
            {
                ("config_dir", "/proc/conf"),
                ("custom_conf", Path.Combine(a.RootDirectory, "missing.conf")),
            }
        )
        {
            await using var b = await TestServer.OpenAsync("b", rootDirectory: a.RootDirectory, change: configuration =>
                configuration["postgresql"]![setting] = path
            );

            var result = await b.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation);

            Assert.False(result.Succeeded);
            Assert.Contains($"postgresql.{setting} = '{path}'", result.Detail, StringComparison.Ordinal);
            Assert.False(Directory.Exists(b.Options.DataDirectory), "a base backup was begun");
        }
    }

    [Fact]
    public async Task KeepsOldData_WhenReplicaCannotBeRecreated()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.StopAsync();
        var configuration = a.Configuration.DeepClone().AsObject();
        configuration["postgresql"]!["custom_conf"] = "/nowhere/custom.conf";
        a.Server.Configure(PostgresOptions.Read(configuration, "demo", "a"), []);

        var result = await a.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Cancellation);

        Assert.False(result.Succeeded);
        Assert.Contains("/nowhere/custom.conf does not exist", result.Detail, StringComparison.Ordinal);
        Assert.True(File.Exists(Path.Combine(a.Options.DataDirectory, "PG_VERSION")));
    }

    /// <summary>Starts a leader with manually edited configuration files, as on a long-running server.</summary>
    private static async Task<TestServer> StartLeaderWithCustomPathsAsync()
    {
        var a = await TestServer.StartPrimaryAsync();
        await a.StopAsync();
        var data = a.Options.DataDirectory;
        var site = Directory.CreateDirectory(Path.Combine(a.RootDirectory, "site.d")).FullName;
        await File.WriteAllTextAsync(
            Path.Combine(site, "site.conf"),
            "statement_timeout = 0\n",
            TestServer.Cancellation
        );
        File.Copy(Path.Combine(data, "pg_hba.conf"), Path.Combine(site, "hba"));
        await File.AppendAllTextAsync(
            Path.Combine(data, "postgresql.base.conf"),
            $"""

            data_directory = '{data}'
            hba_file = '{data}/pg_hba.conf'
            external_pid_file = '{a.RootDirectory}/a.pid'
            include_dir = '{site}'
            deadlock_timeout = 7s

            """,
            TestServer.Cancellation
        );
        await a.StartAsync(asPrimary: true);
        await a.QueryAsync($"ALTER SYSTEM SET hba_file = '{site}/hba'");
        await a.QueryAsync($"ALTER SYSTEM SET port = {a.Options.Port}");
        await a.QueryAsync("ALTER SYSTEM SET lock_timeout = '9s'");
        return a;
    }

    private static async Task AssertUsesOwnPathsAsync(TestServer b, string pidFile = "")
    {
        var data = b.Options.DataDirectory;
        Assert.Equal(data, await b.QueryAsync("SHOW data_directory"));
        Assert.Equal(Path.Combine(data, "pg_hba.conf"), await b.QueryAsync("SHOW hba_file"));
        Assert.Equal(pidFile, await b.QueryAsync("SHOW external_pid_file"));
        Assert.Equal("0", await b.QueryAsync("SELECT count(*) FROM pg_settings WHERE pending_restart"));
        await Eventually.HoldsAsync(
            "b streams",
            TestServer.WaitTimeout,
            async () => (await b.ProbeAsync()).IsStreaming,
            TestServer.Cancellation
        );
    }
}

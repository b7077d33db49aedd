using HaAgent.Core.Server;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// A base backup or a rewind copies the leader's configuration files, whose host-specific settings must not apply to
/// the replica.
/// </summary>
public class A_copy_of_another_member
{
    [Fact]
    public async Task Starts_in_its_own_place_whatever_the_leaders_files_say_of_the_leaders()
    {
        await using var a = await LeaderWithAPlaceOfItsOwnAsync();
        await using var b = await a.ReplicaAsync("b");

        await AssertOwnPlaceAsync(b);
        Assert.Equal("7s", await b.AskAsync("SHOW deadlock_timeout")); // Settings other than paths are kept.
        Assert.Equal("9s", await b.AskAsync("SHOW lock_timeout"));
        Assert.Contains("external_pid_file", b.Log.ToString(), StringComparison.Ordinal);
    }

    /// <summary>PostgreSQL would fail to start without naming the line that requires the missing file.</summary>
    [Fact]
    public async Task Is_warned_of_certificates_that_lie_elsewhere_and_did_not_come_along()
    {
        await using var a = await TestServer.PrimaryAsync();
        var file = Path.Combine(a.Options.DataDirectory, "postgresql.base.conf");
        var line = (await File.ReadAllTextAsync(file, TestServer.Stop)).Split('\n').Length + 1;
        await File.AppendAllTextAsync(
            file,
            "\nssl_cert_file = '/nowhere/a.crt'\nssl_key_file = '/nowhere/a.key'\nssl_ca_file = 'ca.crt'\nssl = on\n",
            TestServer.Stop
        );
        await using var b = await TestServer.OpenAsync("b", folder: a.Folder, change: configuration =>
            configuration["postgresql"]!["parameters"]!["ssl_key_file"] = "/somewhere/b.key"
        );

        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));

        var warning = Assert.Single(b.Log.Lines, text => text.Contains("/nowhere/", StringComparison.Ordinal));
        Assert.Contains($"b/postgresql.base.conf, line {line}, came", warning, StringComparison.Ordinal);
        Assert.Contains("set postgresql.parameters.ssl_cert_file", warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Keeps_its_place_after_a_rewind_and_what_it_has_set_for_itself()
    {
        await using var a = await LeaderWithAPlaceOfItsOwnAsync();
        await using var b = await a.ReplicaAsync("b");
        await b.AskAsync($"ALTER SYSTEM SET external_pid_file = '{a.Folder}/b.pid'");
        TestServer.Succeeds(await b.Server.PromoteAsync(default, TestServer.In(5), TestServer.Stop));
        Assert.True(
            await b.Server.WaitForControlStateAsync([ControlState.InProduction], TestServer.In(20), TestServer.Stop)
        );
        await b.AskAsync("CREATE TABLE lost AS SELECT 1");
        await a.AskAsync("CREATE TABLE kept AS SELECT 1");
        await a.AskAsync("ALTER SYSTEM SET lock_timeout = '11s'");
        await b.StopAsync();

        var rewound = await b.Server.RewindAsync(a.Upstream, TestServer.Stop);

        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await b.StartAsync(asPrimary: false, a.Upstream);
        await AssertOwnPlaceAsync(b, pidFile: $"{a.Folder}/b.pid");
        Assert.Equal("11s", await b.AskAsync("SHOW lock_timeout"));
    }

    [Fact]
    public async Task Is_not_begun_while_its_configuration_cannot_be_there()
    {
        await using var a = await TestServer.PrimaryAsync();
        foreach (
            var (setting, path) in new[]
            {
                ("config_dir", "/proc/conf"),
                ("custom_conf", Path.Combine(a.Folder, "missing.conf")),
            }
        )
        {
            await using var b = await TestServer.OpenAsync("b", folder: a.Folder, change: configuration =>
                configuration["postgresql"]![setting] = path
            );

            var result = await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop);

            Assert.False(result.Done);
            Assert.Contains($"postgresql.{setting} = '{path}'", result.Detail, StringComparison.Ordinal);
            Assert.False(Directory.Exists(b.Options.DataDirectory), "a base backup was begun");
        }
    }

    [Fact]
    public async Task Does_not_cost_the_old_one_when_no_new_one_can_be_made()
    {
        await using var a = await TestServer.PrimaryAsync();
        await a.StopAsync();
        var configuration = a.Configuration.DeepClone().AsObject();
        configuration["postgresql"]!["custom_conf"] = "/nowhere/custom.conf";
        a.Server.Configure(PostgresOptions.Read(configuration, "demo", "a"), []);

        var result = await a.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Stop);

        Assert.False(result.Done);
        Assert.Contains("/nowhere/custom.conf does not exist", result.Detail, StringComparison.Ordinal);
        Assert.True(File.Exists(Path.Combine(a.Options.DataDirectory, "PG_VERSION")));
    }

    /// <summary>Starts a leader with manually edited configuration files, as on a long-running server.</summary>
    private static async Task<TestServer> LeaderWithAPlaceOfItsOwnAsync()
    {
        var a = await TestServer.PrimaryAsync();
        await a.StopAsync();
        var data = a.Options.DataDirectory;
        var site = Directory.CreateDirectory(Path.Combine(a.Folder, "site.d")).FullName;
        await File.WriteAllTextAsync(Path.Combine(site, "site.conf"), "statement_timeout = 0\n", TestServer.Stop);
        File.Copy(Path.Combine(data, "pg_hba.conf"), Path.Combine(site, "hba"));
        await File.AppendAllTextAsync(
            Path.Combine(data, "postgresql.base.conf"),
            $"""

            data_directory = '{data}'
            hba_file = '{data}/pg_hba.conf'
            external_pid_file = '{a.Folder}/a.pid'
            include_dir = '{site}'
            deadlock_timeout = 7s

            """,
            TestServer.Stop
        );
        await a.StartAsync(asPrimary: true);
        await a.AskAsync($"ALTER SYSTEM SET hba_file = '{site}/hba'");
        await a.AskAsync($"ALTER SYSTEM SET port = {a.Options.Port}");
        await a.AskAsync("ALTER SYSTEM SET lock_timeout = '9s'");
        return a;
    }

    private static async Task AssertOwnPlaceAsync(TestServer b, string pidFile = "")
    {
        var data = b.Options.DataDirectory;
        Assert.Equal(data, await b.AskAsync("SHOW data_directory"));
        Assert.Equal(Path.Combine(data, "pg_hba.conf"), await b.AskAsync("SHOW hba_file"));
        Assert.Equal(pidFile, await b.AskAsync("SHOW external_pid_file"));
        Assert.Equal("0", await b.AskAsync("SELECT count(*) FROM pg_settings WHERE pending_restart"));
        await Eventually.HoldsAsync(
            "b streams",
            TestServer.Soon,
            async () => (await b.ProbeAsync()).ReplicationState == "streaming",
            TestServer.Stop
        );
    }
}

using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// Interrupts a base backup when most files have been copied. No server may start from them, and the next attempt must
/// succeed.
/// </summary>
public class A_base_backup_that_was_interrupted
{
    [Fact]
    public async Task By_the_end_of_its_tool_is_made_again_and_nothing_writes_into_the_new_one()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await TestServer.OpenAsync("b", Slowly, folder: a.Folder);
        var copying = b.Server.CloneAsync(new(a.Upstream), TestServer.Stop);
        await NearItsEndAsync(b);
        var tools = ToolsOf(b);
        Assert.Equal(2, tools.Count); // The second process streams WAL.
        Send(tools.Min(), PidFd.SigKill);

        await Eventually.HoldsAsync(
            "no tool of the first try is left",
            TestServer.Soon,
            () => !ToolsOf(b).Exists(tools.Contains),
            TestServer.Stop
        );
        await Eventually.HoldsAsync(
            "the second try has begun",
            TestServer.Soon,
            () => ToolsOf(b).Count > 0,
            TestServer.Stop
        );
        TestServer.Succeeds(await copying);
        await b.StartAsync(asPrimary: false, a.Upstream);
    }

    [Fact]
    public async Task By_the_end_of_the_leader_leaves_nothing_that_could_be_started()
    {
        await using var a = await TestServer.PrimaryAsync();
        var (from, to) = (
            await Links_of_a_data_directory.NewTablespaceAsync(a, "one"),
            Path.Combine(a.Folder, "one of b")
        );
        await using var b = await TestServer.OpenAsync("b", folder: a.Folder, change: configuration =>
        {
            Slowly(configuration);
            configuration["postgresql"]!["basebackup"]!
                .AsArray()
                .Add(new JsonObject { ["tablespace-mapping"] = $"{from}={to}" });
        });
        var copying = b.Server.CloneAsync(new(a.Upstream), TestServer.Stop);
        await NearItsEndAsync(b);
        a.Server.Kill();

        Assert.False((await copying).Done);
        await Eventually.HoldsAsync(
            "the directory is empty",
            TestServer.Soon,
            () => b.Server.Latest.Directory is DataDirectory.Empty,
            TestServer.Stop
        );
        // pg_basebackup leaves files there, and would then reject the directory.
        Assert.Empty(Directory.EnumerateFileSystemEntries(to));
        await a.StartAsync(asPrimary: true);
        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));
        await b.StartAsync(asPrimary: false, a.Upstream);
        Assert.Equal("1", await b.AskAsync("SELECT x FROM in_one"));
    }

    /// <summary>pg_basebackup keeps running after the agent dies, and the next agent must find it.</summary>
    [Fact]
    public async Task By_the_end_of_the_agent_is_ended_and_made_again()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await TestServer.OpenAsync("b", Slowly, folder: a.Folder);
        await b.RestartAgentAsync(async () =>
        {
            await File.WriteAllTextAsync(
                b.Options.DataDirectory + ".haagent-creating",
                "basebackup\n",
                TestServer.Stop
            );
            var start = new ProcessStartInfo(Path.Combine(PostgresInstallation.BinDirectory, "pg_basebackup"))
            {
                ArgumentList =
                {
                    $"--pgdata={b.Options.DataDirectory}",
                    "--wal-method=stream",
                    "--checkpoint=fast",
                    "--max-rate=8M",
                    "--no-password",
                    $"--dbname=host=127.0.0.1 port={a.Options.Port} user=postgres",
                },
            };
            start.Environment["PGPASSWORD"] = a.Options.Superuser.Password;
            using var tool = Process.Start(start)!;
            await NearItsEndAsync(b);
        });

        Assert.Empty(ToolsOf(b));
        Assert.True(
            b.Server.Latest.Directory is DataDirectory.Empty or DataDirectory.Initialized { Unfinished: true },
            $"{b.Server.Latest.Directory}"
        );
        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));
        await b.StartAsync(asPrimary: false, a.Upstream);
    }

    /// <summary>The agent exits before it can remove the copied files.</summary>
    [Fact]
    public async Task Leaves_tablespaces_that_the_next_agent_empties_and_no_others()
    {
        await using var b = await TestServer.OpenAsync("b");
        var (copied, older) = (Path.Combine(b.Folder, "copied"), Path.Combine(b.Folder, "older"));
        Directory.CreateDirectory(Path.Combine(older, "PG_15_202209061"));
        using (var context = new ServerContext(b.Options, [], TestServer.Clock, b.Log, b.Log))
        {
            Assert.Null(new DataDirectoryRemoval(context).PrepareForCreation("basebackup", copied, older));
        }

        Directory.CreateDirectory(Path.Combine(copied, "PG_15_202209061", "5"));

        await b.RestartAgentAsync();
        TestServer.Succeeds(await b.Server.InitializeAsync(TestServer.Stop));

        Assert.Empty(Directory.EnumerateFileSystemEntries(copied));
        Assert.NotEmpty(Directory.EnumerateFileSystemEntries(older));
    }

    [Theory]
    [InlineData("/srv/a", "/mnt/a")]
    [InlineData("/srv/a=b", "/mnt/a=b")]
    [InlineData("/srv/c", "/srv/c")]
    public void Has_its_tablespaces_where_the_options_lead_them(string location, string expected) =>
        Assert.Equal(
            expected,
            CopiedTablespaces.Mapped(
                [
                    "--checkpoint=fast",
                    "--tablespace-mapping=/srv/a=/mnt/a/",
                    @"--tablespace-mapping=/srv/a\=b=/mnt/a\=b",
                ],
                location
            )
        );

    /// <summary>
    /// A lost host sends no reset. With the kernel's default settings, a connection to it would stay open for two
    /// hours.
    /// </summary>
    [Fact]
    public async Task Is_noticed_soon_when_the_leaders_host_is_gone()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await TestServer.OpenAsync("b", Slowly, folder: a.Folder);
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(TestServer.Stop);
        var copying = b.Server.CloneAsync(new(a.Upstream), enough.Token);
        await NearItsEndAsync(b);

        var timers = KeepAliveTimers(a.Options.Port);
        await enough.CancelAsync();

        Assert.NotEmpty(timers);
        Assert.All(timers, left => Assert.InRange(left.TotalSeconds, 0, 30));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => copying);
        Assert.Empty(ToolsOf(b));
        Assert.Empty(Directory.EnumerateFileSystemEntries(b.Options.DataDirectory));
    }

    /// <summary>Returns the time until the next TCP keepalive probe, for each client connection to this port.</summary>
    private static List<TimeSpan> KeepAliveTimers(int port)
    {
        // In /proc/net/tcp, the sixth field is timer:hundredths of a second (proc(5)).
        const string KeepAlive = "02";
        return
        [
            .. File.ReadLines("/proc/net/tcp")
                .Skip(1)
                .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Where(fields =>
                    fields[2].EndsWith($":{port:X4}", StringComparison.Ordinal)
                    && fields[5].StartsWith(KeepAlive, StringComparison.Ordinal)
                )
                .Select(fields => TimeSpan.FromMilliseconds(10.0 * Convert.ToInt64(fields[5][3..], 16))),
        ];
    }

    private static void Slowly(JsonObject configuration) =>
        configuration["postgresql"]!["basebackup"] = new JsonArray(
            new JsonObject { ["max-rate"] = "8M" },
            new JsonObject { ["checkpoint"] = "fast" }
        );

    /// <summary>Waits until the last database is being copied. The control file is copied later.</summary>
    private static Task NearItsEndAsync(TestServer copy) =>
        Eventually.HoldsAsync(
            "most of it is copied",
            TestServer.Soon,
            () =>
                DatabasesOf(copy) is { Length: 3 } databases
                && databases.All(database => Directory.EnumerateFiles(database).Count() > 100),
            TestServer.Stop
        );

    private static string[] DatabasesOf(TestServer copy) =>
        Path.Combine(copy.Options.DataDirectory, "base") is var folder && Directory.Exists(folder)
            ? Directory.GetDirectories(folder)
            : [];

    private static List<int> ToolsOf(TestServer copy) =>
        [
            .. Process
                .GetProcessesByName("pg_basebackup")
                .Select(process => process.Id)
                .Where(pid => ProcScan.TitleOf(pid).Contains(copy.Options.DataDirectory, StringComparison.Ordinal)),
        ];

    private static void Send(int pid, int signal)
    {
        using var process = PidFd.TryOpen(pid);
        Assert.True(process?.Send(signal));
    }
}

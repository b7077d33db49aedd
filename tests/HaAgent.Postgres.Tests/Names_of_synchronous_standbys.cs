using System.Text.Json.Nodes;
using HaAgent.Core.Effects;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.Postgres.Tests;

public class Names_of_synchronous_standbys
{
    private const string Show = "SHOW synchronous_standby_names";

    private static readonly ApplyPlan AsPrimary = new(IsPrimary: true, Follow: null, Force: false);

    [Fact]
    public async Task Are_in_force_at_once_and_kept_in_place_of_the_operators_own_until_the_mode_is_off()
    {
        await using var a = await TestServer.PrimaryAsync(
            dynamicConfig: Mode("on", ("synchronous_standby_names", "theirs"))
        );
        Assert.Equal("", await a.AskAsync(Show));
        await SetAsync(a, "ANY 1 (\"node-1\",b)");
        Assert.Equal("ANY 1 (\"node-1\",b)", await a.AskAsync(Show));
        Assert.Equal("ANY 1 (\"node-1\",b)", (await a.ProbeAsync()).SynchronousStandbyNames);
        // The edited file is identical to a freshly generated one.
        Assert.False((await a.Server.ApplyAsync(AsPrimary, TestServer.Stop)).Reloaded);

        await a.StopAsync();
        await a.StartAsync(asPrimary: true);
        Assert.Equal("ANY 1 (\"node-1\",b)", await a.AskAsync(Show));

        a.Server.Configure(a.Options, Mode("off", ("synchronous_standby_names", "theirs")));
        Assert.True((await a.Server.ApplyAsync(AsPrimary, TestServer.Stop)).Reloaded);
        Assert.Equal("theirs", await a.AskAsync(Show));
    }

    [Fact]
    public async Task Hold_a_commit_until_they_are_loosened()
    {
        await using var a = await TestServer.PrimaryAsync();
        await SetAsync(a, "b");
        var commit = a.AskAsync("CREATE TABLE t ()");
        await WaitsAsync(a);
        Assert.False(commit.IsCompleted);
        await SetAsync(a, "");
        await commit.WaitAsync(TestServer.Soon, TestServer.Stop);
    }

    [Fact]
    public async Task Release_a_commit_at_once_when_they_name_a_standby_that_has_it()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await SetAsync(a, "gone");
        var commit = a.AskAsync("CREATE TABLE t ()");
        await WaitsAsync(a);
        var position = await a.AskAsync("SELECT pg_current_wal_flush_lsn()");
        await Eventually.HoldsAsync(
            "b has confirmed the commit",
            TestServer.Soon,
            async () =>
                await a.AskAsync($"SELECT count(*) FROM pg_stat_replication WHERE flush_lsn >= '{position}'") == "1",
            TestServer.Stop
        );

        await SetAsync(a, "b");
        // Without new WAL, the standby's next reply would take 10 s.
        await commit.WaitAsync(TimeSpan.FromSeconds(3), TestServer.Stop);
    }

    [Fact]
    public async Task Hold_the_first_commits_after_a_start_and_after_a_promotion()
    {
        await using var a = await TestServer.PrimaryAsync(dynamicConfig: Mode("on"));
        await a.StopAsync();
        await a.Server.StartAsync(
            new(AsPrimary: true, Follow: null, CommitNames: "x"),
            TestServer.In(30),
            TestServer.Soon,
            TestServer.Stop
        );
        var first = a.AskAsync("CREATE TABLE t ()");
        await WaitsAsync(a);
        await SetAsync(a, "");
        await first.WaitAsync(TestServer.Soon, TestServer.Stop);

        await SetAsync(a, "2 (x,y)");
        await using var b = await a.ReplicaAsync("b", dynamicConfig: Mode("on"));
        // The placeholder replaces the value in the files copied from the primary.
        Assert.Equal(SyncNames.Placeholder, await b.AskAsync(Show));
        await b.AskAsync("ALTER SYSTEM SET synchronous_standby_names = ''");
        var steps = new JobSteps(b.Server, beforeStop: null!, TestServer.Clock);
        var promoted = await steps.PromoteAsync(
            new(default, TestServer.In(30), "ANY 1 (a,c)"),
            _ => { },
            TestServer.Stop
        );
        Assert.IsType<JobResult.Done>(promoted);
        var next = b.AskAsync("CREATE TABLE u ()");
        await WaitsAsync(b);
        Assert.True((await b.Server.ApplyAsync(AsPrimary, TestServer.Stop)).Done);
        Assert.Equal("ANY 1 (a,c)", await b.AskAsync(Show));
        await SetAsync(b, "");
        await next.WaitAsync(TestServer.Soon, TestServer.Stop);
    }

    [Fact]
    public async Task Stay_as_they_are_under_an_agent_that_has_just_started()
    {
        await using var a = await TestServer.PrimaryAsync(dynamicConfig: Mode("quorum"));
        await SetAsync(a, "b");
        await a.RestartAgentAsync();
        a.Server.Configure(a.Options, Mode("quorum", ("work_mem", "7MB")));
        Assert.True((await a.Server.ApplyAsync(AsPrimary, TestServer.Stop)).Reloaded);
        Assert.Equal("7MB", await a.AskAsync("SHOW work_mem"));
        Assert.Equal("b", await a.AskAsync(Show));
    }

    [Fact]
    public async Task That_ALTER_SYSTEM_has_set_stand_and_are_complained_of()
    {
        await using var a = await TestServer.PrimaryAsync();
        await a.AskAsync("ALTER SYSTEM SET synchronous_standby_names = ''");
        var refused = await a.Server.SetCommitNamesAsync("b", TestServer.Stop);
        Assert.False(refused.Done);
        const string Command = "ALTER SYSTEM RESET synchronous_standby_names";
        Assert.EndsWith(Command, refused.Detail, StringComparison.Ordinal);
        Assert.Single(a.Log.Lines, line => line.Contains(Command, StringComparison.Ordinal));
        Assert.Equal("", (await a.ProbeAsync()).SynchronousStandbyNames);

        await a.AskAsync(Command);
        await SetAsync(a, "b");
    }

    [Fact]
    public async Task Can_be_read_when_PostgreSQL_takes_them_and_only_then()
    {
        string[] texts =
        [
            "a b",
            "node-1",
            "any",
            "first, a",
            "0 (a)",
            "ANY1 (a)",
            "ANY (a)",
            "2 ()",
            "a,",
            "2 (a",
            "1, 2",
            "2(a,b)",
            "any 1 ( \"any\" , anyone$ )",
            "Zürich, *",
            "first$",
            "\"a \"\"b\"\"\"",
        ];
        await using var a = await TestServer.PrimaryAsync();
        var taken = new List<string>();
        foreach (var text in texts)
        {
            try
            {
                await a.AskAsync($"ALTER SYSTEM SET synchronous_standby_names = '{text}'");
                taken.Add(text);
            }
            catch (PostgresException e)
                when (e.SqlState is PostgresErrorCodes.SyntaxError or PostgresErrorCodes.InvalidParameterValue)
            {
                // PostgreSQL's own parser rejects this value.
            }
        }

        Assert.Equal(taken, texts.Where(text => SyncNames.Parse(text) is not null));
    }

    [Fact]
    public async Task Are_written_so_that_PostgreSQL_knows_each_standby_by_them()
    {
        string[] names = ["node-1", "First", "a \"b\", c'd"];
        await using var a = await TestServer.PrimaryAsync();
        await SetAsync(a, SyncNames.Write(new(2, [.. names], IsQuorum: true), isStrict: false));
        var standbys = new List<ChildProcess>();
        try
        {
            foreach (var name in names.Append("unlisted"))
            {
                var folder = Directory.CreateDirectory(Path.Combine(a.Folder, $"wal{standbys.Count}")).FullName;
                var escapedName = name.Replace("'", "\\'", StringComparison.Ordinal);
                var connection =
                    $"host=127.0.0.1 port={a.Options.Port} user=replicator application_name='{escapedName}'";
                standbys.Add(
                    ChildProcess.Start(
                        new(
                            Path.Combine(PostgresInstallation.BinDirectory, "pg_receivewal"),
                            ["--synchronous", "-D", folder, "-d", connection]
                        )
                        {
                            LogFile = folder + ".log",
                            Environment = new Dictionary<string, string?>
                            {
                                ["PGPASSWORD"] = a.Options.Replication.Password,
                            },
                        }
                    )
                );
            }

            await Eventually.HoldsAsync(
                "all listed standbys are in the quorum",
                TestServer.Soon,
                async () =>
                    (await a.Server.ProbeAsync(TestServer.In(5), TestServer.Stop)).Sql
                        is SqlReading.Answered { WalSenders: { Length: 4 } senders }
                    && senders.All(sender =>
                        sender.SyncState == (sender.ApplicationName == "unlisted" ? "async" : "quorum")
                        && sender.Flushed.IsKnown
                    ),
                TestServer.Stop
            );
            var reading = await a.ProbeAsync();
            Assert.All(reading.WalSenders, sender => Assert.True(sender.Written >= sender.Flushed));
            Assert.Equal("on", reading.SynchronousCommit);
        }
        finally
        {
            foreach (var standby in standbys)
            {
                await standby.DisposeAsync();
            }
        }
    }

    private static JsonObject Mode(string mode, params (string Name, string Value)[] parameters)
    {
        var configuration = PostgresTestConfig.WithParameters(parameters);
        configuration["synchronous_mode"] = mode;
        return configuration;
    }

    private static async Task SetAsync(TestServer server, string names) =>
        TestServer.Succeeds(await server.Server.SetCommitNamesAsync(names, TestServer.Stop));

    private static Task WaitsAsync(TestServer server) =>
        Eventually.HoldsAsync(
            "a commit waits for a standby",
            TestServer.Soon,
            async () =>
                await server.AskAsync("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == "1",
            TestServer.Stop
        );
}

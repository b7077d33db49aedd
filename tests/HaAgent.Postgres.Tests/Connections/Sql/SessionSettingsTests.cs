using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Postgres.Configuration.Introspection;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Tests.Configuration.Files;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using Npgsql;

namespace HaAgent.Postgres.Tests.Connections.Sql;

public class SessionSettingsTests
{
    /// <summary>Each default breaks a session of the agent or of a tool, unless that session overrides it.</summary>
    private static readonly (string Name, string Value)[] HostileDefaults =
    [
        ("default_transaction_read_only", "on"),
        ("default_transaction_isolation", "serializable"),
        ("statement_timeout", "1"),
        ("lock_timeout", "1"),
        ("idle_in_transaction_session_timeout", "1"),
        ("search_path", "nowhere"),
        ("exit_on_error", "on"),
        ("temp_file_limit", "0"),
        ("work_mem", "64kB"),
        ("client_encoding", "SJIS"),
        ("standard_conforming_strings", PostgresInstallation.Major < 19 ? "off" : "on"), // 19 allows only "on".
        ("bytea_output", "escape"),
        ("extra_float_digits", "-15"),
        ("DateStyle", "German"),
    ];

    [Theory]
    [Slow]
    [InlineData("SYSTEM")]
    [InlineData("ROLE ALL")]
    [InlineData("DATABASE postgres")]
    public async Task CopiesProbesAndRewinds_WhenDefaultsAreHostile(string scope)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await ExecuteAsync(
            a,
            [
                "CREATE TABLE public.t (x text)",
                "CREATE ROLE powerless",
                "GRANT powerless TO rewinder",
                "ALTER ROLE rewinder SET role = powerless",
                "ALTER ROLE postgres SET role = powerless",
                "ALTER ROLE postgres SET session_preload_libraries = missing",
                "ALTER ROLE postgres SET synchronous_commit = remote_write",
                // As server-wide values, the next three would break streaming replication and the login itself.
                "ALTER ROLE ALL SET local_preload_libraries = missing",
                PostgresInstallation.Major >= 14 ? "ALTER ROLE ALL SET idle_session_timeout = 1" : "SELECT",
                PostgresInstallation.Major >= 17 ? "ALTER ROLE ALL SET transaction_timeout = 1" : "SELECT",
                .. HostileDefaults.Select(setting => $"ALTER {scope} SET {setting.Name} = '{setting.Value}'"),
                "SELECT pg_reload_conf()",
            ]
        );
        await a.RestartAgentAsync();

        await using var b = await a.StartReplicaAsync("b");
        Assert.Equal("on", (await b.ProbeAsync()).SynchronousCommit);
        await DivergenceSetup.PromoteAsync(b);
        TestServer.AssertSucceeded(
            await b.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical("a")], TestServer.Cancellation)
        );
        await ExecuteAsync(a, ["INSERT INTO public.t VALUES ('lost')"]);
        await a.StopAsync(StopMode.Immediate); // The rewind then needs a single-user backend.
        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Cancellation);

        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        await DivergenceSetup.FollowAsync(a, b);
        Assert.DoesNotContain(a.Log.Lines.Concat(b.Log.Lines), line =>
            line.Contains(" failed", StringComparison.Ordinal)
            && !line.Contains("temp_file_limit", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task KeepsProbeOutOfPgStatStatements()
    {
        const string Config = """{"postgresql": {"parameters": {"shared_preload_libraries": "pg_stat_statements"}}}""";
        await using var server = await TestServer.StartPrimaryAsync(dynamicConfig: JsonNode.Parse(Config)!.AsObject());
        await server.QueryAsync("CREATE EXTENSION pg_stat_statements");

        await server.ProbeAsync();

        Assert.Equal(
            "0",
            await server.QueryAsync("SELECT count(*) FROM pg_stat_statements WHERE query ~ 'pg_is_in_recovery'")
        );
    }

    [Fact]
    public async Task AppliesSettingsPerTransaction_WhenStartupOptionsAreRefused()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.QueryAsync("ALTER ROLE rewinder SET default_transaction_isolation = serializable");
        await a.QueryAsync("ALTER ROLE rewinder SET search_path = nowhere");
        await using var b = await a.StartReplicaAsync("b");
        var source = new PostgresConnections(() => a.Server.Configuration)
            .CreateRewindSource(new UpstreamAddress("127.0.0.1", b.Options.Port, "postgres"))
            .GetFallback(new PostgresException("unsupported startup parameter: options", "FATAL", "FATAL", "08P01"))!;

        await using var session = await SqlSession.OpenAsync(
            source,
            TestServer.Clock,
            TestServer.WaitTimeout,
            TestServer.Cancellation
        );

        await Assert.ThrowsAsync<PostgresException>(() => session.QueryAsync("SELECT 1 / 0"));
        Assert.Equal(
            ["pg_catalog", "nowhere"],
            (await session.QueryAsync("SELECT setting, reset_val FROM pg_settings WHERE name = 'search_path'"))[0]
        );
    }

    [Fact]
    public async Task ReportsServerValues_WhenSessionOverridesThem()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        CustomConfigFileTests.Configure(a, section => section["parameters"]!["lock_timeout"] = "7s");

        var applied = await a.Server.ApplyAsync(new ApplyPlan(true, null, Force: false), TestServer.Cancellation);
        var inspected = await RunningServer.InspectAsync(
            new Dictionary<string, string>
            {
                ["host"] = "127.0.0.1",
                ["port"] = a.Options.Port.ToString(CultureInfo.InvariantCulture),
                ["user"] = "postgres",
                ["password"] = a.Options.Superuser.Password!,
            },
            TestServer.Clock,
            TestServer.Cancellation
        );

        Assert.True(applied.Succeeded, applied.Detail);
        Assert.Contains("lock_timeout from '0' to '7s'", a.Log.ToString(), StringComparison.Ordinal);
        Assert.Equal("7s", inspected.Settings["lock_timeout"]);
        Assert.DoesNotContain("search_path", inspected.Settings.Keys);
    }

    [Fact]
    public async Task ProbeSucceeds_WhenIdleSessionTimeoutIsSet()
    {
        Assert.SkipWhen(PostgresInstallation.Major < 14, "idle_session_timeout is new in PostgreSQL 14");
        await using var server = await TestServer.StartPrimaryAsync(change: configuration =>
            configuration["postgresql"]!["parameters"]!["idle_session_timeout"] = "1ms"
        );

        // The agent can disable the timeout only after it has read the server's version from the PID file. The first
        // probe may run before that, so wait for two probes.
        await WaitForRegularProbeAsync(server);
        await WaitForRegularProbeAsync(server);

        for (var probe = 0; probe < 3; probe++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), TestServer.Cancellation);
            var sql = await server.ProbeSqlAsync();
            Assert.True(sql is SqlReading.Answered, $"probe {probe}: {sql}");
        }
    }

    private static async Task ExecuteAsync(TestServer server, string[] statements)
    {
        var source = new PostgresConnections(() => server.Server.Configuration).GetLocalSessionSource(
            PostmasterPidFile.TryRead(server.Options.DataDirectory),
            "test"
        );
        await using var session = await SqlSession.OpenAsync(
            source,
            TestServer.Clock,
            TestServer.WaitTimeout,
            TestServer.Cancellation
        );
        foreach (var statement in statements)
        {
            await session.ExecuteAsync(statement);
        }
    }

    private static Task WaitForRegularProbeAsync(TestServer server)
    {
        var before = server.Server.Latest.Sql;
        return Eventually.HoldsAsync(
            "a regular probe succeeds",
            TestServer.WaitTimeout,
            IsAnswered,
            TestServer.Cancellation
        );

        bool IsAnswered()
        {
            server.Server.RequestProbe();
            return server.Server.Latest.Sql is SqlReading.Answered latest && !ReferenceEquals(latest, before);
        }
    }
}

using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Shared.Servers;
using HaAgent.Testing.Postgres;
using static HaAgent.Shared.Servers.DivergenceSetup;

namespace HaAgent.Postgres.Tests.Connections.Sql;

/// <summary>The agent works with the passwords, encodings and login rules with which libpq works.</summary>
[Extended]
public sealed class LibpqParityTests
{
    private static readonly string[] Passwords =
    [
        "chave-nº1 №½ﬁ;'\"",
        "a\u00a0b\u200bc\u00add", // spaces, and a character that is removed
        "a\u0302\u0323e\u0301\u0301\u0344", // combining marks in the wrong order
        "\u1112\u1161\u11ab\uac00\u11a8\uff76\uff9e", // Hangul and half-width Katakana
        "\U0001d400\U0002f868\u0958", // supplementary characters, and a composition exclusion
        "\u05d0½\ufb2a", // right-to-left text
        "\u05d0º", // SASLprep prohibits this password and the following ones.
        "º\U0001f600",
        "º\u1d2c",
        "º\u0340",
        "º\t",
        "\u00ad",
    ];

    [Theory]
    [InlineData("host", "scram-sha-256", "scram-sha-256")]
    [InlineData("host", "password", "md5")]
    [InlineData("hostssl", "md5", "md5")]
    public async Task LogsInWithAnyPassword(string type, string method, string encryption)
    {
        await using var owner = await TestServer.OpenAsync("owner");
        var certificate = new PostgresTestCa(owner.RootDirectory, "our").Issue("server", "localhost");
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            configuration["postgresql"]!["pg_hba"] = new JsonArray(
                "local all all trust",
                $"{type} all all all {method}"
            );
            var parameters = configuration["postgresql"]!["parameters"]!;
            (parameters["ssl_cert_file"], parameters["ssl_key_file"]) = certificate;
            parameters["ssl"] = type == "hostssl";
            parameters["password_encryption"] = encryption;
        });

        foreach (var password in Passwords)
        {
            await a.QueryAsync($"ALTER ROLE rewinder PASSWORD {PostgresQueries.QuoteLiteral(password)}");
            var user = UserCredentials.Read(
                new JsonObject { ["username"] = "rewinder", ["password"] = password },
                "rewind"
            );

            await using var session = await OpenAsync(
                PostgresConnections.GetPlainSource("127.0.0.1", a.Options.Port, user, "postgres", 30)
            );

            Assert.Equal("rewinder", session.ReportedParameters["session_authorization"]);
        }
    }

    [Theory]
    [InlineData("UTF8")]
    [InlineData("SQL_ASCII")]
    [InlineData("EUC_JP")]
    public async Task ReadsNameFromLatin1Database(string encoding)
    {
        const string Query = "SELECT format('%s', rolname) FROM pg_roles WHERE rolconnlimit = 7";
        await using var a = await TestServer.StartPrimaryAsync();
        await a.QueryAsync("CREATE DATABASE legacy ENCODING LATIN1 LOCALE 'C' TEMPLATE template0");
        await a.QueryAsync($"CREATE DATABASE own ENCODING {encoding} LOCALE 'C' TEMPLATE template0");
        var connections = new PostgresConnections(() => a.Server.Configuration);
        await using var legacy = await OpenAsync(connections.GetLocalSessionSource(null, "test", "legacy"));
        await legacy.ExecuteAsync("CREATE ROLE päivé CONNECTION LIMIT 7");
        List<SessionSource> sources =
        [
            new(() => connections.CreateProbeSource(null, "test", 0, "own")),
            connections.GetWalSenderSource(null, "test", 0, "own"),
            connections.CreateRewindSource(new UpstreamAddress("127.0.0.1", a.Options.Port, "own")),
        ];
        if (encoding != "EUC_JP")
        {
            sources.Add(connections.GetLocalSessionSource(null, "test", "own"));
        }

        foreach (var source in sources)
        {
            await using var session = await OpenAsync(source);
            Assert.Equal("päivé", (await session.QueryAsync(Query))[0][0]);
        }
    }

    [Fact]
    public async Task KeepsBytesOfRewrittenConfigurationFile()
    {
        const string Line = "my.owner = 'päivé'\n";
        await using var a = await TestServer.StartPrimaryAsync();
        await a.StopAsync();
        var path = Path.Join(a.Options.DataDirectory, "postgresql.auto.conf");
        File.WriteAllText(path, Line + "primary_conninfo = 'host=old'\n", Encoding.Latin1);

        await a.StartAsync(asPrimary: false);

        Assert.Equal(Line, File.ReadAllText(path, Encoding.Latin1));
    }

    [Fact]
    public async Task Rewinds_WhenLoginTriggerNeedsDefaultSearchPath()
    {
        Assert.SkipWhen(PostgresInstallation.Major < 17, "Login triggers are new in PostgreSQL 17");
        await using var a = await TestServer.StartPrimaryAsync();
        await a.QueryAsync(
            """
            CREATE TABLE logins ();
            CREATE FUNCTION audit() RETURNS event_trigger SECURITY DEFINER LANGUAGE plpgsql
                AS 'BEGIN PERFORM FROM logins; END';
            CREATE EVENT TRIGGER audit ON login EXECUTE FUNCTION audit()
            """
        );
        await using var b = await a.StartReplicaAsync("b");
        await DivergeAsync(a, b);
        await a.StopAsync();

        var rewound = await a.Server.RewindAsync(b.Upstream, TestServer.Cancellation);

        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
    }

    [Theory]
    [InlineData("ALTER ROLE rewinder NOLOGIN")]
    [InlineData("DROP OWNED BY rewinder")]
    public async Task ComparesTimelines_WithOnlyTheReplicationLogin(string restriction)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.QueryAsync(restriction);
        await using var b = await a.StartReplicaAsync("b");
        Assert.True((await a.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation)).LeaderInRecovery);
        await DivergeAsync(a, b);
        await a.StopAsync();

        var facts = await a.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation);

        Assert.Equal(("", 2u), (facts.Error, facts.LeaderTimeline.Value));
        Assert.True(Assert.Single(facts.LeaderHistory).SwitchPoint < facts.Local.Lsn);

        // A primary's data on the leader's own timeline cannot be judged without the WAL.
        Assert.NotEmpty((await b.Server.CollectDivergenceFactsAsync(b.Upstream, TestServer.Cancellation)).Error);
    }

    private static Task<SqlSession> OpenAsync(SessionSource source) =>
        SqlSession.OpenAsync(source, TestServer.Clock, TestServer.WaitTimeout, TestServer.Cancellation);
}

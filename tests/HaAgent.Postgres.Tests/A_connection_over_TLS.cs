using System.Text.Json.Nodes;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;
using HaAgent.Testing.Postgres;
using Npgsql;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// The agent's connections must accept and reject the same servers as libpq, which replication uses with the same
/// options.
/// </summary>
public sealed class A_connection_over_TLS
{
    [Fact]
    public async Task Is_made_and_refused_as_libpq_does_it()
    {
        await using var a = await TestServer.OpenAsync();
        var authority = new TestAuthority(a.Folder, "our");
        var another = new TestAuthority(a.Folder, "another");
        var (certificate, key) = authority.Issue("server", "localhost");
        await using var server = await TestServer.PrimaryAsync("b", folder: a.Folder, change: configuration =>
        {
            var parameters = configuration["postgresql"]!["parameters"]!;
            (parameters["ssl"], parameters["ssl_cert_file"], parameters["ssl_key_file"]) = (true, certificate, key);
            configuration["postgresql"]!["pg_hba"] = new JsonArray(
                "local all all scram-sha-256",
                "hostssl all all 127.0.0.1/32 scram-sha-256"
            );
        });
        var good = await CreateCrlDirectoryWithOtherFilesAsync(authority, certificate);
        var revoked = await authority.ListDirectoryAsync("revoked", revokes: true);
        var foreign = await another.ListDirectoryAsync("foreign", revokes: false);
        var empty = Directory.CreateDirectory(Path.Combine(a.Folder, "empty")).FullName;
        var revokedFile = Directory.GetFiles(revoked).Single();
        (bool ShouldConnect, (string, string)[] Options)[] cases =
        [
            (true, []),
            (true, [("sslmode", "require")]),
            (false, [("sslmode", "disable")]),
            (true, [("sslmode", "verify-full"), ("sslrootcert", authority.File)]),
            (false, [("sslmode", "verify-ca"), ("sslrootcert", another.File)]),
            (false, [("sslmode", "require"), ("sslrootcert", another.File)]),
            (true, [("sslmode", "require"), ("sslrootcert", "/not/there")]),
            (false, [("sslmode", "verify-ca"), ("sslrootcert", "/not/there")]),
            (true, [("sslmode", "verify-ca"), ("sslrootcert", authority.File), ("sslcrldir", good)]),
            (false, [("sslmode", "verify-ca"), ("sslrootcert", authority.File), ("sslcrldir", revoked)]),
            (false, [("sslmode", "verify-ca"), ("sslrootcert", authority.File), ("sslcrldir", foreign)]),
            (false, [("sslmode", "verify-ca"), ("sslrootcert", authority.File), ("sslcrldir", empty)]),
            (false, [("sslmode", "verify-ca"), ("sslrootcert", authority.File), ("sslcrldir", "/not/there")]),
            (true, [("sslmode", "verify-ca"), ("sslrootcert", authority.File), ("sslcrl", "/not/there")]),
            (false, [("sslmode", "verify-ca"), ("sslrootcert", authority.File), ("sslcrl", revokedFile)]),
            (true, [("sslmode", "require"), ("sslrootcert", authority.File), ("channel_binding", "require")]),
        ];
        foreach (var (isMade, options) in cases)
        {
            if (PostgresInstallation.Major < 14 && options.Any(option => option.Item1 == "sslcrldir"))
            {
                continue; // libpq supports sslcrldir only since version 14.
            }

            var words = string.Join(' ', options.Select(option => $"{option.Item1}={option.Item2}"));
            var libpq = await LibpqSaysAsync(server, words);
            var own = await OpenAsync(server, options, useSocket: false);
            Assert.True(isMade == libpq.Succeeded, $"libpq, {words}: {libpq.Complaint}");
            Assert.True(isMade == own is null, $"the agent, {words}: {own}");
        }

        // TLS is never used on a Unix socket.
        Assert.Null(
            await OpenAsync(server, [("sslmode", "verify-full"), ("sslrootcert", authority.File)], useSocket: true)
        );
    }

    [Fact]
    public async Task Says_what_is_wrong_with_the_servers_certificate()
    {
        await using var a = await TestServer.OpenAsync();
        var authority = new TestAuthority(a.Folder, "our");
        var (certificate, key) = authority.Issue("server", "db1.example.org");
        await using var server = await TestServer.PrimaryAsync("b", folder: a.Folder, change: configuration =>
        {
            var parameters = configuration["postgresql"]!["parameters"]!;
            (parameters["ssl"], parameters["ssl_cert_file"], parameters["ssl_key_file"]) = (true, certificate, key);
        });

        var name = await OpenAsync(
            server,
            [("sslmode", "verify-full"), ("sslrootcert", authority.File)],
            useSocket: false
        );
        Assert.Contains("is not for the host localhost", name, StringComparison.Ordinal);
        var list = await OpenAsync(
            server,
            [("sslmode", "verify-ca"), ("sslrootcert", authority.File), ("sslcrldir", "/not/there")],
            useSocket: false
        );
        Assert.Contains("sslcrldir (/not/there) has no CRL of CN=our", list, StringComparison.Ordinal);
    }

    /// <summary>The key is encrypted, and its password must reach libpq without appearing on a command line.</summary>
    [Fact]
    public async Task With_a_client_certificate_feeds_a_replica()
    {
        await using var folder = await TestServer.OpenAsync();
        var authority = new TestAuthority(folder.Folder, "our");
        var (certificate, key) = authority.Issue("server", "localhost");
        var (clientCertificate, clientKey) = authority.Issue("replicator", "replicator", password: "it's \\secret");
        await using var a = await TestServer.PrimaryAsync("p", Change, folder: folder.Folder);
        await using var b = await a.ReplicaAsync("b", Change);

        Assert.Equal("streaming", (await b.ProbeAsync()).ReplicationState ?? await AwaitedStateAsync(b));
        Assert.Equal(
            "t",
            (
                await a.AskAsync(
                    "SELECT CASE WHEN ssl THEN 't' END FROM pg_stat_ssl JOIN pg_stat_replication USING (pid)"
                )
            )
        );

        void Change(JsonObject configuration)
        {
            var section = configuration["postgresql"]!;
            var parameters = section["parameters"]!;
            (parameters["ssl"], parameters["ssl_cert_file"], parameters["ssl_key_file"], parameters["ssl_ca_file"]) = (
                true,
                certificate,
                key,
                authority.File
            );
            section["pg_hba"] = new JsonArray(
                "local all all scram-sha-256",
                "local replication all scram-sha-256",
                "hostssl replication replicator 127.0.0.1/32 cert",
                "hostssl all all 127.0.0.1/32 scram-sha-256"
            );
            section["connect_address"] = "localhost:" + ((string)section["listen"]!).Split(':')[1];
            section["authentication"]!["replication"] = new JsonObject
            {
                ["username"] = "replicator",
                ["sslmode"] = "verify-full",
                ["sslrootcert"] = authority.File,
                ["sslcert"] = clientCertificate,
                ["sslkey"] = clientKey,
                ["sslpassword"] = "it's \\secret",
            };
        }
    }

    private static async Task<string> CreateCrlDirectoryWithOtherFilesAsync(TestAuthority authority, string certificate)
    {
        var directory = await authority.ListDirectoryAsync("good", revokes: false);
        await File.WriteAllTextAsync(Path.Combine(directory, "README"), "CRLs are copied here.", TestServer.Stop);
        await File.WriteAllTextAsync(
            Path.Combine(directory, "0badcafe.r0"),
            "-----BEGIN X509 CRL-----\nnone\n",
            TestServer.Stop
        );
        File.Copy(certificate, Path.Combine(directory, "ca.pem"));
        Directory.CreateDirectory(Path.Combine(directory, "12345678.r1"));
        return directory;
    }

    private static async Task<string?> AwaitedStateAsync(TestServer server)
    {
        await Testing.Eventually.HoldsAsync(
            "the replica is streaming",
            TestServer.Soon,
            async () => (await server.ProbeAsync()).ReplicationState == "streaming",
            TestServer.Stop
        );
        return "streaming";
    }

    private static Task<ProcessResult> LibpqSaysAsync(TestServer server, string options) =>
        new ProcessRunner(TestServer.Clock).RunAsync(
            new Command(
                Path.Combine(PostgresInstallation.BinDirectory, "psql"),
                [
                    "--no-psqlrc",
                    "--command=SELECT 1",
                    $"--dbname=host=localhost port={server.Options.Port} user=postgres dbname=postgres {options}",
                ]
            )
            {
                Environment = new Dictionary<string, string> { ["PGPASSWORD"] = server.Options.Superuser.Password! },
            },
            TestServer.Soon,
            TestServer.Stop
        );

    /// <returns>The error message, or null if the connection succeeded.</returns>
    private static async Task<string?> OpenAsync(
        TestServer server,
        (string Name, string Value)[] options,
        bool useSocket
    )
    {
        var changed = (JsonObject)server.Configuration.DeepClone();
        changed["postgresql"]!["use_unix_socket"] = useSocket;
        foreach (var (name, value) in options)
        {
            changed["postgresql"]!["authentication"]!["superuser"]![name] = value;
        }

        var configuration = PostgresEffectiveConfiguration.Build(PostgresOptions.Read(changed, "demo", "b"), []);
        await using var source = new PostgresConnections(() => configuration).Local(
            running: null,
            "test",
            statementTimeoutMs: 0
        );
        try
        {
            await using var connection = await source.OpenConnectionAsync(TestServer.Stop);
            return null;
        }
        catch (NpgsqlException e)
        {
            return SqlErrors.Describe(e);
        }
    }
}

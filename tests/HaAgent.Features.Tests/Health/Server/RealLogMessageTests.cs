using HaAgent.Features.Health.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.Features.Tests.Health.Server;

/// <summary>Provokes the messages whose wording depends on the version of PostgreSQL or OpenSSL.</summary>
[Slow]
public sealed class RealLogMessageTests
{
    private const string CorruptFile = "a statement has met a corrupt or missing data file";
    private const int PageSize = 8192;

    [Fact]
    public async Task RecognizesSeveralCorruptPages()
    {
        await using var server = await TestServer.StartPrimaryAsync();
        await server.QueryAsync("CREATE TABLE t AS SELECT generate_series(1, 10000)");
        var file = Path.Join(server.Options.DataDirectory, await server.QueryAsync("SELECT pg_relation_filepath('t')"));
        await server.StopAsync();

        // A scan reads its first page alone, and the following ones together.
        var pages = await File.ReadAllBytesAsync(file, TestServer.Cancellation);
        Array.Fill(pages, byte.MaxValue, PageSize, pages.Length - PageSize);
        await File.WriteAllBytesAsync(file, pages, TestServer.Cancellation);
        await server.StartAsync(asPrimary: true);
        await Assert.ThrowsAsync<PostgresException>(() => server.QueryAsync("SELECT count(*) FROM t"));

        await WaitForFindingAsync(server, LogCondition.Once, CorruptFile);
    }

    [Theory]
    [InlineData("rm")]
    [InlineData("truncate", "--size=0")]
    public async Task RecognizesALostCommitLog(string program, params string[] options)
    {
        await using var server = await TestServer.StartPrimaryAsync();
        var data = server.Options.DataDirectory;
        await server.QueryAsync("CREATE TABLE t (n int) WITH (autovacuum_enabled = off)");
        await server.QueryAsync("VACUUM FREEZE");
        await server.QueryAsync("INSERT INTO t VALUES (1)");
        await server.StopAsync();

        // The server starts only if the lost segment is not the current one.
        (await RunToolAsync("pg_resetwal", "--next-transaction-id=1048576", data)).EnsureSuccess();
        string[] arguments = [.. options, Path.Join(data, "pg_xact/0000")];
        (await CommandRunner.RunAsync(program, arguments, TestServer.WaitTimeout)).EnsureSuccess();
        await server.StartAsync(asPrimary: true);
        await Assert.ThrowsAsync<PostgresException>(() => server.QueryAsync("SELECT count(*) FROM t"));

        await WaitForFindingAsync(server, LogCondition.Once, CorruptFile);
    }

    [Fact]
    public async Task RecognizesAWalReceiverThatCannotConnect()
    {
        await using var primary = await TestServer.StartPrimaryAsync();
        await using var replica = await primary.StartReplicaAsync("b", configuration =>
            configuration["postgresql"]!["parameters"]!["wal_retrieve_retry_interval"] = "100ms"
        );

        await primary.StopAsync();

        await WaitForFindingAsync(replica, LogCondition.NotStreaming, "the WAL receiver cannot connect");
    }

    [Fact]
    public async Task RecognizesClientsThatRejectAnExpiredCertificate()
    {
        using var directory = TempDirectory.Create("tls");
        var certificates = TestCertificates.Create(directory.CreateSubdirectory("expired"), areExpired: true);
        File.SetUnixFileMode(certificates.ServerKey, UnixFileMode.UserRead);
        ServiceUser.TakeOwnership(certificates.ServerKey);
        await using var server = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            var parameters = configuration["postgresql"]!["parameters"]!;
            parameters["ssl"] = "on";
            parameters["ssl_cert_file"] = certificates.ServerCertificate;
            parameters["ssl_key_file"] = certificates.ServerKey;
        });

        var address = $"host=127.0.0.1 port={server.Options.Port}";
        for (var attempt = 0; attempt < 5; attempt++)
        {
            await RunToolAsync("psql", "-Xw", $"{address} sslmode=verify-ca sslrootcert={certificates.CaCertificate}");
        }

        await WaitForFindingAsync(server, LogCondition.Repeated, "TLS handshakes keep failing");
    }

    private static Task<CommandResult> RunToolAsync(string tool, params string[] arguments) =>
        CommandRunner.RunAsync(
            Path.Join(PostgresInstallation.BinDirectory, tool),
            arguments,
            TestServer.WaitTimeout,
            unprivileged: true
        );

    private static Task WaitForFindingAsync(TestServer server, LogCondition condition, string cause) =>
        Eventually.HoldsAsync(
            $"the log shows that {cause}",
            TestServer.WaitTimeout,
            () =>
            {
                var classifier = new LogClassifier();
                classifier.Add(File.ReadLines(server.Options.PostmasterLog), [condition], Instant.Zero);
                return classifier.GetFindings(Instant.Zero).Any(finding => finding.Cause == cause);
            },
            TestServer.Cancellation
        );
}

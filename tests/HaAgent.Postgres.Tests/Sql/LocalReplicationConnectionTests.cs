using System.Text.Json.Nodes;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;
using HaAgent.Postgres.Tests.ConfigFiles;
using HaAgent.Postgres.Tests.Support;
using Npgsql;

namespace HaAgent.Postgres.Tests.Sql;

public class LocalReplicationConnectionTests
{
    [Fact]
    public async Task UsesSocket_OnlyWhenUseUnixSocketReplIsSet()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            var section = configuration["postgresql"]!;
            section["use_unix_socket"] = false;
            section["use_unix_socket_repl"] = true;
            section["pg_hba"] = new JsonArray(
                "local all all scram-sha-256",
                "host all all 127.0.0.1/32 scram-sha-256",
                "local replication all scram-sha-256"
            );
        });
        Assert.Equal(1u, await QueryTimelineAsync(a));

        CustomConfigFileTests.Configure(a, section =>
        {
            section["use_unix_socket"] = true;
            section["use_unix_socket_repl"] = false;
        });
        var error = await Assert.ThrowsAsync<PostgresException>(() => QueryTimelineAsync(a));
        Assert.Equal(PostgresErrorCodes.InvalidAuthorizationSpecification, error.SqlState);
        Assert.Contains("127.0.0.1", error.MessageText, StringComparison.Ordinal);
    }

    [Fact]
    public async Task UsesTcp_WhenServerHasNoSocket()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            configuration["postgresql"]!["use_unix_socket_repl"] = true;
            configuration["postgresql"]!["parameters"]!["unix_socket_directories"] = "";
        });
        Assert.Equal(1u, await QueryTimelineAsync(a));

        // A newly configured socket exists only after the next start.
        CustomConfigFileTests.Configure(a, section =>
            section["parameters"]!["unix_socket_directories"] = a.RootDirectory
        );
        Assert.Equal(1u, await QueryTimelineAsync(a));
    }

    private static async Task<uint> QueryTimelineAsync(TestServer server)
    {
        var timeline = new ReplayTimelineQuery(
            new PostgresConnections(() => server.Server.Configuration),
            TestServer.Clock
        );
        return (
            await timeline.QueryAsync(
                PostmasterPidFile.TryRead(server.Options.DataDirectory),
                TestServer.WaitTimeout,
                TestServer.Cancellation
            )
        ).Value;
    }
}

using System.Text.Json.Nodes;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Tests;

public class A_replication_connection_to_the_own_server
{
    [Fact]
    public async Task Takes_the_socket_with_use_unix_socket_repl_alone()
    {
        await using var a = await TestServer.PrimaryAsync(change: configuration =>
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
        Assert.Equal(1u, await TimelineAsync(a));

        A_file_of_the_operator.Configure(a, section =>
        {
            section["use_unix_socket"] = true;
            section["use_unix_socket_repl"] = false;
        });
        var refused = await Assert.ThrowsAsync<PostgresException>(() => TimelineAsync(a));
        Assert.Equal(PostgresErrorCodes.InvalidAuthorizationSpecification, refused.SqlState);
        Assert.Contains("127.0.0.1", refused.MessageText, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Takes_TCP_when_the_server_has_no_socket()
    {
        await using var a = await TestServer.PrimaryAsync(change: configuration =>
        {
            configuration["postgresql"]!["use_unix_socket_repl"] = true;
            configuration["postgresql"]!["parameters"]!["unix_socket_directories"] = "";
        });
        Assert.Equal(1u, await TimelineAsync(a));

        // A newly configured socket exists only after the next start.
        A_file_of_the_operator.Configure(a, section => section["parameters"]!["unix_socket_directories"] = a.Folder);
        Assert.Equal(1u, await TimelineAsync(a));
    }

    private static async Task<uint> TimelineAsync(TestServer server)
    {
        var timeline = new ReplayTimeline(new PostgresConnections(() => server.Server.Configuration), TestServer.Clock);
        return (
            await timeline.AskAsync(
                PostmasterPidFile.TryRead(server.Options.DataDirectory),
                TestServer.Soon,
                TestServer.Stop
            )
        ).Value;
    }
}

using System.Text.Json.Nodes;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Tests.Configuration.Files;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Connections.Sql;

public class LocalReplicationConnectionTests
{
    [Theory]
    [InlineData(false, "host all postgres 127.0.0.1/32 scram-sha-256")]
    [InlineData(true, "local all postgres scram-sha-256")]
    public async Task ReadsTimeline_WhenPgHbaHasNoReplicationLine(bool useSocket, string line)
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            configuration["postgresql"]!["use_unix_socket"] = useSocket;
            configuration["postgresql"]!["pg_hba"] = new JsonArray(line);
        });

        Assert.Equal(1u, await QueryTimelineAsync(a));
    }

    [Fact]
    public async Task UsesTcp_WhenServerHasNoSocket()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
        {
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

using HaAgent.Postgres.Connections.Sql;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Connections.Sql;

/// <summary>Fails if an upgrade of Npgsql changes the private members that <see cref="NpgsqlStream"/> uses.</summary>
public class NpgsqlStreamTests
{
    [Fact]
    public async Task CarriesSimpleQueryBetweenQueriesOfNpgsql()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var source = new PostgresConnections(() => a.Server.Configuration).GetLocalSessionSource(null, "test");
        await using var session = await SqlSession.OpenAsync(
            source,
            TestServer.Clock,
            TestServer.WaitTimeout,
            TestServer.Cancellation
        );
        const string Query = "SELECT pg_backend_pid()";
        var expected = await session.QueryAsync(Query);

        await SimpleQueryProtocol.SendAsync(session.TakeStream(), [Query], TestServer.Cancellation);
        var result = await SimpleQueryProtocol.ReadAsync(session.TakeStream(), TestServer.Cancellation);

        Assert.Equal(expected, result.Rows);
        Assert.Equal(expected, await session.QueryAsync(Query));
    }
}

using HaAgent.Shared.Servers;
using HaAgent.Testing.Postgres;

namespace HaAgent.Postgres.Tests.Server.Lifecycle;

public class CheckpointTests
{
    [Fact]
    public async Task FlushesUnloggedTables_SincePostgres19()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.QueryAsync("CREATE UNLOGGED TABLE cache (entry text); INSERT INTO cache VALUES ('marker')");

        TestServer.AssertSucceeded(await a.Server.CheckpointAsync(TestServer.WaitTimeout, TestServer.Cancellation));

        var offset = await a.QueryAsync(
            "SELECT position('marker' IN pg_read_binary_file(pg_relation_filepath('cache')))::text"
        );
        Assert.Equal(PostgresInstallation.Major >= 19, offset != "0");
    }
}

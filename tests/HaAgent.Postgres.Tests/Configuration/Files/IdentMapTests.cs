using System.Text.Json.Nodes;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using Npgsql;

namespace HaAgent.Postgres.Tests.Configuration.Files;

public class IdentMapTests
{
    /// <summary>
    /// The test attempts logins, because <c>pg_ident_file_mappings</c> shows the file's content instead of the maps in
    /// effect.
    /// </summary>
    [Fact]
    public async Task AppliesIdentMapAtStartAndAfterReload()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            var section = configuration["postgresql"]!;
            section["pg_hba"]!.AsArray().Insert(0, (JsonNode)"local postgres reader,writer peer map=people");
            section["pg_ident"] = new JsonArray("people /.* reader");
        });
        await a.QueryAsync("CREATE ROLE reader LOGIN; CREATE ROLE writer LOGIN");
        Assert.True(await CanLogInAsync(a, "reader"));
        Assert.False(await CanLogInAsync(a, "writer"));

        await CustomConfigFileTests.ReloadAsync(a, section =>
        {
            section["pg_ident"] = new JsonArray("people /.* writer");
        });

        // Poll, because the postmaster reloads its own maps only after it has signaled its children to reload.
        await Eventually.HoldsAsync(
            "the writer can log in",
            TestServer.WaitTimeout,
            () => CanLogInAsync(a, "writer"),
            TestServer.Cancellation
        );
        Assert.False(await CanLogInAsync(a, "reader"));
    }

    private static async Task<bool> CanLogInAsync(TestServer server, string user)
    {
        await using var connection = new NpgsqlConnection(
            $"Host={server.RootDirectory};Port={server.Options.Port};Username={user};Database=postgres;Pooling=false"
        );
        try
        {
            await connection.OpenAsync(TestServer.Cancellation);
            return true;
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.InvalidAuthorizationSpecification)
        {
            return false;
        }
    }
}

using System.Text.Json.Nodes;
using HaAgent.Testing;
using Npgsql;

namespace HaAgent.Postgres.Tests;

public class A_map_of_users
{
    /// <summary>
    /// The test attempts logins, because <c>pg_ident_file_mappings</c> shows the file's content instead of the maps in
    /// effect.
    /// </summary>
    [Fact]
    public async Task In_pg_ident_is_in_force_from_the_start_and_after_a_reload()
    {
        await using var a = await TestServer.PrimaryAsync(change: configuration =>
        {
            var section = configuration["postgresql"]!;
            section["pg_hba"]!.AsArray().Insert(0, (JsonNode)"local postgres reader,writer peer map=people");
            section["pg_ident"] = new JsonArray("people /.* reader");
        });
        await a.AskAsync("CREATE ROLE reader LOGIN; CREATE ROLE writer LOGIN");
        Assert.True(await IsLetInAsync(a, "reader"));
        Assert.False(await IsLetInAsync(a, "writer"));

        await A_file_of_the_operator.ReloadAsync(a, section =>
        {
            section["pg_ident"] = new JsonArray("people /.* writer");
        });

        // The postmaster reloads its maps after it has signaled its children to reload.
        await Eventually.HoldsAsync(
            "the writer can log in",
            TestServer.Soon,
            () => IsLetInAsync(a, "writer"),
            TestServer.Stop
        );
        Assert.False(await IsLetInAsync(a, "reader"));
    }

    private static async Task<bool> IsLetInAsync(TestServer server, string user)
    {
        await using var connection = new NpgsqlConnection(
            $"Host={server.Folder};Port={server.Options.Port};Username={user};Database=postgres;Pooling=false"
        );
        try
        {
            await connection.OpenAsync(TestServer.Stop);
            return true;
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.InvalidAuthorizationSpecification)
        {
            return false;
        }
    }
}

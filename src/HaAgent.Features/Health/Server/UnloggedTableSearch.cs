using HaAgent.Model.Diagnosis;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Server.Monitoring;
using Npgsql;

namespace HaAgent.Features.Health.Server;

/// <summary>Finds the unlogged tables in all databases of the local server, within about ten seconds.</summary>
internal sealed class UnloggedTableSearch(ServerClient context)
{
    private const int MaxExamples = 5;

    /// <summary>A limit of -2 marks a database that is partly dropped.</summary>
    private const string Databases = """
        SELECT datname::text, oid::text FROM pg_database
         WHERE (datallowconn OR NOT datistemplate) AND datconnlimit <> -2
        """;

    /// <summary>
    /// Reads only the catalog, because asking for a table's size would wait for its lock. The sequence of an unlogged
    /// table is not listed separately.
    /// </summary>
    private const string Tables = """
        SELECT format('%s%s in %I', CASE relkind WHEN 'S' THEN 'sequence ' END, c.oid::regclass, current_database()),
               relpages::bigint
          FROM pg_class c
         WHERE relpersistence = 'u' AND (relkind = 'r' OR relkind = 'S' AND NOT EXISTS (
               SELECT FROM pg_depend JOIN pg_class t ON (t.tableoid, t.oid) = (refclassid, refobjid)
                WHERE (classid, objid) = (c.tableoid, c.oid) AND t.relpersistence = 'u'))
        """;

    private static readonly TimeSpan DatabaseTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(7);

    public async Task<UnloggedTables> RunAsync()
    {
        var deadline = context.Now + SearchTimeout;
        if (await TryQueryAsync(Databases, database: null) is not { } databases)
        {
            return new(0, [], "PostgreSQL could not be queried");
        }

        // A login to each database would take too long if there are thousands.
        var oids = OptionalRead.Run(() => RelationFiles.FindDatabasesWithUnloggedRelations(context.DataDirectory));
        if (oids is null)
        {
            return new(0, [], "the data directory could not be listed");
        }

        var tables = new List<object?[]>();
        var unread = new List<string>();
        foreach (var database in databases.Where(row => oids.Contains($"{row[1]}")).Select(row => $"{row[0]}"))
        {
            if (context.Now < deadline && await TryQueryAsync(Tables, database) is { } rows)
            {
                tables.AddRange(rows);
            }
            else
            {
                unread.Add(database);
            }
        }

        var largest = tables.OrderByDescending(row => (long)row[1]!).Take(MaxExamples);
        var error = unread switch
        {
            [] => null,
            [var only] => $"the database {only} could not be read",
            _ => $"{unread.Count} databases, such as {unread[0]}, could not be read",
        };
        return new(tables.Count, [.. largest.Select(row => $"{row[0]}")], error);
    }

    private async Task<List<object?[]>?> TryQueryAsync(string sql, string? database)
    {
        try
        {
            await using var session = await context.ConnectAsync(DatabaseTimeout, CancellationToken.None, database);
            return await session.QueryAsync(sql);
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return null;
        }
    }
}

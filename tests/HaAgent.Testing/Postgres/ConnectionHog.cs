using Npgsql;

namespace HaAgent.Testing.Postgres;

/// <summary>Holds all ordinary connections of a server, including those that are reserved for superusers.</summary>
/// <param name="source">An unpooled data source that connects as a superuser.</param>
public sealed class ConnectionHog(NpgsqlDataSource source) : IAsyncDisposable
{
    private readonly List<NpgsqlConnection> _connections = [];

    /// <summary>Takes all free connections, and also those of the agent, which are terminated.</summary>
    public Task TakeAllAsync(CancellationToken cancellationToken) =>
        Eventually.HoldsAsync(
            "the test holds all connections",
            TimeSpan.FromSeconds(60),
            async () =>
            {
                while (!await IsServerFullAsync(cancellationToken)) { }

                await using var command = new NpgsqlCommand(
                    """
                    SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
                     WHERE backend_type = 'client backend' AND pid <> ALL ($1)
                    """,
                    _connections[0]
                );
                command.Parameters.AddWithValue(_connections.Select(connection => connection.ProcessID).ToArray());
                await command.ExecuteNonQueryAsync(cancellationToken);
                await using var limit = new NpgsqlCommand(
                    "SELECT current_setting('max_connections')::int",
                    _connections[0]
                );
                return _connections.Count.Equals(await limit.ExecuteScalarAsync(cancellationToken));
            },
            cancellationToken
        );

    /// <summary>
    /// Returns whether the server refuses another connection. If it does not, the connection is kept.
    /// </summary>
    public async Task<bool> IsServerFullAsync(CancellationToken cancellationToken)
    {
        try
        {
            _connections.Add(await source.OpenConnectionAsync(cancellationToken));
            return false;
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.TooManyConnections)
        {
            return true;
        }
    }

    /// <summary>Runs a statement on one of the held connections, and returns its first value.</summary>
    public async Task<string?> QueryAsync(string sql, CancellationToken cancellationToken)
    {
        await using var command = new NpgsqlCommand(sql, _connections[0]);
        return (await command.ExecuteScalarAsync(cancellationToken))?.ToString();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections)
        {
            await connection.DisposeAsync();
        }
    }
}

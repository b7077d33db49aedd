using System.Data;
using Npgsql;

namespace HaAgent.Postgres.Sql;

/// <summary>A short-lived connection with one deadline for connecting and for all of its statements.</summary>
internal sealed class SqlSession : IAsyncDisposable
{
    private readonly NpgsqlDataSource _source;
    private readonly NpgsqlConnection _connection;
    private readonly CancellationTokenSource _deadline;
    private readonly CancellationTokenSource _linked;
    private readonly CancellationToken _callerToken;

    private SqlSession(
        NpgsqlDataSource source,
        NpgsqlConnection connection,
        CancellationTokenSource deadline,
        CancellationTokenSource linked,
        CancellationToken cancellationToken
    )
    {
        _source = source;
        _connection = connection;
        _deadline = deadline;
        _linked = linked;
        _callerToken = cancellationToken;
    }

    /// <summary>Opens the connection.</summary>
    /// <param name="source">The data source, which is disposed with the session.</param>
    /// <exception cref="NpgsqlException">The connection failed.</exception>
    /// <exception cref="TimeoutException">The connection was not established in time.</exception>
    public static async Task<SqlSession> OpenAsync(
        NpgsqlDataSource source,
        TimeProvider clock,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var deadline = new CancellationTokenSource(timeout, clock);
        var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        var session = new SqlSession(source, source.CreateConnection(), deadline, linked, cancellationToken);
        try
        {
            await session.RunWithDeadlineAsync(async token =>
            {
                await session._connection.OpenAsync(token);
                return true;
            });
            return session;
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    public Task<int> ExecuteAsync(string sql, params string[] parameters) =>
        RunWithDeadlineAsync(async token =>
        {
            await using var command = CreateCommand(sql, parameters);
            return await command.ExecuteNonQueryAsync(token);
        });

    /// <summary>Returns all rows, with SQL NULL as null.</summary>
    public Task<List<object?[]>> QueryAsync(string sql, params string[] parameters) =>
        RunWithDeadlineAsync(async token =>
        {
            var rows = new List<object?[]>();
            var command = CreateCommand(sql, parameters);
            await using (command)
            {
                await using var reader = await command.ExecuteReaderAsync(token);
                while (await reader.ReadAsync(token))
                {
                    var row = new object[reader.FieldCount];
                    reader.GetValues(row);
                    rows.Add([.. row.Select(value => value is DBNull ? null : value)]);
                }
            }

            return rows;
        });

    /// <summary>
    /// Reopens the connection if necessary. Npgsql closes the connection after any system error (SQLSTATE class 58),
    /// such as a missing file, although most such errors affect only one statement.
    /// </summary>
    public Task ReopenIfBrokenAsync() =>
        RunWithDeadlineAsync(async token =>
        {
            if (_connection.State != ConnectionState.Open)
            {
                await _connection.CloseAsync();
                await _connection.OpenAsync(token);
            }

            return true;
        });

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _source.DisposeAsync();
        _linked.Dispose();
        _deadline.Dispose();
    }

    private NpgsqlCommand CreateCommand(string sql, string[] parameters)
    {
        var command = new NpgsqlCommand(sql, _connection);
        foreach (var parameter in parameters)
        {
            command.Parameters.Add(new NpgsqlParameter<string> { TypedValue = parameter });
        }

        return command;
    }

    private async Task<T> RunWithDeadlineAsync<T>(Func<CancellationToken, Task<T>> work)
    {
        try
        {
            return await work(_linked.Token);
        }
        catch (OperationCanceledException) when (!_callerToken.IsCancellationRequested)
        {
            throw new TimeoutException("PostgreSQL did not respond in time");
        }
        catch (Exception e)
            when (e is InvalidOperationException or ObjectDisposedException or System.Net.Sockets.SocketException)
        {
            // A broken connection can throw these instead of an NpgsqlException.
            throw new NpgsqlException(e.Message, e);
        }
    }
}

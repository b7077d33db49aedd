using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using Npgsql;

namespace HaAgent.Ctl.Sql;

/// <summary>
/// Runs queries with Npgsql. Honors the common libpq environment variables, such as <c>PGUSER</c> and <c>PGSSLMODE</c>.
/// </summary>
internal sealed class NpgsqlQueryRunner(Func<string, string?> getVariable) : IQueryRunner
{
    private readonly DataSourceFactory _sources = new(getVariable);

    public async Task<QueryOutcome> QueryAsync(SqlTarget target, string sql, CancellationToken cancellationToken)
    {
        await using var source = _sources.Create(target, _sources.ParseSslMode(target.Options));
        NpgsqlConnection connection;
        try
        {
            connection = (NpgsqlConnection)await source.OpenAsync(cancellationToken);
        }
        catch (Exception exception) when (IsDatabaseFailure(exception))
        {
            var cause = await FindTlsLoginFailureAsync(target, exception, cancellationToken) ?? exception;

            // Imitate libpq's message, which ends with a newline. CreateFailure turns that newline into a space, so the
            // output has the same trailing space as in patronictl.
            return CreateFailure(
                $"connection to server at \"{target.Host}\", port {target.Port} failed: {GetMessage(cause)}\n"
            );
        }

        await using (connection)
        {
            try
            {
                if (
                    target.ExpectedInRecovery is { } expected
                    && await IsInRecoveryAsync(connection, cancellationToken) != expected
                )
                {
                    return new QueryOutcome.WrongRole();
                }

                // A database without an encoding would refuse to send text that is not UTF-8.
                if (connection.PostgresParameters.GetValueOrDefault("server_encoding") == "SQL_ASCII")
                {
                    await ExecuteAsync(connection, "SET client_encoding = 'SQL_ASCII'", cancellationToken);
                }

                return await ExecuteAsync(connection, sql, cancellationToken);
            }
            catch (PostgresException serverError)
            {
                return new QueryOutcome.Failed(serverError.SqlState) { Message = serverError.MessageText };
            }
            catch (Exception exception) when (IsDatabaseFailure(exception))
            {
                return CreateFailure(GetMessage(exception));
            }
        }
    }

    /// <summary>Returns the error that a login with TLS gets, if a rejection by pg_hba.conf may conceal it.</summary>
    /// <remarks>Under <c>prefer</c>, Npgsql repeats a failed login without TLS, and reports only that error.</remarks>
    private async Task<Exception?> FindTlsLoginFailureAsync(
        SqlTarget target,
        Exception failure,
        CancellationToken cancellationToken
    )
    {
        if (
            failure is not PostgresException { SqlState: PostgresErrorCodes.InvalidAuthorizationSpecification }
            || _sources.ParseSslMode(target.Options) != SslMode.Prefer
        )
        {
            return null;
        }

        await using var source = _sources.Create(target, SslMode.Require);
        try
        {
            await using var connection = await source.OpenAsync(cancellationToken);
            return null;
        }
        catch (Exception exception) when (IsDatabaseFailure(exception))
        {
            return exception as PostgresException;
        }
    }

    private static bool IsDatabaseFailure(Exception exception) =>
        exception
            is NpgsqlException
                or SocketException
                or IOException
                or TimeoutException
                or InvalidOperationException
                or NotSupportedException;

    private static QueryOutcome.Failed CreateFailure(string text) => new(text.Replace('\n', ' '));

    private static string GetMessage(Exception exception) =>
        exception is PostgresException server
            ? $"{server.InvariantSeverity}:  {server.MessageText}"
            : TlsErrorText.Describe(exception);

    private static async Task<bool> IsInRecoveryAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        await using var command = new NpgsqlCommand("SELECT pg_catalog.pg_is_in_recovery()", connection);
        return await command.ExecuteScalarAsync(cancellationToken) is true;
    }

    /// <summary>Runs the SQL and returns the result set of its last statement.</summary>
    private static async Task<QueryOutcome> ExecuteAsync(
        NpgsqlConnection connection,
        string sql,
        CancellationToken cancellationToken
    )
    {
        // Request every column in PostgreSQL's text format, regardless of its type.
        await using var command = new NpgsqlCommand(sql, connection) { AllResultTypesAreUnknown = true };
        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        string[] columns;
        List<JsonNode?[]> rows;
        do
        {
            columns = [.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)];
            var types = Enumerable.Range(0, reader.FieldCount).Select(reader.GetDataTypeOID).ToArray();
            rows = [];
            while (await reader.ReadAsync(cancellationToken))
            {
                rows.Add([
                    .. types.Select(
                        (type, index) => reader.IsDBNull(index) ? null : SqlValue.Parse(type, reader.GetString(index))
                    ),
                ]);
            }
        } while (await reader.NextResultAsync(cancellationToken));

        return new QueryOutcome.Rows(columns, rows);
    }
}

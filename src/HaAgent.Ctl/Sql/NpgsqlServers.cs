using System.Net.Sockets;
using System.Text.Json.Nodes;
using Npgsql;

namespace HaAgent.Ctl.Sql;

/// <summary>Runs queries with Npgsql, honoring the libpq environment variables.</summary>
internal sealed class NpgsqlServers(Func<string, string?> variable) : ISqlServers
{
    private const int ConnectSeconds = 5;

    private static readonly (string Name, SslMode Mode)[] SslModes =
    [
        ("disable", SslMode.Disable),
        ("allow", SslMode.Allow),
        ("prefer", SslMode.Prefer),
        ("require", SslMode.Require),
        ("verify-ca", SslMode.VerifyCA),
        ("verify-full", SslMode.VerifyFull),
    ];

    public async Task<SqlAnswer> QueryAsync(SqlTarget target, string sql, CancellationToken cancellationToken)
    {
        await using var source = Build(target);
        NpgsqlConnection connection;
        try
        {
            connection = await source.OpenConnectionAsync(cancellationToken);
        }
        catch (Exception exception) when (IsExpected(exception))
        {
            // Match libpq's message, whose final newline becomes a trailing space.
            return Failed(
                $"connection to server at \"{target.Host}\", port {target.Port} failed: {Sentence(exception)}\n"
            );
        }

        await using (connection)
        {
            try
            {
                if (target.InRecovery is { } wanted && await IsInRecoveryAsync(connection, cancellationToken) != wanted)
                {
                    return new SqlAnswer.WrongRole();
                }

                return await ReadAsync(connection, sql, cancellationToken);
            }
            catch (PostgresException refused)
            {
                return new SqlAnswer.Failed(refused.SqlState);
            }
            catch (Exception exception) when (IsExpected(exception))
            {
                return Failed(Sentence(exception));
            }
        }
    }

    private static bool IsExpected(Exception exception) =>
        exception
            is NpgsqlException
                or SocketException
                or IOException
                or TimeoutException
                or InvalidOperationException
                or NotSupportedException;

    private static SqlAnswer.Failed Failed(string text) => new(text.Replace('\n', ' '));

    private static string Sentence(Exception exception) =>
        exception is PostgresException server
            ? $"{server.InvariantSeverity}:  {server.MessageText}"
            : (exception.InnerException ?? exception).Message;

    private static async Task<bool> IsInRecoveryAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        await using var command = new NpgsqlCommand("SELECT pg_catalog.pg_is_in_recovery()", connection);
        return await command.ExecuteScalarAsync(cancellationToken) is true;
    }

    /// <summary>Runs the SQL and returns the result set of its last statement.</summary>
    private static async Task<SqlAnswer> ReadAsync(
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
                        (type, at) => reader.IsDBNull(at) ? null : SqlValue.Parse(type, reader.GetString(at))
                    ),
                ]);
            }
        } while (await reader.NextResultAsync(cancellationToken));

        return new SqlAnswer.Rows(columns, rows);
    }

    private NpgsqlDataSource Build(SqlTarget target)
    {
        var user = Filled(target.User) ?? Given("PGUSER") ?? Environment.UserName;
        var settings = new NpgsqlConnectionStringBuilder
        {
            Host = target.Host,
            Port = target.Port,
            Username = user,
            Password = target.Password,
            Database = Filled(target.Database) ?? Given("PGDATABASE") ?? user,
            ApplicationName = Given("PGAPPNAME") ?? "Patroni ctl",
            Timeout = ConnectSeconds,
            CommandTimeout = 0, // no timeout; the operator can press Ctrl-C
            Pooling = false,
            Enlist = false,
            SslMode = ParseSslMode(Given("PGSSLMODE")),
            GssEncryptionMode = GssEncryptionMode.Disable,
        };
        var builder = new NpgsqlSlimDataSourceBuilder(settings.ConnectionString);
        builder.EnableTransportSecurity();
        builder.ConfigureTypeLoading(loading => loading.EnableTypeLoading(false)); // all values are read as text
        return builder.Build();
    }

    private string? Given(string name) => Filled(variable(name));

    /// <summary>Treats an empty value as not set, as libpq does.</summary>
    private static string? Filled(string? text) => string.IsNullOrEmpty(text) ? null : text;

    private static SslMode ParseSslMode(string? name)
    {
        if (name is null)
        {
            return SslMode.Prefer;
        }

        var at = Array.FindIndex(SslModes, known => known.Name == name);
        var allowed = string.Join(", ", SslModes.Select(known => known.Name));
        return at >= 0
            ? SslModes[at].Mode
            : throw new CtlException($"PGSSLMODE = '{name}': it must be one of {allowed}.");
    }
}

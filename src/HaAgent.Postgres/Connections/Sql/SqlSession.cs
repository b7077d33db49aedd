using System.Data;
using System.Diagnostics.CodeAnalysis;
using HaAgent.Model.Values;
using HaAgent.Platform.Logins;
using HaAgent.Platform.Processes;
using HaAgent.Platform.Threading;
using Npgsql;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>A connection with one deadline for connecting and for all of its statements.</summary>
internal sealed class SqlSession : IAsyncDisposable
{
    /// <summary>How long a canceled call may take to deliver its cancel request, before it is abandoned.</summary>
    private static readonly TimeSpan CancellationTimeout = TimeSpan.FromMilliseconds(500);

    private TimeProvider _clock;
    private TimeoutScope _deadline;
    private CancellationToken _callerToken;
    private SessionSource _source;
    private LoginSource _dataSource;
    private NpgsqlConnection _connection = null!; // Set by the login, before OpenAsync returns the session.
    private Task? _abandonedCall;

    private SqlSession(SessionSource source, TimeProvider clock, TimeSpan timeout, CancellationToken cancellationToken)
    {
        _source = source;
        _dataSource = source.Create();
        SetDeadline(clock, timeout, cancellationToken);
    }

    /// <summary>The startup options that the server accepted for this session. Empty if it accepted none.</summary>
    public string StartupOptions => _source.StartupOptions;

    /// <inheritdoc cref="SessionSource.IsWalSender"/>
    public bool IsWalSender => _source.IsWalSender;

    /// <summary>The process ID of the session's backend.</summary>
    public int BackendPid => _connection.ProcessID;

    /// <summary>The parameters that the server has reported in ParameterStatus messages.</summary>
    public IReadOnlyDictionary<string, string> ReportedParameters => _connection.PostgresParameters;

    /// <summary>
    /// Returns the stream for exchanging protocol messages directly. The session's deadline does not apply to the
    /// stream, and the session must not run statements afterward.
    /// </summary>
    public Stream TakeStream() => NpgsqlStream.Get(_connection);

    /// <summary>Waits, without a time limit, until the server sends a notice or a notification.</summary>
    /// <exception cref="NpgsqlException">The connection has ended.</exception>
    public Task WaitForMessageAsync(CancellationToken cancellationToken) => _connection.WaitAsync(cancellationToken);

    /// <summary>Opens the connection. If the server refuses it and the source has a fallback, uses that.</summary>
    /// <exception cref="NpgsqlException">The connection failed.</exception>
    /// <exception cref="TimeoutException">The connection was not established in time.</exception>
    public static async Task<SqlSession> OpenAsync(
        SessionSource source,
        TimeProvider clock,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var session = new SqlSession(source, clock, timeout, cancellationToken);
        try
        {
            await session.RunWithDeadlineAsync(session.ConnectAsync);
            return session;
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    /// <summary>Replaces the deadline and the cancellation token. No statement may be running.</summary>
    [MemberNotNull(nameof(_clock), nameof(_deadline))]
    public void SetDeadline(TimeProvider clock, TimeSpan timeout, CancellationToken cancellationToken)
    {
        _clock = clock;
        _deadline?.Dispose();
        _deadline = new TimeoutScope(timeout, clock, cancellationToken);
        _callerToken = cancellationToken;
    }

    /// <summary>Opens a connection, and returns it.</summary>
    /// <exception cref="NpgsqlException">
    /// The login failed. Npgsql itself passes on the exceptions of key files and of the Kerberos library.
    /// </exception>
    public static async Task<NpgsqlConnection> LogInAsync(LoginSource source, CancellationToken cancellationToken)
    {
        try
        {
            // The Kerberos library blocks its thread while it waits for the KDC.
            return (NpgsqlConnection)await Task.Run(() => source.OpenAsync(cancellationToken), cancellationToken);
        }
        catch (Exception e) when (e is not (NpgsqlException or OperationCanceledException or TimeoutException))
        {
            throw new NpgsqlException(e.Message, e);
        }
    }

    public Task ExecuteAsync(string sql, params string[] parameters) =>
        RunStatementAsync(sql, parameters, async (command, token) =>
        {
            await command.ExecuteNonQueryAsync(token);
            return [];
        });

    /// <summary>Returns all rows, with SQL NULL as null.</summary>
    public Task<List<object?[]>> QueryAsync(string sql, params string[] parameters) =>
        RunStatementAsync(sql, parameters, ReadRowsAsync);

    /// <summary>Returns the only row of the result, or null unless the result has exactly one row.</summary>
    public async Task<object?[]?> QueryRowAsync(string sql, params string[] parameters)
    {
        var rows = await QueryAsync(sql, parameters);
        return rows.Count == 1 ? rows[0] : null;
    }

    /// <summary>Returns the only value of the result, or null unless it has exactly one row and one column.</summary>
    public async Task<object?> QueryValueAsync(string sql, params string[] parameters) =>
        await QueryRowAsync(sql, parameters) is [var value] ? value : null;

    /// <summary>Runs the command and returns all rows, with SQL NULL as null.</summary>
    public static async Task<List<object?[]>> ReadRowsAsync(NpgsqlCommand command, CancellationToken cancellationToken)
    {
        var rows = new List<object?[]>();
        await using var reader = await command.ExecuteReaderAsync(cancellationToken);
        while (await reader.ReadAsync(cancellationToken))
        {
            var row = new object[reader.FieldCount];
            reader.GetValues(row);
            rows.Add([.. row.Select(value => value is DBNull ? null : value)]);
        }

        return rows;
    }

    /// <summary>
    /// Reopens the connection if necessary. Npgsql closes the connection after any system error (SQLSTATE class 58),
    /// such as a missing file, although most such errors affect only one statement.
    /// </summary>
    public async Task ReopenIfBrokenAsync()
    {
        if (_connection.State == ConnectionState.Open)
        {
            return;
        }

        await RunWithDeadlineAsync(async token =>
        {
            await _connection.CloseAsync();
            return await ConnectAsync(token);
        });
    }

    public async ValueTask DisposeAsync()
    {
        _deadline.Dispose();
        if (_abandonedCall is not null)
        {
            _ = CloseAfterAsync(_abandonedCall).Observe("closing a connection");
            return;
        }

        await CloseAsync();
    }

    /// <summary>Npgsql does not allow closing a connection while a call is running on it.</summary>
    private async Task CloseAfterAsync(Task call)
    {
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await CloseAsync();
    }

    private async Task CloseAsync()
    {
        await (_connection?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _dataSource.DisposeAsync();
    }

    private async Task<bool> ConnectAsync(CancellationToken cancellationToken)
    {
        try
        {
            _connection = await LogInAsync(_dataSource, cancellationToken);

            // A database without an encoding cannot convert its text, and would refuse to send any that is not UTF-8.
            if (
                ReportedParameters.GetValueOrDefault("server_encoding") == PostgresConnections.Unconverted
                && ReportedParameters.GetValueOrDefault("client_encoding") == "UTF8"
            )
            {
                await using var command = CreateCommand(PostgresQueries.DisableEncodingConversion, []);
                await command.ExecuteNonQueryAsync(cancellationToken);
            }

            return true;
        }
        catch (PostgresException e) when (_source.GetFallback(e) is { } fallback)
        {
            await CloseAsync();
            _source = fallback;
            _dataSource = fallback.Create();
            return await ConnectAsync(cancellationToken);
        }
    }

    private Task<List<object?[]>> RunStatementAsync(
        string sql,
        string[] parameters,
        Func<NpgsqlCommand, CancellationToken, Task<List<object?[]>>> execute
    ) =>
        RunWithDeadlineAsync(async token =>
        {
            if (_source.IsWalSender)
            {
                return await WalSenderQuery.RunAsync(_connection, sql, parameters, token);
            }

            await using var command = CreateCommand(sql, parameters);
            if (_source.GetTransactionSettings?.Invoke(_connection) is not { } settings)
            {
                return await execute(command, token);
            }

            var transaction = await _connection.BeginTransactionAsync(IsolationLevel.ReadCommitted, token);
            try
            {
                await using var setUp = CreateCommand(settings.ToTransactionStatement(), []);
                await setUp.ExecuteNonQueryAsync(token);
                var rows = await execute(command, token);
                await transaction.CommitAsync(token);
                return rows;
            }
            catch (PostgresException) when (_connection.State == ConnectionState.Open)
            {
                await transaction.RollbackAsync(token);
                throw;
            }
        });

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
            return await RunOrAbandonAsync(work, _deadline.Token);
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

    /// <summary>Runs a call, and ends soon after its cancellation even if the server does not respond.</summary>
    /// <remarks>
    /// Npgsql alone does not guarantee that. It postpones a cancellation until the server has answered <c>BEGIN</c>,
    /// so a query on a lost leader could delay the failover indefinitely. It also blocks the canceling thread while it
    /// sends the cancel request, so it gets a separate token that is canceled in the background.
    /// </remarks>
    private async Task<T> RunOrAbandonAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken deadline)
    {
        deadline.ThrowIfCancellationRequested();
        if (_abandonedCall is not null)
        {
            throw new NpgsqlException("PostgreSQL did not respond to an earlier statement of this session");
        }

        // The token source is not disposed, because an abandoned call still uses it. It has no timer to release.
        var cancellation = new CancellationTokenSource();
        var call = work(cancellation.Token);
        await ((Task)call).WaitAsync(deadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call.IsCompleted)
        {
            return await call;
        }

        var canceledCall = Task.WhenAll(call, cancellation.CancelAsync());
        await TaskWait.WaitForAnyAsync(_clock, CancellationTimeout, CancellationToken.None, canceledCall);
        if (canceledCall.IsCompleted)
        {
            return await call;
        }

        _abandonedCall = canceledCall;
        throw new OperationCanceledException(deadline);
    }
}

using System.Security.Authentication;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;
using Npgsql;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>The connection of a <see cref="PgBouncerConsole"/>, which describes its errors and its timeout.</summary>
internal sealed class ConsoleConnection(SqlAddress address, UserCredentials user, TimeProvider clock) : IAsyncDisposable
{
    public const string AdminDatabase = "pgbouncer";

    private const int AbandonedLoginSeconds = 10;
    private const int MaxReasonLength = 300;
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Polls share a connection, because PgBouncer logs each login. It is not kept forever, because a PgBouncer that is
    /// shutting down may wait for all of its clients.
    /// </summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromSeconds(30);

    private SqlSession? _session;

    /// <summary>The read that <see cref="WaitForInputAsync"/> has started; null if there is none.</summary>
    private Task? _input;

    private Instant _reconnectAt;

    /// <summary>Whether the next command needs no login.</summary>
    public bool IsConnected => _session is not null;

    /// <summary>Whether the last <see cref="ReconnectAsync"/> has succeeded, and is recent.</summary>
    public bool IsRecent => Instant.Now(clock) < _reconnectAt;

    /// <summary>The messages of the errors that the last commands were allowed to have, and have had.</summary>
    public IReadOnlyList<string> HarmlessErrors { get; private set; } = [];

    /// <summary>Replaces the connection. If the login times out, the old one stays open.</summary>
    /// <remarks>A suspended pooler responds only on the console connections that it already has.</remarks>
    public async Task ReconnectAsync(CancellationToken cancellationToken)
    {
        var old = _session;
        var oldInput = _input;
        _session = null;
        _input = null;
        _reconnectAt = Instant.Zero;
        try
        {
            await ExecuteAsync([], [], cancellationToken);
            _reconnectAt = Instant.Now(clock) + ConnectionLifetime;
        }
        catch (PgBouncerException e) when (e.InnerException is OperationCanceledException)
        {
            _session = old;
            _input = oldInput;
            old = null;
            throw;
        }
        finally
        {
            await (old?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
    }

    /// <summary>Completes when the connection is closed or has input. Never throws.</summary>
    /// <remarks>
    /// The caller may stop waiting, and send another command. Without TLS, a spurious wakeup is possible: .NET may
    /// handle the socket's readiness event after the previous response has already been read. Only the next command
    /// shows whether the pooler has exited.
    /// </remarks>
    public Task WaitForInputAsync() => _input ??= PeekAsync(_session?.TakeStream() ?? Stream.Null);

    /// <summary>Sends commands that return no rows.</summary>
    /// <param name="harmlessErrors">Parts of the error messages that do not count as a failure.</param>
    /// <remarks>
    /// PgBouncer delays its response to <c>PAUSE</c> for as long as a transaction is open, but still executes later
    /// commands. The rows of the appended command prove that the commands before it have been executed.
    /// </remarks>
    public Task<SimpleQueryResult> ExecuteAsync(
        string[] commands,
        string[] harmlessErrors,
        CancellationToken cancellationToken
    ) => ExchangeAsync([.. commands, "SHOW VERSION"], harmlessErrors, cancellationToken);

    /// <summary>Sends the commands, of which only the last returns rows, and returns those rows.</summary>
    public async Task<SimpleQueryResult> ExchangeAsync(
        string[] commands,
        string[] harmlessErrors,
        CancellationToken cancellationToken
    )
    {
        using var timeout = new TimeoutScope(ResponseTimeout, clock, cancellationToken);
        try
        {
            _session ??= await OpenAsync(timeout.Token);
            var stream = _session.TakeStream();
            await SimpleQueryProtocol.SendAsync(stream, commands, timeout.Token);

            // A TLS stream allows only one read at a time.
            await (_input ?? Task.CompletedTask).WaitAsync(timeout.Token);
            _input = null;
            return await ReadRowsAsync(stream, harmlessErrors, timeout.Token);
        }
        catch (Exception e)
        {
            // Npgsql throws exceptions of many types if another kind of server listens at the address.
            var step = _session is null ? "the login" : commands[0];
            await DisposeAsync();
            cancellationToken.ThrowIfCancellationRequested();
            throw Describe(e, step);
        }
    }

    /// <summary>Closes the connection. A later command opens a new one.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_session is { } session)
        {
            _session = null;
            _input = null;
            await session.DisposeAsync();
        }
    }

    private static async Task PeekAsync(Stream stream)
    {
        // A read of zero bytes waits for input without consuming it.
        Task read = stream.ReadAsync(Memory<byte>.Empty).AsTask();
        await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Npgsql ignores cancellation while it waits for a hung server during the login. Such a login is abandoned, and
    /// ends with its own, longer timeout.
    /// </summary>
    private async Task<SqlSession> OpenAsync(CancellationToken cancellationToken)
    {
        var source = PostgresConnections.GetPlainSource(
            address.Host,
            address.Port,
            user,
            AdminDatabase,
            AbandonedLoginSeconds
        );
        var login = SqlSession.OpenAsync(source, clock, TimeSpan.FromSeconds(AbandonedLoginSeconds), cancellationToken);
        try
        {
            return await login.WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException)
        {
            _ = CloseWhenOpenAsync(login).Observe("closing a connection to PgBouncer");
            throw;
        }
    }

    private static async Task CloseWhenOpenAsync(Task<SqlSession> login)
    {
        await ((Task)login).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (login.IsCompletedSuccessfully)
        {
            await (await login).DisposeAsync();
        }
    }

    private async Task<SimpleQueryResult> ReadRowsAsync(
        Stream stream,
        string[] harmlessErrors,
        CancellationToken cancellationToken
    )
    {
        HarmlessErrors = [];
        while (true)
        {
            try
            {
                if (await SimpleQueryProtocol.ReadAsync(stream, cancellationToken) is { Columns.Count: > 0 } result)
                {
                    return result;
                }
            }
            catch (PostgresException e)
                when (harmlessErrors.Any(text => e.MessageText.Contains(text, StringComparison.Ordinal)))
            {
                HarmlessErrors = [.. HarmlessErrors, e.MessageText];
            }
        }
    }

    private PgBouncerException Describe(Exception error, string step)
    {
        var cause = error.GetBaseException();
        var reason = error switch
        {
            PostgresException rejection => rejection.MessageText,
            TimeoutException or OperationCanceledException => "timed out",
            _ when address.Host.StartsWith('/') && !Path.Exists(address.ToString()) =>
                "the socket does not exist, or this user cannot access it",
            _ => cause.Message,
        };
        reason = PrintableText.Excerpt(reason.TrimEnd('.'), MaxReasonLength);

        // An NpgsqlException without a cause reports a missing password or missing TLS support.
        return error is PostgresException || cause is NpgsqlException or AuthenticationException
            ? new PgBouncerException(
                $"PgBouncer at {address} did not accept {step} for the user {user}: {reason}. Check {PgBouncerOptions.Section}.authentication, and admin_users and auth_file in pgbouncer.ini",
                error
            )
            {
                Reason = reason,
            }
            : new PgBouncerException($"PgBouncer at {address} does not respond: {reason}", error)
            {
                IsUnreachable = true,
                Reason = reason,
            };
    }
}

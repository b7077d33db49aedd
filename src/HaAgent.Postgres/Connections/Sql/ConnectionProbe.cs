using System.Net.Sockets;
using HaAgent.Model.Values;
using HaAgent.Platform.Processes;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Server.Control;
using Npgsql;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>The outcome of one check of the local server.</summary>
/// <param name="HasResponded">
/// False only if the server has given no response. An error from the server, such as "too many clients", is a response.
/// </param>
/// <param name="IsStartingOrStopping">Whether the server rejects new connections with SQLSTATE 57P03.</param>
/// <param name="AwaitedWal">The flush LSN of a primary on which backends wait for a WAL lock; otherwise null.</param>
internal sealed record ConnectionOutcome(
    bool HasResponded,
    bool IsStartingOrStopping = false,
    string? AwaitedWal = null
);

/// <summary>Checks that the local server responds, and keeps the session for the next check.</summary>
/// <remarks>
/// An attempt has a long timeout, and only one runs at a time. A backend that waits for a lock does not notice that
/// its client has left, so abandoned attempts would use up the server's connections. Calls must not overlap.
/// </remarks>
internal sealed class ConnectionProbe(PostgresConnections connections, TimeProvider clock) : IDisposable
{
    public const string ApplicationName = "HaAgent write probe";

    private CancellationTokenSource _cancellation = new();
    private Task<(ConnectionOutcome Outcome, SqlSession? Session)>? _attempt;
    private SqlSession? _session;

    /// <summary>Whether the next check uses an open session instead of a login.</summary>
    public bool IsLoggedIn => _session is not null;

    /// <summary>Starts an attempt if necessary, and waits for an outcome until the deadline.</summary>
    public async Task<ConnectionOutcome> CheckAsync(PostmasterPidFile? pidFile, Instant deadline)
    {
        var attempt = _attempt ??= QueryAsync(_session, pidFile, _cancellation.Token);
        _session = null;
        await TaskWait.WaitForAnyAsync(clock, deadline - Instant.Now(clock), CancellationToken.None, attempt);
        if (!attempt.IsCompleted)
        {
            return new ConnectionOutcome(HasResponded: false);
        }

        _attempt = null;
        (var outcome, _session) = await attempt;
        return outcome;
    }

    /// <summary>Abandons the session and the pending attempt, so that the next check logs in.</summary>
    public void Reset()
    {
        Dispose();
        _cancellation = new CancellationTokenSource();
        _attempt = null;
        _session = null;
    }

    public void Dispose()
    {
        _cancellation.Cancel();
        _cancellation.Dispose();
        _ = CloseAsync().Observe("closing a connection");
    }

    private async Task CloseAsync()
    {
        if ((_attempt is null ? _session : (await _attempt).Session) is { } session)
        {
            await session.DisposeAsync();
        }
    }

    /// <returns>The outcome, and the session if it is still open.</returns>
    private async Task<(ConnectionOutcome, SqlSession?)> QueryAsync(
        SqlSession? session,
        PostmasterPidFile? pidFile,
        CancellationToken cancellationToken
    )
    {
        ConnectionOutcome outcome;
        try
        {
            var source = new SessionSource(() =>
                connections.CreateProbeSource(pidFile, ApplicationName, statementTimeoutMs: 0)
            );
            session ??= await SqlSession.OpenAsync(source, clock, Timeout.InfiniteTimeSpan, cancellationToken);
            var row = (await session.QueryAsync(PostgresQueries.WriteObstacles))[0];
            outcome = new ConnectionOutcome(HasResponded: true, row[1] is true, row[0] as string);
            if (!outcome.IsStartingOrStopping)
            {
                return (outcome, session);
            }
        }
        catch (PostgresException e)
        {
            outcome = new ConnectionOutcome(HasResponded: true, e.SqlState == PostgresErrorCodes.CannotConnectNow);
        }
        catch (Exception e) when (e is NpgsqlException or IOException or TimeoutException or OperationCanceledException)
        {
            // Any other failure, such as a refused connection or a TLS error, is not evidence of a hang.
            outcome = new ConnectionOutcome(HasResponded: !IsMissingResponse(e));
        }

        if (session is not null)
        {
            await session.DisposeAsync();
        }

        return (outcome, null);
    }

    // If the postmaster accepts no connections, its listen queue fills up. A connection to a Unix socket then fails
    // with EAGAIN, and a TCP connection times out.
    private static bool IsMissingResponse(Exception? error) =>
        error switch
        {
            null => false,
            TimeoutException or OperationCanceledException => true,
            SocketException socket => socket.SocketErrorCode
                is SocketError.WouldBlock
                    or SocketError.TryAgain
                    or SocketError.TimedOut,
            _ => IsMissingResponse(error.InnerException),
        };
}

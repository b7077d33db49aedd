using System.Net.Sockets;
using HaAgent.Core.Model;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Settings;
using Npgsql;

namespace HaAgent.Postgres.Sql;

/// <summary>The outcome of one new connection to the local server.</summary>
/// <param name="HasResponded">
/// False only if the server has given no response. An error from the server, such as "too many clients", is a response.
/// </param>
/// <param name="IsStartingOrStopping">Whether the server rejected the connection with SQLSTATE 57P03.</param>
/// <param name="AwaitedWal">The flush LSN of a primary on which backends wait for a WAL lock; otherwise null.</param>
internal sealed record ConnectionOutcome(
    bool HasResponded,
    bool IsStartingOrStopping = false,
    string? AwaitedWal = null
);

/// <summary>Checks that the local server responds to a new connection. Calls must not overlap.</summary>
/// <remarks>
/// An attempt has a long timeout, and only one runs at a time. A backend that waits for a lock does not notice that
/// its client has left, so abandoned attempts would use up the server's connections.
/// </remarks>
internal sealed class ConnectionProbe(PostgresConnections connections, TimeProvider clock) : IDisposable
{
    private const string ApplicationName = "HaAgent write probe";

    private CancellationTokenSource _cancellation = new();
    private Task<ConnectionOutcome>? _attempt;
    private NpgsqlDataSource? _dataSource;
    private (PostmasterPidFile?, PostgresEffectiveConfiguration?) _dataSourceInputs;

    /// <summary>Starts an attempt if necessary, and waits for an outcome until the deadline.</summary>
    public async Task<ConnectionOutcome> CheckAsync(PostmasterPidFile? pidFile, Instant deadline)
    {
        var attempt = _attempt ??= ConnectAsync(pidFile, _cancellation.Token);
        await TaskWait.WaitForAnyAsync(clock, deadline - Instant.Now(clock), CancellationToken.None, attempt);
        if (!attempt.IsCompleted)
        {
            return new ConnectionOutcome(HasResponded: false);
        }

        _attempt = null;
        return await attempt;
    }

    /// <summary>Abandons the pending attempt.</summary>
    public void Reset()
    {
        if (_attempt is not null)
        {
            CancelAttempt();
            (_cancellation, _attempt) = (new CancellationTokenSource(), null);
        }
    }

    public void Dispose()
    {
        CancelAttempt();
        _dataSource?.Dispose();
    }

    private void CancelAttempt()
    {
        _cancellation.Cancel();
        _cancellation.Dispose();
    }

    private async Task<ConnectionOutcome> ConnectAsync(PostmasterPidFile? pidFile, CancellationToken cancellationToken)
    {
        try
        {
            var source = new SessionSource(() => GetDataSource(pidFile)) { IsShared = true };
            await using var session = await SqlSession.OpenAsync(
                source,
                clock,
                Timeout.InfiniteTimeSpan,
                cancellationToken
            );
            var rows = await session.QueryAsync(PostgresQueries.AwaitedWal);
            return new ConnectionOutcome(HasResponded: true, AwaitedWal: rows[0][0] as string);
        }
        catch (PostgresException e)
        {
            return new ConnectionOutcome(HasResponded: true, e.SqlState == PostgresErrorCodes.CannotConnectNow);
        }
        catch (Exception e) when (e is NpgsqlException or IOException or TimeoutException or OperationCanceledException)
        {
            // Any other failure, such as a refused connection or a TLS error, is not evidence of a hang.
            return new ConnectionOutcome(HasResponded: !IsMissingResponse(e));
        }
    }

    /// <summary>Reuses the data source, because a new one rebuilds Npgsql's type mappings in each round.</summary>
    private NpgsqlDataSource GetDataSource(PostmasterPidFile? pidFile)
    {
        var inputs = (pidFile, connections.Configuration);
        if (_dataSource is null || inputs != _dataSourceInputs)
        {
            var previous = _dataSource;
            _dataSource = connections.CreateProbeSource(pidFile, ApplicationName, statementTimeoutMs: 0);
            _dataSourceInputs = inputs;
            previous?.Dispose();
        }

        return _dataSource;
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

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
/// The first attempt has no timeout, so that even a very slow login counts as a response. While it is pending, further
/// attempts run one at a time, so that a single stuck backend does not count as a hung server.
/// </remarks>
internal sealed class ConnectionProbe(PostgresConnections connections, TimeProvider clock) : IDisposable
{
    private const string ApplicationName = "HaAgent write probe";
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(10);

    private CancellationTokenSource _cancellation = new();
    private Task<ConnectionOutcome>? _first;
    private Task<ConnectionOutcome>? _retry;
    private NpgsqlDataSource? _dataSource;
    private (PostmasterPidFile?, PostgresEffectiveConfiguration?) _dataSourceInputs;

    /// <summary>Starts an attempt if necessary, and waits for an outcome until the deadline.</summary>
    public async Task<ConnectionOutcome> CheckAsync(PostmasterPidFile? pidFile, Instant deadline)
    {
        if (_first is { IsCompleted: false })
        {
            _retry ??= ConnectAsync(pidFile, RetryTimeout, _cancellation.Token);
        }

        _first ??= ConnectAsync(pidFile, Timeout.InfiniteTimeSpan, _cancellation.Token);
        await TaskWait.WaitForAnyAsync(
            clock,
            deadline - Instant.Now(clock),
            CancellationToken.None,
            _first,
            _retry ?? _first
        );
        var outcomes = new[] { await TakeIfCompletedAsync(_first), await TakeIfCompletedAsync(_retry) };
        if (outcomes.FirstOrDefault(outcome => outcome is { HasResponded: true }) is not { } response)
        {
            return new ConnectionOutcome(HasResponded: false);
        }

        Reset();
        return response;
    }

    /// <summary>Abandons the pending attempts.</summary>
    public void Reset()
    {
        if (_first is not null || _retry is not null)
        {
            CancelAttempts();
            (_cancellation, _first, _retry) = (new CancellationTokenSource(), null, null);
        }
    }

    public void Dispose()
    {
        CancelAttempts();
        _dataSource?.Dispose();
    }

    private void CancelAttempts()
    {
        _cancellation.Cancel();
        _cancellation.Dispose();
    }

    private async Task<ConnectionOutcome?> TakeIfCompletedAsync(Task<ConnectionOutcome>? attempt)
    {
        if (attempt is not { IsCompleted: true })
        {
            return null;
        }

        _first = _first == attempt ? null : _first;
        _retry = _retry == attempt ? null : _retry;
        return await attempt;
    }

    private async Task<ConnectionOutcome> ConnectAsync(
        PostmasterPidFile? pidFile,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var source = new SessionSource(() => GetDataSource(pidFile)) { IsShared = true };
            await using var session = await SqlSession.OpenAsync(source, clock, timeout, cancellationToken);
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
            _dataSource = connections.CreateLocalSourceWithoutTimeouts(pidFile, ApplicationName);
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

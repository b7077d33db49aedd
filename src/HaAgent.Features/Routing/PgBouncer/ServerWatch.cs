using System.Net.Sockets;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>Notices at once when a PostgreSQL server stops, by keeping a connection that never logs in.</summary>
/// <remarks>
/// It does not log in, because an agent with <c>--follow-leader</c> has no credentials. Polling would be either too
/// late or too expensive.
/// </remarks>
internal sealed class ServerWatch : IAsyncDisposable
{
    private const double RetryDelayGrowth = 1.1;

    // With these keepalives, the kernel reports a lost host within four seconds.
    private const int KeepAliveSeconds = 1;
    private const int KeepAliveProbes = 3;

    /// <summary>Shorter than the default <c>authentication_timeout</c>, at which the server disconnects.</summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromSeconds(50);

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(1);

    private readonly PoolerContext _context;
    private readonly Action _onChange;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _watching;
    private volatile bool _isDown;

    /// <param name="onChange">Called on the thread pool after <see cref="IsDown"/> has changed.</param>
    public ServerWatch(SqlAddress server, PoolerContext context, Action onChange)
    {
        Server = server;
        _context = context;
        _onChange = onChange;
        _watching = Task.Run(WatchAsync).Observe("watching the server of PgBouncer", context.Logger);
    }

    public SqlAddress Server { get; }

    /// <summary>
    /// Whether a connection has broken, and the server has accepted none since. False for a server that is only slow,
    /// or that this process has never reached.
    /// </summary>
    public bool IsDown => _isDown;

    /// <summary>Whether an error, such as a lack of file descriptors, has ended the watch.</summary>
    public bool HasFailed => _watching.IsCompleted;

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _watching;
        _stopping.Dispose();
    }

    private async Task WatchAsync()
    {
        var wasReached = false;
        var delay = MinRetryDelay;
        bool? isAccepting = null;
        while (true)
        {
            // An idle connection to a server that is starting or stopping would delay the exit of its postmaster.
            // Just after the connection has broken, a TLS handshake would delay the pause.
            var hasConnectionBroken = isAccepting == true;
            isAccepting = await PingAsync(usesTls: !hasConnectionBroken);
            wasReached |= isAccepting == true;

            // A ping without a response changes nothing, because the server may only be slow.
            var seemsDown = isAccepting is null ? _isDown : isAccepting == false;
            Report(wasReached && seemsDown);
            var retryAt = _context.Now + delay;
            if (isAccepting == true)
            {
                delay = MinRetryDelay;
                retryAt = _context.Now + MaxRetryDelay;

                // If the server has closed the connection, the next ping shows why. Any other error means that its host
                // is lost.
                var end = await StayConnectedAsync();
                Report(end is not (SocketError.Success or SocketError.ConnectionReset));
            }

            await Task.Delay(retryAt.DelayFrom(_context.Now), _context.Clock, _stopping.Token);
            delay = delay < MaxRetryDelay ? delay * RetryDelayGrowth : delay;
        }
    }

    private void Report(bool isDown)
    {
        if (Interlocked.Exchange(ref _isDown, isDown) != isDown)
        {
            _onChange();
        }
    }

    /// <summary>Returns whether the server accepts connections; null if there is no response.</summary>
    private async Task<bool?> PingAsync(bool usesTls)
    {
        using var socket = CreateSocket();
        using var timeout = new TimeoutScope(ResponseTimeout, _context.Clock, _stopping.Token);
        bool? isAccepting;
        try
        {
            await socket.ConnectAsync(Server.Host, Server.Port, timeout.Token);
            isAccepting = usesTls
                ? await ServerPing.SendWithTlsAsync(socket, timeout.Token)
                : await ServerPing.SendAsync(socket, timeout.Token);
        }
        catch (SocketException e)
        {
            // Any other error, such as an unreachable host, counts as no response.
            return e.SocketErrorCode is SocketError.ConnectionRefused or SocketError.ConnectionReset ? false : null;
        }
        catch (OperationCanceledException) when (!_stopping.IsCancellationRequested)
        {
            return null;
        }

        // A ping whose TLS handshake has failed has no result, and is repeated without TLS.
        return isAccepting ?? await PingAsync(usesTls: false);
    }

    /// <returns>The error that has ended an established connection, if any.</returns>
    private async Task<SocketError> StayConnectedAsync()
    {
        Socket? current = null;
        try
        {
            while (true)
            {
                // Open the next connection before closing the old one, so that the server is watched without a gap.
                if (await TryConnectAsync() is { } next)
                {
                    current?.Dispose();
                    current = next;
                }

                var end = current is null
                    ? SocketError.Success
                    : await TryAsync(ConnectionLifetime, token => current.ReceiveAsync(new byte[1], token).AsTask());
                if (end is { } error)
                {
                    return error;
                }
            }
        }
        finally
        {
            current?.Dispose();
        }
    }

    private async Task<Socket?> TryConnectAsync()
    {
        var socket = CreateSocket();
        if (
            await TryAsync(ResponseTimeout, token => socket.ConnectAsync(Server.Host, Server.Port, token).AsTask())
            != SocketError.Success
        )
        {
            socket.Dispose();
            return null;
        }

        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, KeepAliveProbes);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        return socket;
    }

    private static Socket CreateSocket() => new(SocketType.Stream, ProtocolType.Tcp);

    /// <returns>Null if the timeout has passed.</returns>
    private async Task<SocketError?> TryAsync(TimeSpan timeout, Func<CancellationToken, Task> operation)
    {
        using var scope = new TimeoutScope(timeout, _context.Clock, _stopping.Token);
        try
        {
            await operation(scope.Token);
            return SocketError.Success;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
        catch (OperationCanceledException) when (!_stopping.IsCancellationRequested)
        {
            return null;
        }
    }
}

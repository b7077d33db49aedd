using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace HaAgent.Rest.Http;

/// <summary>
/// The Kestrel transport of the REST API. Accepts connections, and owns the scheduler and the connection table that
/// they share.
/// </summary>
internal sealed class SocketTransport(int backlog, ListenerContext context) : IConnectionListenerFactory, IDisposable
{
    /// <summary>
    /// The minimum length of the listen backlog. With a short backlog, the kernel drops the SYN of a health check when
    /// many clients connect.
    /// </summary>
    private const int MinBacklog = 4096;

    /// <summary>
    /// The socket buffer size in each direction, in bytes. The kernel doubles this value. Without an explicit size,
    /// auto-tuning grows the buffers to megabytes.
    /// </summary>
    private const int SocketBufferSize = 32 << 10;

    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);

    private readonly RestScheduler _scheduler = new();

    // Clients may use half of the file descriptors. The other half is for the DCS, PostgreSQL, files and child
    // processes.
    private readonly ConnectionTable _table = new(context.OpenFileLimit / 2, context);
    private readonly ListenerContext _context = context;

    public int ConnectionCount => _table.Count;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        Socket? socket = null;
        try
        {
            socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            SetInheritedOptions(socket);
            socket.Listen(Math.Max(backlog, MinBacklog));
            return ValueTask.FromResult(CreateListener(socket));
        }
        catch (SocketException e)
        {
            socket?.Dispose();
            if (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
                // Kestrel reports the error only if it has this exception type. After any other exception, Kestrel
                // would fall back from IPv6 and IPv4 to IPv4 only.
                throw new AddressInUseException(e.Message, e);
            }

            throw;
        }
    }

    /// <param name="socket">A bound socket. The listener disposes it.</param>
    public IConnectionListener CreateListener(Socket socket) => new Listener(socket, this);

    public void Dispose()
    {
        _scheduler.Dispose();
        _table.Dispose();
    }

    /// <summary>Sets the options that accepted sockets inherit.</summary>
    private static void SetInheritedOptions(Socket socket)
    {
        const int tcpUserTimeout = 18; // linux/tcp.h
        socket.NoDelay = true;
        socket.ReceiveBufferSize = SocketBufferSize;
        socket.SendBufferSize = SocketBufferSize;

        // Detect an unreachable client within seconds: 3 s idle, then 3 probes 2 s apart, or 10 s for unacknowledged
        // data.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 3);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 2);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
        socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, tcpUserTimeout, BitConverter.GetBytes(10_000));
    }

    private ClientConnection? TryAdmit(Socket accepted)
    {
        if (_table.ShouldRefuse(ClientConnection.GetClientAddress(accepted)))
        {
            accepted.Dispose();
            return null;
        }

        return new ClientConnection(accepted, _table, _scheduler, _context);
    }

    /// <summary>
    /// Accepts connections on the thread pool, one at a time, so that connections in the backlog do not wait for the
    /// REST thread.
    /// </summary>
    private sealed class Listener(Socket socket, SocketTransport transport) : IConnectionListener
    {
        private volatile bool _isUnbound;

        public EndPoint EndPoint { get; } = socket.LocalEndPoint!; // The socket is bound.

        /// <returns>Null after <see cref="UnbindAsync"/>.</returns>
        /// <remarks>Never throws, because Kestrel would stop accepting connections permanently.</remarks>
        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            var backoff = AcceptRetryDelay;
            while (!_isUnbound)
            {
                if (transport._table.ShouldPauseAccepting())
                {
                    await Task.Delay(AcceptRetryDelay, CancellationToken.None);
                    continue;
                }

                try
                {
                    var accepted = await socket.AcceptAsync(CancellationToken.None);
                    if (transport.TryAdmit(accepted) is { } connection)
                    {
                        return connection;
                    }
                }
                catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionAborted)
                {
                    // The client disconnected while it was in the backlog.
                }
                catch (Exception e) when (!_isUnbound)
                {
                    HttpLog.AcceptFailed(transport._context.Logger, EndPoint, e.Message);
                    await Task.Delay(backoff, CancellationToken.None);
                    backoff = backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff;
                }
                catch (Exception e) when (e is SocketException or ObjectDisposedException)
                {
                    // The socket was closed by UnbindAsync.
                }
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

        public ValueTask DisposeAsync()
        {
            _isUnbound = true;
            socket.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}

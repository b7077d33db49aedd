using System.Net;
using System.Net.Sockets;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Network;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Control;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Checks, without logging in, that the postmaster accepts a connection and starts a backend.</summary>
/// <remarks>
/// The client sends no data and closes its side of the connection. The backend then exits without logging an error, so
/// the check depends on neither <c>pg_hba.conf</c> nor the TLS settings.
/// </remarks>
internal sealed class PostmasterPing(TimeProvider clock) : IDisposable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    // Blocking calls cost less CPU time than asynchronous ones, and the socket file may be on a hung disk.
    private readonly DiskThread _thread = new(clock);

    /// <summary>Opens a connection, and waits until the backend has closed it.</summary>
    /// <returns>False after a timeout or an error.</returns>
    public Task<bool> SendAsync(PostmasterPidFile pidFile, TimeSpan timeout) =>
        _thread.TryRunAsync(() => Send(pidFile, timeout), timeout);

    /// <summary>Connects to the address in the PID file, and disconnects. Blocks for up to two seconds.</summary>
    public static SocketError Connect(PostmasterPidFile pidFile) =>
        Connect(pidFile.SocketDirectory, pidFile.ListenAddress, pidFile.Port);

    /// <summary>Connects through the socket file if it exists, and otherwise through TCP.</summary>
    public static SocketError Connect(string socketDirectory, string listenAddress, int port)
    {
        try
        {
            return Connect(GetEndpoint(socketDirectory, listenAddress, port));
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
    }

    public void Dispose() => _thread.Dispose();

    private static SocketError Connect(EndPoint endpoint)
    {
        using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        socket.Blocking = false;
        try
        {
            socket.Connect(endpoint);
            return SocketError.Success;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.WouldBlock)
        {
            var hasEnded = socket.Poll(ConnectTimeout, SelectMode.SelectWrite);
            var error = (SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
            return hasEnded || error != SocketError.Success ? error : SocketError.TimedOut;
        }
    }

    private static bool Send(PostmasterPidFile pidFile, TimeSpan timeout)
    {
        try
        {
            var endpoint = GetEndpoint(pidFile.SocketDirectory, pidFile.ListenAddress, pidFile.Port);
            using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
            socket.SendTimeout = socket.ReceiveTimeout = Math.Max(1, (int)timeout.TotalMilliseconds);
            socket.Connect(endpoint);
            socket.Shutdown(SocketShutdown.Send);

            // A postmaster that cannot fork sends an error message.
            return socket.Receive(stackalloc byte[1]) == 0;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static EndPoint GetEndpoint(string directory, string listenAddress, int port)
    {
        var path = SocketDirectories.GetSocketPath(directory, port);
        if (directory.StartsWith('/') && !SocketDirectories.IsTooLong(directory, port) && File.Exists(path))
        {
            return new UnixDomainSocketEndPoint(path);
        }

        // Linux routes a connection to 0.0.0.0 or :: to the loopback address.
        var host = listenAddress is "" or "*" or "localhost" ? "127.0.0.1" : listenAddress;
        return new IPEndPoint(
            IPAddress.TryParse(host, out var address)
                ? address
                : Dns.GetHostAddresses(HostResolver.Shared.BypassFaultyDns(host))[0],
            port
        );
    }
}

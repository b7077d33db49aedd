using System.Net;
using System.Net.Sockets;
using HaAgent.Net;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.Runtime;

/// <summary>Checks, without logging in, that the postmaster accepts a connection and starts a backend.</summary>
/// <remarks>
/// The client sends no data and closes its side of the connection. The backend then exits without logging an error, so
/// the check depends on neither <c>pg_hba.conf</c> nor the TLS settings.
/// </remarks>
internal sealed class PostmasterPing(TimeProvider clock) : IDisposable
{
    // Blocking calls cost less CPU time than asynchronous ones, and the socket file may be on a hung disk.
    private readonly DiskThread _thread = new(clock);

    /// <summary>Opens a connection, and waits until the backend has closed it.</summary>
    /// <returns>False after a timeout or an error.</returns>
    public Task<bool> SendAsync(PostmasterPidFile pidFile, TimeSpan timeout) =>
        _thread.TryRunAsync(() => Send(pidFile, timeout), timeout);

    /// <summary>Returns whether the connection is refused. Any other error does not show a stopped server.</summary>
    public static async Task<bool> IsRefusedAsync(PostmasterPidFile pidFile, TimeSpan timeout, TimeProvider clock)
    {
        try
        {
            var endpoint = GetEndpoint(pidFile);
            using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
            using var cancellation = new CancellationTokenSource(timeout, clock);
            await socket.ConnectAsync(endpoint, cancellation.Token);
            return false;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return e is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
        }
    }

    public void Dispose() => _thread.Dispose();

    private static bool Send(PostmasterPidFile pidFile, TimeSpan timeout)
    {
        try
        {
            var endpoint = GetEndpoint(pidFile);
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

    private static EndPoint GetEndpoint(PostmasterPidFile pidFile)
    {
        var directory = pidFile.SocketDirectory;
        var path = SocketDirectories.GetSocketPath(directory, pidFile.Port);
        if (directory.StartsWith('/') && !SocketDirectories.IsTooLong(directory, pidFile.Port) && File.Exists(path))
        {
            return new UnixDomainSocketEndPoint(path);
        }

        // Linux routes a connection to 0.0.0.0 or :: to the loopback address.
        var host = pidFile.ListenAddress is "" or "*" or "localhost" ? "127.0.0.1" : pidFile.ListenAddress;
        return new IPEndPoint(
            IPAddress.TryParse(host, out var address)
                ? address
                : Dns.GetHostAddresses(HostResolver.Shared.BypassFaultyDns(host))[0],
            pidFile.Port
        );
    }
}

using System.Net;
using System.Net.Sockets;
using System.Text;

namespace HaAgent.Shared.Agents;

/// <summary>Opens connections to a loopback port from source addresses that the test chooses.</summary>
internal sealed class RawClients(int port) : IDisposable
{
    public const string HealthCheck = "OPTIONS /primary HTTP/1.0\r\n\r\n";

    private readonly List<Socket> _sockets = [];

    /// <summary>Opens a connection and sends the request, if there is one.</summary>
    /// <param name="host">Selects the source address in 127.1.0.0/16.</param>
    public async Task<Socket> ConnectAsync(int host, string request = "")
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        _sockets.Add(socket);
        socket.Bind(new IPEndPoint(new IPAddress([127, 1, (byte)(host >> 8), (byte)host]), 0));
        await socket.ConnectAsync(IPAddress.Loopback, port, TestContext.Current.CancellationToken);
        if (request.Length > 0)
        {
            await socket.SendAsync(Encoding.Latin1.GetBytes(request));
        }

        return socket;
    }

    /// <summary>Sends a request on a new connection, and returns the status code.</summary>
    public async Task<int> SendAsync(int host, string request = HealthCheck) =>
        (await TestApiServer.ReadToEndAsync(await ConnectAsync(host, request))).Code;

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());
}

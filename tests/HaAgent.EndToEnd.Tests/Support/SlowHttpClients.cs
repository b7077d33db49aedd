using System.Net;
using System.Net.Sockets;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// Clients that occupy the connections of an HTTP server. Idle clients send nothing, and slow clients send an endless
/// request one byte at a time.
/// </summary>
internal sealed class SlowHttpClients : IAsyncDisposable
{
    private static readonly TimeSpan ByteInterval = TimeSpan.FromMilliseconds(500);

    private readonly List<Socket> _sockets = [];
    private readonly CancellationTokenSource _stop = new();
    private Task _sending = Task.CompletedTask;

    private SlowHttpClients() { }

    public static async Task<SlowHttpClients> ConnectAsync(int port, int idle, int slow)
    {
        var clients = new SlowHttpClients();
        for (var i = 0; i < idle + slow; i++)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            clients._sockets.Add(socket);
            await socket.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port));
        }

        clients._sending = Task.Run(() => clients.SendSlowlyAsync(port, slow));
        return clients;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _sending;
        _sockets.ForEach(socket => socket.Dispose());
        _stop.Dispose();
    }

    private async Task SendSlowlyAsync(int port, int count)
    {
        var requestStart = "GET /patroni HTTP/1.1\r\nX-Padding: "u8.ToArray();
        for (var position = 0; !_stop.IsCancellationRequested; position++)
        {
            for (var i = _sockets.Count - count; i < _sockets.Count; i++)
            {
                await SendByteAsync(i, position < requestStart.Length ? requestStart[position] : (byte)'x', port);
            }

            try
            {
                await Task.Delay(ByteInterval, TimeProvider.System, _stop.Token);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <summary>Sends one byte, and reconnects if the server has closed the connection.</summary>
    private async Task SendByteAsync(int index, byte value, int port)
    {
        try
        {
            await _sockets[index].SendAsync(new[] { value });
        }
        catch (SocketException)
        {
            _sockets[index].Dispose();
            _sockets[index] = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
            {
                NoDelay = true,
            };
            try
            {
                await _sockets[index].ConnectAsync(new IPEndPoint(IPAddress.Loopback, port));
            }
            catch (SocketException)
            {
                // Sending the next byte will fail too, which retries the connection.
            }
        }
    }
}

using System.Net;
using System.Net.Sockets;

namespace HaAgent.Dcs.Tests.Support;

/// <summary>A name server that responds with the result of a callback.</summary>
internal sealed class ScriptedNameServer : IAsyncDisposable
{
    private readonly UdpClient _socket = new(new IPEndPoint(IPAddress.Loopback, 0));
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<byte[], byte[]?> _respond;
    private readonly Task _serving;

    /// <summary>Starts the server.</summary>
    /// <param name="answer">Returns the response to a query, or null to send none.</param>
    public ScriptedNameServer(Func<byte[], byte[]?> answer)
    {
        _respond = answer;
        _serving = ServeAsync();
    }

    public IPEndPoint Address => (IPEndPoint)_socket.Client.LocalEndPoint!;

    public int QueryCount { get; private set; }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _serving);
        _socket.Dispose();
        _stop.Dispose();
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            var query = await _socket.ReceiveAsync(_stop.Token);
            QueryCount++;
            if (_respond(query.Buffer) is { } response)
            {
                await _socket.SendAsync(response, query.RemoteEndPoint, _stop.Token);
            }
        }
    }
}

using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace HaAgent.Testing.Dcs;

/// <summary>A TCP proxy that can drop or delay the server's responses, or withhold the client's requests.</summary>
public sealed class ResponseDroppingProxy : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly int[] _targetPorts;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentBag<Task> _relays = [];
    private readonly ConcurrentDictionary<Socket, bool> _sockets = new();
    private readonly Task _accepting;
    private readonly ConcurrentDictionary<Socket, List<byte>> _withheld = new();
    private volatile bool _dropsResponses;
    private volatile bool _withholdsRequests;
    private int _connectionCount;

    /// <param name="targetPorts">Each new connection goes to the next one, as with a load balancer.</param>
    public ResponseDroppingProxy(params int[] targetPorts)
    {
        _targetPorts = targetPorts;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public string Endpoint => $"127.0.0.1:{((IPEndPoint)_listener.LocalEndpoint).Port}";

    /// <summary>The latency that the proxy adds to the server's responses.</summary>
    public TimeSpan ResponseDelay { get; set; }

    /// <summary>Starts dropping responses. Requests still reach the server.</summary>
    public void DropResponses() => _dropsResponses = true;

    /// <summary>Closes all connections. New connections work normally.</summary>
    public void CloseConnections()
    {
        _dropsResponses = false;
        foreach (var socket in _sockets.Keys)
        {
            socket.Dispose();
        }
    }

    /// <summary>Stops dropping responses. A connection that has already lost data stays half-open.</summary>
    public void StopDroppingResponses() => _dropsResponses = false;

    /// <summary>Sets whether requests are stored instead of being forwarded.</summary>
    public void WithholdRequests(bool withholds) => _withholdsRequests = withholds;

    /// <summary>Sends the withheld HTTP/1.1 PUT requests to the server, and waits for their responses.</summary>
    /// <returns>The number of requests.</returns>
    public async Task<int> DeliverWithheldWritesAsync()
    {
        var writes = _withheld.Values.Select(bytes => bytes.ToArray()).Where(IsPut).ToList();
        foreach (var request in writes)
        {
            using var server = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await server.ConnectAsync(IPAddress.Loopback, NextTargetPort(), _stop.Token);
            await server.SendAsync(request, _stop.Token);
            await server.ReceiveAsync(new byte[1], _stop.Token);
        }

        return writes.Count;

        static bool IsPut(byte[] request) => request.AsSpan().StartsWith("PUT "u8);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
        CloseConnections();
        await Task.WhenAll(_relays);
        _stop.Dispose();
    }

    private int NextTargetPort() => _targetPorts[Interlocked.Increment(ref _connectionCount) % _targetPorts.Length];

    private async Task AcceptAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                var client = await _listener.AcceptSocketAsync(_stop.Token);
                _relays.Add(RelayAsync(client));
            }
            catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    private async Task RelayAsync(Socket client)
    {
        using var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.NoDelay = true;
        _sockets[client] = true;
        _sockets[server] = true;
        try
        {
            await server.ConnectAsync(IPAddress.Loopback, NextTargetPort(), _stop.Token);
            await Task.WhenAll(
                CopyAsync(client, server, isResponse: false),
                CopyAsync(server, client, isResponse: true)
            );
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The client or the server has closed the connection.
        }
        finally
        {
            _sockets.TryRemove(client, out _);
            _sockets.TryRemove(server, out _);
            client.Dispose();
        }
    }

    private async Task CopyAsync(Socket from, Socket to, bool isResponse)
    {
        var buffer = new byte[16 * 1024];
        var isDead = false;
        var delayed = Task.CompletedTask;
        while (true)
        {
            var read = await from.ReceiveAsync(buffer, SocketFlags.None, _stop.Token);
            if (read == 0)
            {
                await delayed;
                to.Shutdown(SocketShutdown.Send);
                return;
            }

            if (!isResponse && _withholdsRequests)
            {
                _withheld.GetOrAdd(from, _ => []).AddRange(buffer.AsSpan(0, read));
                continue;
            }

            // A connection that has lost bytes stays dead, because the client could not parse the rest of the stream.
            isDead |= isResponse && _dropsResponses;
            if (!isDead && isResponse && ResponseDelay > TimeSpan.Zero)
            {
                delayed = SendLaterAsync(delayed, to, buffer[..read]);
            }
            else if (!isDead)
            {
                await delayed;
                await to.SendAsync(buffer.AsMemory(0, read), SocketFlags.None, _stop.Token);
            }
        }
    }

    private async Task SendLaterAsync(Task previous, Socket to, byte[] bytes)
    {
        await Task.WhenAll(previous, Task.Delay(ResponseDelay, _stop.Token));
        await to.SendAsync(bytes, SocketFlags.None, _stop.Token);
    }
}

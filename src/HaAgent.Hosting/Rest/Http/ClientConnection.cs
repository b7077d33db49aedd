using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Threading;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>An accepted socket, presented to Kestrel as a transport connection.</summary>
/// <remarks>
/// Unlike Kestrel's socket transport, this class neither reads ahead nor queues output. After each wait, it resumes in
/// its <see cref="Lane"/>. Socket errors are not thrown. They abort the connection, after which reads return 0 and
/// writes do nothing.
/// </remarks>
internal sealed class ClientConnection : ConnectionContext
{
    /// <summary>
    /// The estimated memory per connection, in bytes, for Kestrel's objects, the socket and one read buffer.
    /// </summary>
    public const int BaseCost = 16 << 10;

    /// <summary>
    /// The additional memory, in bytes, for a TLS session or handshake. Most of it is allocated by OpenSSL.
    /// </summary>
    public const int TlsCost = 48 << 10;

    /// <summary>
    /// The size of the write buffer, in bytes. Most responses fit into it, and so need only one system call.
    /// </summary>
    public const int WriteBufferSize = 16 << 10;

    /// <summary>
    /// The bytes of memory per received byte: one in the read buffer, and up to two in a UTF-16 string or a copy of the
    /// body.
    /// </summary>
    private const int CostPerReceivedByte = 3;

    /// <summary>
    /// A fixed allowance, in bytes, for the data received during a TLS handshake. This many bytes are not counted as
    /// request bytes, because <see cref="TlsCost"/> already covers them.
    /// </summary>
    private const int HandshakeBytes = 4 << 10;

    /// <summary>
    /// How many times a new connection may be scheduled ahead of other clients. The number is enough for a TLS
    /// handshake and a short request, such as a health check.
    /// </summary>
    private const int MaxUrgentTurns = 10;

    private static readonly TimeSpan LingerTimeout = TimeSpan.FromSeconds(2);

    private readonly Socket _socket;
    private readonly ConnectionTable _table;
    private readonly ConnectionTable.Entry _entry;
    private readonly HttpServerOptions _options;
    private readonly CancellationTokenSource _aborted = new();
    private int _fixedCost = BaseCost;
    private long _requestBytes;
    private long _previousRequestBytes;
    private int _urgentTurnsLeft;
    private long _lastActive;

    /// <summary>Registers the connection in the table, which evicts connections if a limit is now exceeded.</summary>
    public ClientConnection(Socket socket, ConnectionTable table, HttpServerOptions options)
    {
        _socket = socket;
        _table = table;
        _options = options;
        ConnectionClosed = _aborted.Token;
        RemoteEndPoint = socket.RemoteEndPoint;
        LocalEndPoint = socket.LocalEndPoint;
        Address = GetClientAddress(socket);
        ConnectionId = Address.ToString();
        Stream = new DelegateStream(ReadAsync, WriteAsync);
        MarkActive();
        _entry = table.Add(this);
        _urgentTurnsLeft = _entry.HasInitialPriority ? MaxUrgentTurns : 0;
        UpdateMemoryCharge();
    }

    public override string ConnectionId { get; set; }

    public override IFeatureCollection Features { get; } = new FeatureCollection();

    public override IDictionary<object, object?> Items { get; set; } = new ConnectionItems();

    /// <summary>
    /// The pipes that Kestrel reads and writes. <see cref="HttpSession"/> builds them on top of <see cref="Stream"/>
    /// before Kestrel starts reading.
    /// </summary>
    public override IDuplexPipe Transport { get; set; } = null!;

    /// <inheritdoc cref="GetClientAddress"/>
    public IPAddress Address { get; }

    /// <summary>The endpoints of the client and of this server, which an accepted socket always has.</summary>
    public (IPEndPoint Client, IPEndPoint Server) Ends => ((IPEndPoint)RemoteEndPoint!, (IPEndPoint)LocalEndPoint!);

    public Stream Stream { get; }

    public bool IsAborted => _aborted.IsCancellationRequested;

    /// <summary>When the connection was accepted, or its last request or reply began.</summary>
    public Instant LastActive => new(Volatile.Read(ref _lastActive));

    /// <summary>
    /// Returns the client address. An IPv4-mapped address of a dual-stack socket is converted to IPv4.
    /// </summary>
    public static IPAddress GetClientAddress(Socket accepted) =>
        TcpSocket.Unmap(((IPEndPoint)accepted.RemoteEndPoint!).Address); // An accepted socket always has this endpoint.

    /// <summary>Returns the lane to await before the next piece of work.</summary>
    /// <remarks>
    /// Two kinds of work are urgent: the cleanup of an aborted connection, which frees memory, and the first request
    /// from an address with few connections, which may be a health check.
    /// </remarks>
    public Lane NextTurn()
    {
        var isUrgent = IsAborted || _urgentTurnsLeft > 0;
        _urgentTurnsLeft = Math.Max(0, _urgentTurnsLeft - 1);
        return isUrgent ? _table.UrgentLane : _entry.Client.Lane;
    }

    public void MarkActive() => Volatile.Write(ref _lastActive, Instant.Now(_options.Clock).Ticks);

    /// <inheritdoc cref="ConnectionTable.TryBeginAction"/>
    public bool TryBeginAction(long bodyBytes = 0) => _table.TryBeginAction(_entry, bodyBytes);

    public void EndAction() => _table.EndAction(_entry);

    public void BeginTls()
    {
        _fixedCost += TlsCost;
        _requestBytes = -HandshakeBytes;
        UpdateMemoryCharge();
    }

    /// <summary>Marks the end of a request. Bytes received from now on count toward the next one.</summary>
    public void EndRequest()
    {
        // Kestrel keeps the strings of a request until the next request replaces them, so this request's bytes stay
        // counted.
        _previousRequestBytes = _requestBytes;
        _requestBytes = 0;
        _urgentTurnsLeft = 0;
        MarkActive();
        UpdateMemoryCharge();
    }

    public override void Abort(ConnectionAbortedException abortReason) => Abort();

    /// <summary>Closes the socket now. May be called from any thread, and more than once.</summary>
    public override void Abort()
    {
        // The caller may hold a lock that the callbacks of Kestrel need.
        _ = _aborted.CancelAsync().Observe("aborting a REST connection");
        _table.RecordClosed(_entry);
        _socket.Dispose();
    }

    /// <summary>
    /// If the client may still be sending, sends FIN and then discards the client's data for a short time.
    /// </summary>
    /// <remarks>
    /// Closing a socket with unread data resets the connection, and the client may then lose the last response.
    /// </remarks>
    public async Task LingerAsync(CancellationToken cancellationToken)
    {
        const int discardSize = 4096;
        try
        {
            if (IsAborted || (_socket.Available == 0 && _requestBytes < discardSize))
            {
                return;
            }

            _socket.Shutdown(SocketShutdown.Send);
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(LingerTimeout);
            var discarded = new byte[discardSize];
            while (await ReceiveAsync(discarded, timeout.Token) > 0)
            {
                // Discard the data until the client closes the connection.
            }
        }
        catch (Exception e) when (IsSocketFailure(e) || e is OperationCanceledException)
        {
            // The client has disconnected, or the linger timeout has expired.
        }
    }

    public override ValueTask DisposeAsync()
    {
        Abort();
        _table.RecordDisposed();
        return base.DisposeAsync();
    }

    private static bool IsSocketFailure(Exception e) => e is SocketException or ObjectDisposedException;

    private void UpdateMemoryCharge(long unsentBytes = 0)
    {
        var received = Math.Max(_requestBytes, _previousRequestBytes);
        _table.Charge(_entry, _fixedCost + (received * CostPerReceivedByte) + unsentBytes);
    }

    private async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        var count = await ReceiveAsync(buffer, cancellationToken);
        if (count > 0)
        {
            _requestBytes += count;
            UpdateMemoryCharge();
        }

        return count;
    }

    private async ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        // A zero-byte read only waits for data. It need not yield to the scheduler, because the following read, which
        // fetches the data, yields.
        var mustYield = !buffer.IsEmpty;
        try
        {
            return IsAborted ? 0 : await _socket.ReceiveAsync(buffer, cancellationToken);
        }
        catch (Exception e) when (IsSocketFailure(e))
        {
            Abort();
            return 0;
        }
        catch (OperationCanceledException)
        {
            mustYield = true;
            throw;
        }
        finally
        {
            if (mustYield)
            {
                await NextTurn();
            }
        }
    }

    private async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
    {
        try
        {
            while (!buffer.IsEmpty && !IsAborted)
            {
                var sending = _socket.SendAsync(buffer, cancellationToken);
                buffer = buffer[(sending.IsCompleted ? await sending : await WaitForSlowReaderAsync(sending))..];
            }
        }
        catch (Exception e) when (IsSocketFailure(e))
        {
            Abort();
        }
    }

    private async ValueTask<int> WaitForSlowReaderAsync(ValueTask<int> sending)
    {
        using var timeout = new CancellationTokenSource(_options.ClientTimeout);
        timeout.Token.Register(Abort);
        UpdateMemoryCharge(unsentBytes: Math.Max(Transport?.Output.UnflushedBytes ?? 0, WriteBufferSize));
        try
        {
            return await sending;
        }
        finally
        {
            await NextTurn();
            UpdateMemoryCharge();
        }
    }
}

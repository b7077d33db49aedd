using System.IO.Pipelines;
using HaAgent.Hosting.Rest.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>Serves one connection, with the TLS settings that were in force when it was accepted.</summary>
/// <remarks>Kestrel's own TLS cannot be turned on by a reload, and does not report why a handshake failed.</remarks>
internal sealed class HttpSession(ClientConnection client, HttpServerOptions options, CancellationToken stoppingToken)
{
    // Wait for data with an empty buffer first, so that an idle connection holds no buffer.
    private static readonly StreamPipeReaderOptions ReaderOptions = new(leaveOpen: true, useZeroByteReads: true);
    private static readonly StreamPipeWriterOptions WriterOptions = new(
        minimumBufferSize: ClientConnection.WriteBufferSize,
        leaveOpen: true
    );

    private readonly TlsServerContext? _tlsContext = options.Tls.Current;
    private TlsConnection? _tlsConnection;
    private ReadOnlyMemory<byte> _head;
    private volatile bool _isHandlingRequest;

    public ClientConnection Client => client;

    public TlsAcceptor Tls => options.Tls;

    /// <inheritdoc cref="TlsAcceptor.LacksCertificate"/>
    public bool LacksCertificate => Tls.LacksCertificate(_tlsContext, _tlsConnection);

    /// <summary>The fingerprint of the key that this server has presented to the client; null without TLS.</summary>
    public string? ServerKey => _tlsContext?.Key;

    /// <summary>Canceled when the server stops. Requests in progress may then be abandoned.</summary>
    public CancellationToken StoppingToken => stoppingToken;

    /// <summary>The target that <see cref="RequestHead.Repair"/> has replaced, if any.</summary>
    public string? OriginalTarget { get; private set; }

    private Stream Plaintext => _tlsConnection ?? client.Stream;

    /// <param name="http">Kestrel's HTTP protocol handler.</param>
    public async Task RunAsync(ConnectionDelegate http)
    {
        client.Features.Set(this);
        try
        {
            if (await OpenAsync())
            {
                await http(client);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The client disconnected or timed out, or the server is stopping. No response is needed.
        }
        finally
        {
            await CloseAsync();
        }
    }

    /// <summary>The first middleware of every request.</summary>
    public async Task HandleRequestAsync(HttpContext context, RequestDelegate next)
    {
        // Socket reads normally let other clients run, but a pipelined request is already buffered.
        await client.NextTurn();
        client.MarkActive();
        context.Request.IsHttps = _tlsConnection is not null;
        if (_tlsContext != Tls.Current)
        {
            context.Response.Headers.Connection = "close";
        }

        try
        {
            _isHandlingRequest = true;
            client.ConnectionClosed.ThrowIfCancellationRequested();
            await next(context);
        }
        catch (OperationCanceledException) when (client.IsAborted || stoppingToken.IsCancellationRequested)
        {
            // Without RequestClose, Kestrel would go on with the pipelined requests.
            context.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().RequestClose();
            context.Abort();
        }
        finally
        {
            _isHandlingRequest = false;
            client.EndRequest();
        }
    }

    /// <returns>False if the TLS handshake failed or the client disconnected during it.</returns>
    private async ValueTask<bool> OpenAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        timeout.CancelAfter(options.ClientTimeout);
        if (_tlsContext is not null)
        {
            // Wait for the first byte, so that an idle client does not allocate a TLS session.
            _ = await client.Stream.ReadAsync(Memory<byte>.Empty, timeout.Token);
            await client.NextTurn();
            client.BeginTls();
            _tlsConnection = await Tls.AcceptAsync(_tlsContext, client.Stream, client.Address, timeout.Token);
            if (_tlsConnection is null)
            {
                return false;
            }

            timeout.CancelAfter(options.ClientTimeout);
        }

        var stream = new DelegateStream(ReadAsync, Plaintext.WriteAsync);
        var head = await RequestHead.ReadAsync(stream, timeout.Token);
        var (bytes, originalTarget) = options.AcceptsNonstandardRequests ? head.Repair() : (head.Bytes, null);
        _head = bytes;
        OriginalTarget = originalTarget;
        client.Transport = new DuplexPipe(
            PipeReader.Create(stream, ReaderOptions),
            PipeWriter.Create(stream, WriterOptions)
        );
        return true;
    }

    /// <summary>Returns the head of the first request, and then the rest of the input.</summary>
    private async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        var count = Math.Min(_head.Length, buffer.Length);
        if (!_head.IsEmpty)
        {
            _head[..count].CopyTo(buffer);
            _head = count < _head.Length ? _head[count..] : default;
            return count;
        }

        try
        {
            count = await Plaintext.ReadAsync(buffer, cancellationToken);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            client.Abort(); // An invalid TLS record. Kestrel would log it with a stack trace.
        }

        // Kestrel would close the connection without a response.
        var isBodyTruncated = count == 0 && !buffer.IsEmpty && _isHandlingRequest;
        return isBodyTruncated ? throw new BadHttpRequestException("The body is incomplete.") : count;
    }

    private async Task CloseAsync()
    {
        if (client.Transport is { } pipes)
        {
            // Return the buffers to the pool. The exception keeps the writer from flushing again.
            await pipes.Input.CompleteAsync();
            await pipes.Output.CompleteAsync(new ConnectionAbortedException());
        }

        await (_tlsConnection?.CloseAsync() ?? Task.CompletedTask);
        await client.LingerAsync(stoppingToken);
    }

    private sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}

using System.IO.Pipelines;
using System.Net;
using HaAgent.Rest.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace HaAgent.Rest.Http;

/// <summary>The objects and settings that all connections of a listener share.</summary>
/// <param name="SecureWriter">Writes the responses on TLS connections, which may have different extra headers.</param>
/// <param name="ClientTimeout">
/// The timeout for the TLS handshake, for the request headers, and for a slow client.
/// </param>
internal sealed record ConnectionParts(
    Func<RestRequest, ValueTask<HttpReply>> Answer,
    ReplyWriter Writer,
    ReplyWriter SecureWriter,
    TlsDoor Tls,
    TimeProvider Clock,
    TimeSpan ClientTimeout
)
{
    public required ILogger Logger { get; init; }

    /// <summary>The limit on open files of the process. Clients may use at most half of them.</summary>
    public required int OpenFileLimit { get; init; }

    /// <summary>Called on the thread pool a few seconds after a period of high load has ended.</summary>
    public required Action ReleaseMemory { get; init; }
}

/// <summary>
/// Serves one client connection. Sets up TLS before Kestrel parses HTTP, and dispatches the requests that Kestrel has
/// parsed.
/// </summary>
internal sealed class HttpConnection(ClientConnection client, ConnectionParts parts, CancellationToken stop)
{
    // Wait for data with an empty buffer first, so that an idle connection holds no buffer.
    private static readonly StreamPipeReaderOptions ReaderOptions = new(leaveOpen: true, useZeroByteReads: true);
    private static readonly StreamPipeWriterOptions WriterOptions = new(
        minimumBufferSize: ClientConnection.WriteBufferSize,
        leaveOpen: true
    );

    private static readonly HttpReply TooManyActions = HttpReply.Text(
        503,
        "Too many requests are in progress; try again later"
    ) with
    {
        Closes = true,
    };

    private readonly TlsIdentity? _identity = parts.Tls.Current;
    private TlsConnection? _secured;
    private Transport? _pipes;
    private OddRequest? _odd;
    private AnswerWriter? _answers;
    private RequestTarget? _lastTarget;
    private volatile bool _isReadingBody;

    /// <summary>The client address, as IPv4 for an IPv4 client of a dual-stack socket.</summary>
    public IPAddress? RemoteAddress => client.Address;

    /// <summary>Whether actions require a client certificate and this client has not presented a trusted one.</summary>
    /// <remarks>Uses the current TLS settings, even if the connection was opened before a reload.</remarks>
    public bool LacksCertificate =>
        parts.Tls.Current is { VerifiesClients: true } current
        && !(
            _secured is { HasClientCertificate: true }
            && _identity is { VerifiesClients: true } known
            && known.TrustsLike(current)
        );

    /// <summary>Canceled when the listener stops. Requests in progress may then be abandoned.</summary>
    public CancellationToken Stop => stop;

    /// <param name="http">Kestrel's HTTP protocol handler.</param>
    public async Task RunAsync(ConnectionDelegate http)
    {
        try
        {
            if (await OpenAsync())
            {
                await http(client);
            }
        }
        catch (Exception e) when (e is IOException or ConnectionAbortedException or OperationCanceledException)
        {
            // The client disconnected or timed out, or the listener is stopping. No response is needed.
        }
        finally
        {
            await CloseAsync();
        }
    }

    /// <summary>
    /// Handles one request that Kestrel has parsed. The response is sent when Kestrel completes the request.
    /// </summary>
    public async Task AnswerAsync(IFeatureCollection features)
    {
        // Pipelined requests are already buffered, so no socket read has yielded for them.
        await client.NextTurn();
        var read = features.GetRequiredFeature<IHttpRequestFeature>();
        if (client.IsAborted || await ReplyOrErrorAsync(read) is not { } answer)
        {
            features.GetRequiredFeature<IHttpRequestLifetimeFeature>().Abort();
            return;
        }

        var isHttp11 = _odd?.IsHttp11 ?? read.Protocol == "HTTP/1.1";
        var hasOutdatedTls = _identity != parts.Tls.Current;
        var supportsKeepAlive = isHttp11 && _odd is null;
        if (answer.Closes || !supportsKeepAlive || hasOutdatedTls)
        {
            features.GetRequiredFeature<IHttpResponseFeature>().Headers.Connection = "close";
        }

        client.BeginReply(answer.Body.Length);
        _answers!.Prepare(answer, isHttp11); // Set when the connection was opened.
    }

    /// <summary>Reads the body of an action, which is any request other than GET, HEAD or OPTIONS.</summary>
    /// <exception cref="BadHttpRequestException">
    /// The request must be rejected with the status code of the exception.
    /// </exception>
    public async ValueTask<byte[]> ReadBodyAsync(Stream body)
    {
        // A slow sender must not occupy one of the limited action slots, or reserve memory for data that it has not
        // sent.
        client.EndAction();
        using var copy = new MemoryStream();
        await CopyBodyAsync(body, copy);
        return client.TryBeginAction(copy.Length)
            ? copy.ToArray()
            : throw new BadHttpRequestException("Too many requests are in progress.", 503);
    }

    private async Task CopyBodyAsync(Stream body, Stream destination)
    {
        _isReadingBody = true;
        try
        {
            await body.CopyToAsync(destination, CancellationToken.None);
        }
        catch (Exception e) when (e is (IOException and not BadHttpRequestException) or OperationCanceledException)
        {
            throw new BadHttpRequestException(e.Message, e);
        }
        finally
        {
            _isReadingBody = false;
            await client.NextTurn(); // Kestrel resumes the reader of a chunked body on the thread pool.
        }
    }

    private async ValueTask RefuseTruncatedBodyAsync()
    {
        if (_isReadingBody)
        {
            _isReadingBody = false;
            await _answers!.RefuseAsync(400); // Set when the connection was opened.
            client.Abort();
        }
    }

    /// <returns>Null if the connection must close without a reply.</returns>
    private async ValueTask<HttpReply?> ReplyOrErrorAsync(IHttpRequestFeature read)
    {
        client.MarkActive();
        try
        {
            if (read.Headers.TransferEncoding.Count > 0)
            {
                // No endpoint accepts a chunked body. Read it anyway, so that a request with broken framing is never
                // executed.
                await CopyBodyAsync(read.Body, Stream.Null);
            }

            var request = new RestRequest(read, _odd?.Target ?? TargetOf(read), this);
            return read.Method is "GET" or "HEAD" or "OPTIONS"
                ? await QueryAsync(request)
                : await ActAsync(request, read.Headers);
        }
        catch (BadHttpRequestException e)
        {
            return HttpReply.ErrorPage(e.StatusCode);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return null;
        }
        catch (Exception e)
        {
            HttpLog.HandlerFailed(parts.Logger, e, client.Address);
            return HttpReply.ErrorPage(500);
        }
    }

    /// <returns>Null if the connection was aborted first.</returns>
    private async ValueTask<HttpReply?> QueryAsync(RestRequest request)
    {
        var answering = parts.Answer(request);
        if (answering.IsCompleted)
        {
            return await answering;
        }

        // An evicted connection must free its memory now, not when the DCS or PostgreSQL times out.
        var answer = answering.AsTask();
        await Task.WhenAny(answer, client.Aborted);
        await client.NextTurn();
        return answer.IsCompleted ? await answer : null;
    }

    private async ValueTask<HttpReply> ActAsync(RestRequest request, IHeaderDictionary headers)
    {
        // GET, HEAD and OPTIONS skip this check: Patroni accepts any bytes, and a rejected health check takes the node
        // out of service.
        if (!RequestEncoding.IsValid(request.Target.Raw, headers))
        {
            return HttpReply.ErrorPage(400);
        }

        if (!client.TryBeginAction())
        {
            return TooManyActions;
        }

        try
        {
            return await parts.Answer(request);
        }
        finally
        {
            client.EndAction();
            await client.NextTurn();
        }
    }

    /// <returns>False if the TLS handshake failed or the client disconnected during it.</returns>
    private async ValueTask<bool> OpenAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(parts.ClientTimeout);
        if (_identity is not null)
        {
            // Wait for the first byte, so that an idle client does not allocate a TLS session.
            _ = await client.Stream.ReadAsync(Memory<byte>.Empty, timeout.Token);
            await client.NextTurn();
            client.BeginTls();
            _secured = await parts.Tls.OpenAsync(_identity, client.Stream, RemoteAddress, timeout.Token);
            if (_secured is null)
            {
                return false;
            }

            timeout.CancelAfter(parts.ClientTimeout);
        }

        var stream = _secured?.Stream ?? client.Stream;
        var input = new RequestReader(PipeReader.Create(stream, ReaderOptions), client, RefuseTruncatedBodyAsync);
        _pipes = new Transport(input, PipeWriter.Create(stream, WriterOptions));
        _odd = await FirstHead.LookAsync(input, timeout.Token);
        _answers = new AnswerWriter(_pipes.Output, _secured is null ? parts.Writer : parts.SecureWriter);
        client.Transport = new Transport(_odd?.Before(input) ?? input, _answers);
        return true;
    }

    private async Task CloseAsync()
    {
        if (_pipes is not null)
        {
            // Return the buffers to the pool. Every response was already flushed, and passing an exception prevents
            // another flush.
            await _pipes.Input.CompleteAsync();
            await _pipes.Output.CompleteAsync(new ConnectionAbortedException());
        }

        if (_secured is not null)
        {
            await _secured.DisposeAsync();
        }

        await client.LingerAsync(stop);
    }

    /// <summary>Caches the parsed target, because health checks repeat the same one.</summary>
    private RequestTarget TargetOf(IHttpRequestFeature read)
    {
        if (_lastTarget is null || !ReferenceEquals(_lastTarget.Raw, read.RawTarget))
        {
            _lastTarget = RequestTarget.Parse(read.RawTarget);
        }

        return _lastTarget;
    }

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}

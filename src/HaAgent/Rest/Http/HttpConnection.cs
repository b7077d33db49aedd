using System.IO.Pipelines;
using System.Net;
using HaAgent.Rest.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace HaAgent.Rest.Http;

/// <summary>What all connections of a listener share.</summary>
/// <param name="SecureWriter">Writes to encrypted connections, which may get other extra headers.</param>
/// <param name="ClientTimeout">For the TLS handshake, the headers of a request, and a slow client.</param>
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

    /// <inheritdoc cref="RestInputs.OpenFileLimit"/>
    public required int OpenFileLimit { get; init; }

    /// <inheritdoc cref="RestInputs.ReleaseMemory"/>
    public required Action ReleaseMemory { get; init; }
}

/// <summary>One client connection: what happens before Kestrel reads HTTP from it, and how the requests that it reads are answered.</summary>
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

    /// <summary>An IPv4 address also where it came in on a dual-stack socket.</summary>
    public IPAddress? RemoteAddress => client.Address;

    /// <summary>Clients that change something must show a certificate, and this one has not.</summary>
    /// <remarks>Depends on the current settings, also for a connection that is older than them.</remarks>
    public bool LacksCertificate =>
        parts.Tls.Current is { VerifiesClients: true } current
        && !(
            _secured is { HasClientCertificate: true }
            && _identity is { VerifiesClients: true } known
            && known.TrustsLike(current)
        );

    /// <summary>The listener stops: answers may be cut short.</summary>
    public CancellationToken Stop => stop;

    /// <param name="http">Kestrel's HTTP.</param>
    public async Task RunAsync(ConnectionDelegate http)
    {
        try
        {
            if (await OpenAsync().ConfigureAwait(false))
            {
                await http(client).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or ConnectionAbortedException or OperationCanceledException)
        {
            // The client went away or was too slow, or the listener stops. Nobody waits for an answer.
        }
        finally
        {
            await CloseAsync();
        }
    }

    /// <summary>Answers the request that Kestrel has read. Kestrel ends it.</summary>
    public async Task AnswerAsync(IFeatureCollection features)
    {
        await client.NextTurn(); // pipelined requests are already in the buffer, so no read has taken a turn for them
        var read = features.GetRequiredFeature<IHttpRequestFeature>();
        if (client.IsAborted || await ReplyOrErrorAsync(read) is not { } answer)
        {
            features.GetRequiredFeature<IHttpRequestLifetimeFeature>().Abort();
            return;
        }

        var isHttp11 = _odd?.IsHttp11 ?? read.Protocol == "HTTP/1.1";
        var hasOutdatedTls = _identity != parts.Tls.Current;
        if (answer.Closes || _odd is not null || !isHttp11 || hasOutdatedTls)
        {
            features.GetRequiredFeature<IHttpResponseFeature>().Headers.Connection = "close";
        }

        client.BeginReply(answer.Body.Length);
        _answers!.Prepare(answer, isHttp11); // there since the connection was opened
    }

    /// <summary>Reads the body of an action.</summary>
    /// <exception cref="BadHttpRequestException">The request must be refused with the exception's status.</exception>
    public async ValueTask<byte[]> ReadBodyAsync(Stream body)
    {
        // A slow sender must not occupy one of the few actions, nor reserve memory for data that it has not sent.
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
            await client.NextTurn(); // Kestrel resumes the reader of a chunked body on the thread pool
        }
    }

    private async ValueTask RefuseTruncatedBodyAsync()
    {
        if (_isReadingBody)
        {
            _isReadingBody = false;
            await _answers!.RefuseAsync(400); // there since the connection was opened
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
                // No endpoint takes a chunked body, but none may act on a request whose framing is broken.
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
        // Queries are exempt: Patroni accepts any bytes, and a refused health check takes the node out of service.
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

    /// <returns>False: the client did not get in, or went away.</returns>
    private async ValueTask<bool> OpenAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(parts.ClientTimeout);
        if (_identity is not null)
        {
            // A client that sends nothing gets no TLS session.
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
        _pipes = new(input, PipeWriter.Create(stream, WriterOptions));
        _odd = await FirstHead.LookAsync(input, timeout.Token).ConfigureAwait(false);
        _answers = new(_pipes.Output, _secured is null ? parts.Writer : parts.SecureWriter);
        client.Transport = new Transport(_odd?.Before(input) ?? input, _answers);
        return true;
    }

    private async Task CloseAsync()
    {
        if (_pipes is not null)
        {
            // This returns the buffers. Every reply was flushed; with an exception, the writer does not flush again.
            await _pipes.Input.CompleteAsync();
            await _pipes.Output.CompleteAsync(new ConnectionAbortedException());
        }

        if (_secured is not null)
        {
            await _secured.DisposeAsync();
        }

        await client.LingerAsync(stop);
    }

    /// <summary>Health checks send the same text again and again, so it is parsed only once.</summary>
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

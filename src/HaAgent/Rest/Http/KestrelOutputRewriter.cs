using System.Buffers;
using System.Buffers.Text;
using System.IO.Pipelines;

namespace HaAgent.Rest.Http;

/// <summary>Replaces Kestrel's output on one connection with responses in Patroni's format.</summary>
/// <remarks>
/// Load balancers expect a status line with the HTTP version of the request, and no headers in the response to a health
/// check. Kestrel always writes HTTP/1.1 and a Date header, so its output is discarded. This class reads only three
/// facts from that output: when to send a response, whether the connection closes, and the status code if Kestrel
/// rejected the request.
/// </remarks>
internal sealed class KestrelOutputRewriter(PipeWriter output, ReplyWriter replyWriter) : PipeWriter
{
    private readonly ArrayBufferWriter<byte> _kestrelOutput = new(256);
    private HttpReply? _reply;
    private bool _isHttp11;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _kestrelOutput.WrittenCount;

    /// <summary>Sets the response to send when Kestrel completes the request.</summary>
    public void SetReply(HttpReply reply, bool isHttp11) => (_reply, _isHttp11) = (reply, isHttp11);

    /// <summary>Sends an error page now, for a request that Kestrel is about to drop without a reply.</summary>
    public ValueTask<FlushResult> SendErrorAsync(int code)
    {
        replyWriter.Write(output, HttpReply.ErrorPage(code), isHttp11: false, keepOpen: false);
        return output.FlushAsync();
    }

    public override Memory<byte> GetMemory(int sizeHint = 0) => _kestrelOutput.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => _kestrelOutput.GetSpan(sizeHint);

    public override void Advance(int bytes) => _kestrelOutput.Advance(bytes);

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        var head = _kestrelOutput.WrittenSpan;
        if (head.StartsWith("HTTP/1.1 100 "u8))
        {
            output.Write(head); // The client waits for "100 Continue" before it sends the body.
        }
        else if (!head.IsEmpty && _reply is { } reply)
        {
            replyWriter.Write(output, reply, _isHttp11, keepOpen: head.IndexOf("\r\nConnection: close"u8) < 0);
            _reply = null;
        }
        else if (!head.IsEmpty)
        {
            replyWriter.Write(output, ToErrorPage(head), isHttp11: false, keepOpen: false);
        }

        _kestrelOutput.ResetWrittenCount();
        return output.FlushAsync(cancellationToken);
    }

    public override void CancelPendingFlush() => output.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => output.Complete(exception);

    /// <summary>
    /// Converts Kestrel's rejection to an error page. Output without a status line is the HTTP/2 frame that Kestrel
    /// sends to an HTTP/2 client.
    /// </summary>
    private static HttpReply ToErrorPage(ReadOnlySpan<byte> head) =>
        head.StartsWith("HTTP/1.1 "u8) && Utf8Parser.TryParse(head[9..], out int code, out _)
            ? HttpReply.ErrorPage(code)
            : HttpReply.ErrorPage(505);
}

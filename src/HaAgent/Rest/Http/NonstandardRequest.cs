using System.Buffers;
using System.IO.Pipelines;
using System.Text;

namespace HaAgent.Rest.Http;

/// <summary>
/// A request that was rewritten so that Kestrel accepts it. Some health checks and scripts send requests that Kestrel
/// would otherwise reject.
/// </summary>
/// <param name="Target">The original target. Kestrel receives <c>/</c> instead.</param>
/// <param name="IsHttp11">Whether the client uses HTTP/1.1. Kestrel always receives HTTP/1.1.</param>
/// <param name="RewrittenHead">The request line and headers that Kestrel receives.</param>
/// <param name="OriginalLength">The number of received bytes that <see cref="RewrittenHead"/> replaces.</param>
/// <remarks>
/// A request is rewritten if it has a missing or invalid <c>Host</c> header or a target that is not an ASCII path, or
/// if it is an HTTP/1.0 POST or PUT without a content length. Anything that is not HTTP/1.x is left for Kestrel to
/// reject.
/// </remarks>
internal sealed record NonstandardRequest(RequestTarget Target, bool IsHttp11, byte[] RewrittenHead, int OriginalLength)
{
    private static readonly SearchValues<byte> HostNameCharacters = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"u8
    );
    private static readonly SearchValues<byte> IPv6Characters = SearchValues.Create("abcdefABCDEF0123456789:."u8);

    /// <summary>Rewrites a request if it is nonstandard.</summary>
    /// <param name="bytes">The complete request line and headers, and any bytes that follow them.</param>
    /// <returns>Null if the request is valid, or if it is so malformed that Kestrel should reject it.</returns>
    public static NonstandardRequest? TryRewrite(ReadOnlySpan<byte> bytes)
    {
        var rest = bytes;
        var line = ReadLine(ref rest);
        var (firstSpace, lastSpace) = (line.IndexOf((byte)' '), line.LastIndexOf((byte)' '));
        var isHttp11 = line.EndsWith(" HTTP/1.1"u8);
        var isHttp1 = isHttp11 || line.EndsWith(" HTTP/1.0"u8);
        var hasThreeParts = firstSpace >= 1 && lastSpace > firstSpace;
        if (!hasThreeParts || !isHttp1 || line.Length > HttpListener.MaxRequestLine)
        {
            return null;
        }

        var method = line[..firstSpace];
        var target = line[(firstSpace + 1)..lastSpace];
        var needsLength = !isHttp11 && (method.SequenceEqual("POST"u8) || method.SequenceEqual("PUT"u8));
        if (target is [(byte)'/', ..] && Ascii.IsValid(target) && AreHeadersValid(rest, isHttp11, needsLength))
        {
            return null;
        }

        target = target.Trim((byte)' ');
        return target.IndexOfAnyInRange((byte)0, (byte)' ') >= 0
            ? null
            : new NonstandardRequest(
                RequestTarget.Parse(Encoding.Latin1.GetString(target)),
                isHttp11,
                BuildHead(method, ref rest),
                bytes.Length - rest.Length
            );
    }

    /// <summary>
    /// Returns a reader that yields <see cref="RewrittenHead"/> and then the remaining input of the connection.
    /// </summary>
    public PipeReader PrependTo(PipeReader rest) => new PrefixedReader(RewrittenHead, rest);

    private static bool AreHeadersValid(ReadOnlySpan<byte> headers, bool needsHost, bool needsLength)
    {
        var hostCount = 0;
        while (ReadLine(ref headers) is { IsEmpty: false } line)
        {
            if (IsHeader(line, "host:"u8))
            {
                // An invalid value counts as a duplicate, which fails the check below.
                hostCount += IsValidHost(line["host:".Length..].Trim(" \t"u8)) ? 1 : 2;
            }

            needsLength &= !IsHeader(line, "content-length:"u8) && !IsHeader(line, "transfer-encoding:"u8);
        }

        return !needsLength && (needsHost ? hostCount == 1 : hostCount <= 1);
    }

    private static byte[] BuildHead(scoped ReadOnlySpan<byte> method, ref ReadOnlySpan<byte> headers)
    {
        var head = new ArrayBufferWriter<byte>(headers.Length + 64);
        head.Write(method);
        head.Write(" / HTTP/1.1\r\nHost:\r\n"u8);
        while (ReadLine(ref headers) is { IsEmpty: false } line)
        {
            if (!IsHeader(line, "host:"u8))
            {
                head.Write(line);
                head.Write("\r\n"u8);
            }
        }

        head.Write("\r\n"u8);
        return head.WrittenSpan.ToArray();
    }

    /// <summary>Accepts a host name or an IP address with an optional port. An empty value is also valid.</summary>
    private static bool IsValidHost(ReadOnlySpan<byte> host)
    {
        var colonIndex = host.LastIndexOf((byte)':');
        var name =
            colonIndex > 0
            && colonIndex < host.Length - 1
            && !host[(colonIndex + 1)..].ContainsAnyExceptInRange((byte)'0', (byte)'9')
                ? host[..colonIndex]
                : host;
        return !name.ContainsAnyExcept(HostNameCharacters)
            || (name is [(byte)'[', _, _, _, .., (byte)']'] && !name[1..^1].ContainsAnyExcept(IPv6Characters));
    }

    private static bool IsHeader(ReadOnlySpan<byte> line, ReadOnlySpan<byte> name) =>
        line.Length >= name.Length && Ascii.EqualsIgnoreCase(line[..name.Length], name);

    private static ReadOnlySpan<byte> ReadLine(ref ReadOnlySpan<byte> text)
    {
        var end = text.IndexOf((byte)'\n');
        var line = end < 0 ? text : text[..end];
        text = end < 0 ? default : text[(end + 1)..];
        return line.EndsWith("\r"u8) ? line[..^1] : line;
    }

    /// <summary>
    /// Returns the rewritten head (the request line and headers) on the first read, and passes later reads to the
    /// connection's reader. One read is enough, because Kestrel consumes a complete head at once.
    /// </summary>
    private sealed class PrefixedReader(byte[] head, PipeReader rest) : PipeReader
    {
        private bool _isHeadPending = true;

        public override bool TryRead(out ReadResult result)
        {
            result = new ReadResult(new ReadOnlySequence<byte>(head), isCanceled: false, isCompleted: false);
            return _isHeadPending || rest.TryRead(out result);
        }

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            _isHeadPending
                ? ValueTask.FromResult(
                    new ReadResult(new ReadOnlySequence<byte>(head), isCanceled: false, isCompleted: false)
                )
                : rest.ReadAsync(cancellationToken);

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            if (_isHeadPending)
            {
                _isHeadPending = false;
            }
            else
            {
                rest.AdvanceTo(consumed, examined);
            }
        }

        public override void CancelPendingRead() => rest.CancelPendingRead();

        public override void Complete(Exception? exception = null) => rest.Complete(exception);
    }
}

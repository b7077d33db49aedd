using System.Buffers;
using System.IO.Pipelines;
using System.Text;

namespace HaAgent.Rest.Http;

/// <summary>
/// A request that Kestrel would reject but that health checks and scripts send, rewritten so that Kestrel accepts it.
/// </summary>
/// <param name="Target">The original target. Kestrel receives <c>/</c> instead.</param>
/// <param name="IsHttp11">Whether the client uses HTTP/1.1. Kestrel always receives HTTP/1.1.</param>
/// <param name="Head">The request line and headers that Kestrel receives.</param>
/// <param name="ReadLength">The number of received bytes that <see cref="Head"/> replaces.</param>
/// <remarks>
/// The cases are a missing or invalid <c>Host</c> header, a target that is not an ASCII path, and an HTTP/1.0 POST or
/// PUT without a content length. Anything that is not HTTP/1.x is left for Kestrel to reject.
/// </remarks>
internal sealed record OddRequest(RequestTarget Target, bool IsHttp11, byte[] Head, int ReadLength)
{
    private static readonly SearchValues<byte> OfNames = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"u8
    );
    private static readonly SearchValues<byte> OfAddresses = SearchValues.Create("abcdefABCDEF0123456789:."u8);

    /// <param name="bytes">The complete request line and headers, and any bytes that follow them.</param>
    /// <returns>Null if the request is valid, or so malformed that Kestrel should reject it.</returns>
    public static OddRequest? In(ReadOnlySpan<byte> bytes)
    {
        var rest = bytes;
        var line = NextLine(ref rest);
        var (first, last) = (line.IndexOf((byte)' '), line.LastIndexOf((byte)' '));
        var isHttp11 = line.EndsWith(" HTTP/1.1"u8);
        var isHttp1 = isHttp11 || line.EndsWith(" HTTP/1.0"u8);
        var hasThreeParts = first >= 1 && last > first;
        if (!hasThreeParts || !isHttp1 || line.Length > HttpListener.MaxRequestLine)
        {
            return null;
        }

        var method = line[..first];
        var target = line[(first + 1)..last];
        var needsLength = !isHttp11 && (method.SequenceEqual("POST"u8) || method.SequenceEqual("PUT"u8));
        if (target is [(byte)'/', ..] && Ascii.IsValid(target) && AreInOrder(rest, isHttp11, needsLength))
        {
            return null;
        }

        target = target.Trim((byte)' ');
        return target.IndexOfAnyInRange((byte)0, (byte)' ') >= 0
            ? null
            : new OddRequest(
                RequestTarget.Parse(Encoding.Latin1.GetString(target)),
                isHttp11,
                InOrder(method, ref rest),
                bytes.Length - rest.Length
            );
    }

    /// <summary>
    /// Returns a reader that yields <see cref="Head"/> and then the remaining input of the connection.
    /// </summary>
    public PipeReader Before(PipeReader rest) => new HeadThenRest(Head, rest);

    private static bool AreInOrder(ReadOnlySpan<byte> fields, bool needsHost, bool needsLength)
    {
        var hosts = 0;
        while (NextLine(ref fields) is { IsEmpty: false } line)
        {
            if (IsField(line, "host:"u8))
            {
                // An invalid value counts as a duplicate, which fails the check below.
                hosts += IsHost(line["host:".Length..].Trim(" \t"u8)) ? 1 : 2;
            }

            needsLength &= !IsField(line, "content-length:"u8) && !IsField(line, "transfer-encoding:"u8);
        }

        return !needsLength && (needsHost ? hosts == 1 : hosts <= 1);
    }

    private static byte[] InOrder(scoped ReadOnlySpan<byte> method, ref ReadOnlySpan<byte> fields)
    {
        var head = new ArrayBufferWriter<byte>(fields.Length + 64);
        head.Write(method);
        head.Write(" / HTTP/1.1\r\nHost:\r\n"u8);
        while (NextLine(ref fields) is { IsEmpty: false } line)
        {
            if (!IsField(line, "host:"u8))
            {
                head.Write(line);
                head.Write("\r\n"u8);
            }
        }

        head.Write("\r\n"u8);
        return head.WrittenSpan.ToArray();
    }

    /// <summary>Accepts a host name or an IP address with an optional port. An empty value is also valid.</summary>
    private static bool IsHost(ReadOnlySpan<byte> host)
    {
        var port = host.LastIndexOf((byte)':');
        var name =
            port > 0 && port < host.Length - 1 && !host[(port + 1)..].ContainsAnyExceptInRange((byte)'0', (byte)'9')
                ? host[..port]
                : host;
        return !name.ContainsAnyExcept(OfNames)
            || (name is [(byte)'[', _, _, _, .., (byte)']'] && !name[1..^1].ContainsAnyExcept(OfAddresses));
    }

    private static bool IsField(ReadOnlySpan<byte> line, ReadOnlySpan<byte> name) =>
        line.Length >= name.Length && Ascii.EqualsIgnoreCase(line[..name.Length], name);

    private static ReadOnlySpan<byte> NextLine(ref ReadOnlySpan<byte> text)
    {
        var end = text.IndexOf((byte)'\n');
        var line = end < 0 ? text : text[..end];
        text = end < 0 ? default : text[(end + 1)..];
        return line.EndsWith("\r"u8) ? line[..^1] : line;
    }

    /// <summary>Returns the head in the first read. Kestrel consumes all of it, because it is complete.</summary>
    private sealed class HeadThenRest(byte[] head, PipeReader rest) : PipeReader
    {
        private bool _isHeadLeft = true;

        public override bool TryRead(out ReadResult result)
        {
            result = new ReadResult(new ReadOnlySequence<byte>(head), isCanceled: false, isCompleted: false);
            return _isHeadLeft || rest.TryRead(out result);
        }

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            _isHeadLeft
                ? ValueTask.FromResult(
                    new ReadResult(new ReadOnlySequence<byte>(head), isCanceled: false, isCompleted: false)
                )
                : rest.ReadAsync(cancellationToken);

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            if (_isHeadLeft)
            {
                _isHeadLeft = false;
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

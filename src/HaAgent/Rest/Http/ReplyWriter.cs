using System.Buffers;
using System.Text;

namespace HaAgent.Rest.Http;

/// <summary>Writes answers with the header fields in Patroni's order.</summary>
/// <remarks>
/// Status-only answers to HTTP/1.0 are the bare status line; to HTTP/1.1 the length goes with it, so that the
/// connection can stay open.
/// </remarks>
internal sealed class ReplyWriter
{
    private readonly TimeProvider _clock;
    private volatile Decor _decor;

    public ReplyWriter(TimeProvider clock, string server, IEnumerable<KeyValuePair<string, string>> extraHeaders)
    {
        _clock = clock;
        _decor = Decor.From(server, extraHeaders);
    }

    /// <summary>Other server tokens and extra headers, from the next answer on.</summary>
    public void Redecorate(string server, IEnumerable<KeyValuePair<string, string>> extraHeaders) =>
        _decor = Decor.From(server, extraHeaders);

    /// <param name="isHttp11">The client speaks HTTP/1.1; otherwise 1.0, or what could not be understood.</param>
    /// <param name="keepOpen">Another request may follow on the connection.</param>
    public void Write(IBufferWriter<byte> output, HttpReply reply, bool isHttp11, bool keepOpen)
    {
        var close = keepOpen ? "" : "Connection: close\r\n";
        var length = $"Content-Length: {reply.Body.Length}\r\n";
        var headers = reply.Shape switch
        {
            ReplyShape.StatusOnly => isHttp11 ? length + close : "",
            ReplyShape.ErrorPage => $"{Origin(reply)}{close}Content-Type: {reply.ContentType}\r\n{length}",
            _ => $"{Origin(reply)}Content-Type: {reply.ContentType}\r\n{_decor.ExtraHeaders}{length}{close}",
        };
        Encoding.UTF8.GetBytes(
            $"HTTP/1.{(isHttp11 ? '1' : '0')} {reply.Code} {ErrorPages.Reason(reply.Code)}\r\n{headers}\r\n",
            output
        );
        output.Write(reply.Body.Span);
    }

    private string Origin(HttpReply reply) =>
        $"Server: {_decor.Server}\r\nDate: {_clock.GetUtcNow():R}\r\n{(reply.Header is { } header ? header + "\r\n" : "")}";

    private sealed record Decor(string Server, string ExtraHeaders)
    {
        public static Decor From(string server, IEnumerable<KeyValuePair<string, string>> extraHeaders)
        {
            var lines = new StringBuilder();
            foreach (var (name, value) in extraHeaders)
            {
                // A line break in a value would start a header, or an answer, of its own.
                if (!name.AsSpan().ContainsAny("\r\n: ") && name.Length > 0 && !value.AsSpan().ContainsAny("\r\n"))
                {
                    lines.Append(name).Append(": ").Append(value).Append("\r\n");
                }
            }

            return new(server, lines.ToString());
        }
    }
}

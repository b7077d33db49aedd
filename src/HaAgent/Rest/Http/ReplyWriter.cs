using System.Buffers;
using System.Text;

namespace HaAgent.Rest.Http;

/// <summary>Serializes responses, with the headers in the order that Patroni uses.</summary>
/// <remarks>
/// A status-only response to an HTTP/1.0 request is just the status line. For HTTP/1.1 the response includes
/// Content-Length, so that the connection can stay open.
/// </remarks>
internal sealed class ReplyWriter
{
    private readonly TimeProvider _clock;
    private volatile ConfiguredHeaders _headers;

    public ReplyWriter(TimeProvider clock, string server, IEnumerable<KeyValuePair<string, string>> extraHeaders)
    {
        _clock = clock;
        _headers = ConfiguredHeaders.Create(server, extraHeaders);
    }

    /// <summary>Replaces the Server header and the extra headers for all later responses.</summary>
    public void SetHeaders(string server, IEnumerable<KeyValuePair<string, string>> extraHeaders) =>
        _headers = ConfiguredHeaders.Create(server, extraHeaders);

    /// <param name="isHttp11">False for HTTP/1.0 and for a request that could not be parsed.</param>
    /// <param name="keepOpen">Whether another request may follow on the connection.</param>
    public void Write(IBufferWriter<byte> output, HttpReply reply, bool isHttp11, bool keepOpen)
    {
        var close = keepOpen ? "" : "Connection: close\r\n";
        var length = $"Content-Length: {reply.Body.Length}\r\n";
        var headers = reply.Shape switch
        {
            ReplyShape.StatusOnly => isHttp11 ? length + close : "",
            ReplyShape.ErrorPage => $"{FormatCommonHeaders(reply)}{close}Content-Type: {reply.ContentType}\r\n{length}",
            _ =>
                $"{FormatCommonHeaders(reply)}Content-Type: {reply.ContentType}\r\n{_headers.ExtraHeaders}{length}{close}",
        };
        Encoding.UTF8.GetBytes(
            $"HTTP/1.{(isHttp11 ? '1' : '0')} {reply.Code} {ErrorPages.GetReasonPhrase(reply.Code)}\r\n{headers}\r\n",
            output
        );
        output.Write(reply.Body.Span);
    }

    private string FormatCommonHeaders(HttpReply reply) =>
        $"Server: {_headers.Server}\r\nDate: {_clock.GetUtcNow():R}\r\n{(reply.AdditionalHeaderLines is { } header ? header + "\r\n" : "")}";

    private sealed record ConfiguredHeaders(string Server, string ExtraHeaders)
    {
        public static ConfiguredHeaders Create(string server, IEnumerable<KeyValuePair<string, string>> extraHeaders)
        {
            var lines = new StringBuilder();
            foreach (var (name, value) in extraHeaders)
            {
                // Skip invalid headers, because a line break would inject another header or response.
                if (!name.AsSpan().ContainsAny("\r\n: ") && name.Length > 0 && !value.AsSpan().ContainsAny("\r\n"))
                {
                    lines.Append(name).Append(": ").Append(value).Append("\r\n");
                }
            }

            return new ConfiguredHeaders(server, lines.ToString());
        }
    }
}

using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace HaAgent.Rest.Http;

/// <summary>One request: what was asked, who asks, and the body on demand.</summary>
internal sealed class RestRequest(IHttpRequestFeature read, RequestTarget target, HttpConnection connection)
{
    /// <summary>Larger bodies are refused.</summary>
    public const int MaxBody = 1 << 20;

    public string Method => read.Method;

    public RequestTarget Target => target;

    /// <summary>Null: no such header, hence no body that could be read.</summary>
    public long? ContentLength => read.Headers.ContentLength;

    /// <summary>Null: no such header.</summary>
    public string? Authorization => read.Headers.Authorization is [{ } first, ..] ? first : null;

    /// <summary>The values of a header, separated by commas; null if it is absent.</summary>
    public string? Header(string name) => read.Headers.TryGetValue(name, out var values) ? values.ToString() : null;

    /// <summary>An IPv4 address also where it came in on a dual-stack socket.</summary>
    public IPAddress? RemoteAddress => connection.RemoteAddress;

    /// <summary>Clients that change something must show a certificate, and this one has not.</summary>
    public bool LacksCertificate => connection.LacksCertificate;

    /// <summary>The listener stops: answers may be cut short.</summary>
    public CancellationToken Stop => connection.Stop;

    /// <summary>The whole body; null when it is larger than is taken.</summary>
    /// <exception cref="BadHttpRequestException">It did not come, or not in time. The connection answers.</exception>
    public async ValueTask<byte[]?> ReadBodyAsync() =>
        ContentLength is >= 0 and <= MaxBody ? await connection.ReadBodyAsync(read.Body) : null;
}

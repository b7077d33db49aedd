using System.Net;
using System.Text;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace HaAgent.Rest.Http;

/// <summary>One HTTP request. The body is read on demand.</summary>
internal sealed class RestRequest(IHttpRequestFeature feature, RequestTarget target, HttpConnection connection)
    : IClientRequest
{
    /// <summary>The maximum size of a request body. Larger bodies are rejected.</summary>
    public const int MaxBodyBytes = 1 << 20;

    public string Method => feature.Method;

    public RequestTarget Target => target;

    /// <summary>
    /// The <c>Content-Length</c> header; null if the header is absent, in which case the body cannot be read.
    /// </summary>
    public long? ContentLength => feature.Headers.ContentLength;

    /// <summary>The first Authorization header; null if there is none.</summary>
    public string? Authorization => feature.Headers.Authorization is [{ } first, ..] ? first : null;

    /// <summary>The values of a header, separated by commas; null if it is absent.</summary>
    public string? GetHeader(string name) =>
        feature.Headers.TryGetValue(name, out var values) ? values.ToString() : null;

    /// <inheritdoc cref="HttpConnection.RemoteAddress"/>
    public IPAddress? RemoteAddress => connection.RemoteAddress;

    /// <inheritdoc cref="HttpConnection.LacksCertificate"/>
    public bool LacksCertificate => connection.LacksCertificate;

    /// <inheritdoc cref="HttpConnection.StoppingToken"/>
    public CancellationToken StoppingToken => connection.StoppingToken;

    /// <summary>Returns the client's address, and the operator and the reason that the headers state.</summary>
    public RequestOrigin GetOrigin() =>
        new(
            DecodeHeader(RequestOrigin.OperatorHeader, PrintableText.ExcerptLength),
            RemoteAddress?.ToString(),
            DecodeHeader(RequestOrigin.ReasonHeader, RequestOrigin.MaxReasonLength)
        );

    private string? DecodeHeader(string name, int maxLength) =>
        GetHeader(name) is { Length: > 0 } value
            ? PrintableText.Excerpt(
                Uri.UnescapeDataString(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(value))),
                maxLength
            )
            : null;

    /// <summary>Reads the whole body.</summary>
    /// <returns>Null if the content length is missing or exceeds <see cref="MaxBodyBytes"/>.</returns>
    /// <exception cref="BadHttpRequestException">
    /// The body is incomplete or timed out, or too many requests are in progress. <see cref="HttpConnection"/> catches
    /// the exception and sends the error response.
    /// </exception>
    public async ValueTask<byte[]?> ReadBodyAsync() =>
        ContentLength is >= 0 and <= MaxBodyBytes ? await connection.ReadBodyAsync(feature.Body) : null;
}

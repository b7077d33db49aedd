using System.Net;
using System.Text;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using Microsoft.AspNetCore.Http.Features;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>What handlers and access rules need to know about a request to an <see cref="HttpServer"/>.</summary>
internal static class HttpRequestExtensions
{
    public static HttpSession GetSession(this HttpRequest request) =>
        request.HttpContext.Features.GetRequiredFeature<HttpSession>();

    /// <summary>Returns the target of a request to the REST API, as the client sent it.</summary>
    public static RequestTarget GetTarget(this HttpRequest request) =>
        request.HttpContext.Features.GetRequiredFeature<RequestTarget>();

    /// <inheritdoc cref="ClientConnection.Address"/>
    public static IPAddress GetAddress(this HttpRequest request) => request.GetSession().Client.Address;

    /// <summary>Returns the token for an action, which must continue if its client disconnects.</summary>
    public static CancellationToken GetStoppingToken(this HttpRequest request) => request.GetSession().StoppingToken;

    /// <summary>Returns the values of a header, separated by commas; null if it is absent.</summary>
    public static string? GetHeader(this HttpRequest request, string name) => request.Headers[name];

    /// <summary>Returns the client's address, and the operator and the reason that the headers state.</summary>
    public static RequestOrigin GetOrigin(this HttpRequest request) =>
        new(
            Decode(request.GetHeader(RequestOrigin.OperatorHeader), PrintableText.ExcerptLength),
            request.GetAddress().ToString(),
            Decode(request.GetHeader(RequestOrigin.ReasonHeader), RequestOrigin.MaxReasonLength)
        );

    private static string? Decode(string? header, int maxLength)
    {
        var text = Uri.UnescapeDataString(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(header ?? "")));
        return text.Length > 0 ? PrintableText.Excerpt(text, maxLength) : null;
    }
}

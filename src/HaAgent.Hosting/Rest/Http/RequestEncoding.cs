using System.Net;
using System.Text;
using System.Text.Unicode;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>Checks the encoding of a request's target and header values.</summary>
internal static class RequestEncoding
{
    /// <summary>
    /// Whether the target has valid percent-encoding (RFC 3986, section 2.1), and the target and headers are valid
    /// UTF-8.
    /// </summary>
    /// <param name="target">The bytes as received, decoded as Latin-1 like the header values.</param>
    public static bool IsValid(string target, IHeaderDictionary headers)
    {
        var bytes = Encoding.Latin1.GetBytes(target);
        return HasValidEscapes(target)
            && Utf8.IsValid(WebUtility.UrlDecodeToBytes(bytes, 0, bytes.Length))
            && headers.SelectMany(header => header.Value).All(IsUtf8);
    }

    private static bool IsUtf8(string? value) => Utf8.IsValid(Encoding.Latin1.GetBytes(value ?? ""));

    private static bool HasValidEscapes(string target) =>
        Enumerable.Range(0, target.Length).All(index => target[index] != '%' || Uri.IsHexEncoding(target, index));
}

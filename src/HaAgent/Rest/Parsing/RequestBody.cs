using System.Text.Json;
using HaAgent.Model.Formats;
using HaAgent.Rest.Http;

namespace HaAgent.Rest.Parsing;

/// <summary>Reads the JSON object in the body of a request. See "Invalid request bodies" in docs/rest-api.md.</summary>
internal static class RequestBody
{
    /// <summary>
    /// The maximum number of JSON values in a body. The limit bounds memory use: a parsed value takes hundreds of
    /// bytes, and a body that is stored as the dynamic configuration is parsed again by the HA loop.
    /// </summary>
    private const int MaxValues = 10_000;

    /// <summary>Reads a required body, which must be a non-empty object.</summary>
    /// <returns>Either the object or the error response.</returns>
    public static async ValueTask<(JsonElement? Body, HttpReply? Refusal)> ReadAsync(RestRequest request)
    {
        if (request.ContentLength is not { } length)
        {
            return (null, HttpReply.ErrorPage(411));
        }

        var (body, refusal) = await ReadObjectAsync(request, length);
        return body?.GetPropertyCount() == 0 ? (null, HttpReply.ErrorPage(400)) : (body, refusal);
    }

    /// <summary>Reads an optional body, which must be an object if it is present.</summary>
    /// <returns>The object or the error response; both are null if there is no body.</returns>
    public static async ValueTask<(JsonElement? Body, HttpReply? Refusal)> ReadOptionalAsync(RestRequest request) =>
        request.ContentLength is { } length and not 0 ? await ReadObjectAsync(request, length) : (null, null);

    private static async ValueTask<(JsonElement? Body, HttpReply? Refusal)> ReadObjectAsync(
        RestRequest request,
        long length
    )
    {
        if (await request.ReadBodyAsync() is not { } bytes)
        {
            return (null, HttpReply.ErrorPage(length > RestRequest.MaxBodyBytes ? 413 : 400));
        }

        if (EstimateValueCount(bytes) > MaxValues)
        {
            return (null, HttpReply.ErrorPage(413));
        }

        if (!JsonInput.TryParse(bytes, out var root, out var problem))
        {
            return (null, ErrorPages.BadBody(problem));
        }

        return root.ValueKind == JsonValueKind.Object
            ? (root, null)
            : (null, ErrorPages.BadBody("the text is not a JSON object"));
    }

    /// <summary>
    /// Estimates the number of values without parsing. Every nested value follows a comma or an opening bracket or
    /// brace.
    /// </summary>
    private static int EstimateValueCount(ReadOnlySpan<byte> json) =>
        json.Count((byte)',') + json.Count((byte)'[') + json.Count((byte)'{');
}

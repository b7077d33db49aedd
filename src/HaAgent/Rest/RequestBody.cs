using System.Text.Json;
using HaAgent.Core.Settings;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>The JSON object that a request carries (rest-api 1.1).</summary>
internal static class RequestBody
{
    /// <summary>A parsed value takes hundreds of bytes, and the HA loop parses a stored configuration too.</summary>
    private const int MaxValues = 10_000;

    /// <summary>An object that holds something.</summary>
    /// <returns>The object, or the refusal.</returns>
    public static async ValueTask<(JsonElement? Body, HttpReply? Refusal)> ReadAsync(RestRequest request)
    {
        if (request.ContentLength is not { } length)
        {
            return (null, HttpReply.ErrorPage(411));
        }

        var (body, refusal) = await ReadObjectAsync(request, length).ConfigureAwait(false);
        return body?.GetPropertyCount() == 0 ? (null, HttpReply.ErrorPage(400)) : (body, refusal);
    }

    /// <summary>Where none need be: nothing, or an object.</summary>
    /// <returns>Both null: there is none.</returns>
    public static async ValueTask<(JsonElement? Body, HttpReply? Refusal)> ReadOptionalAsync(RestRequest request) =>
        request.ContentLength is { } length and not 0
            ? await ReadObjectAsync(request, length).ConfigureAwait(false)
            : (null, null);

    private static async ValueTask<(JsonElement? Body, HttpReply? Refusal)> ReadObjectAsync(
        RestRequest request,
        long length
    )
    {
        if (await request.ReadBodyAsync().ConfigureAwait(false) is not { } bytes)
        {
            return (null, HttpReply.ErrorPage(length > RestRequest.MaxBody ? 413 : 400));
        }

        if (EstimateValues(bytes) > MaxValues)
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

    /// <summary>An upper bound that needs no parsing: each value follows one of these characters.</summary>
    private static int EstimateValues(ReadOnlySpan<byte> json) =>
        json.Count((byte)',') + json.Count((byte)'[') + json.Count((byte)'{');
}

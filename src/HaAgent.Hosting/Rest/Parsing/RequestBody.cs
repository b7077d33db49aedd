using System.Text.Json;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Hosting.Rest.Parsing;

/// <summary>Reads the JSON object in the body of a request.</summary>
internal static class RequestBody
{
    /// <summary>Returns the body of an action, which is in memory before the handler runs.</summary>
    public static byte[] GetBytes(HttpRequest request) => ((MemoryStream)request.Body).ToArray();

    /// <summary>Parses a required body, which must be a non-empty object.</summary>
    /// <exception cref="RequestRefusedException">The body is missing or invalid.</exception>
    public static JsonElement Parse(HttpRequest request)
    {
        if (request.ContentLength is null)
        {
            throw new RequestRefusedException(411, "The request needs a Content-Length header");
        }

        return ParseOptional(request) is { } body && body.GetPropertyCount() > 0 ? body : throw Invalid("it is empty");
    }

    /// <summary>Parses an optional body, which must be an object. Returns null if there is no body.</summary>
    /// <exception cref="RequestRefusedException">The body is invalid.</exception>
    public static JsonElement? ParseOptional(HttpRequest request)
    {
        if (request.ContentLength is null or 0)
        {
            return null;
        }

        var bytes = GetBytes(request);

        // The limit bounds memory use, because a parsed value takes hundreds of bytes. No body is larger than a
        // dynamic configuration.
        if (DocumentSize.Of(bytes).DescribeExcess(ConfigSize.ReadLimit) is { } excess)
        {
            throw new RequestRefusedException(413, $"The request body is too large: it has {excess}");
        }

        if (!JsonInput.TryParse(bytes, out var root, out var problem))
        {
            throw Invalid(problem);
        }

        return root.ValueKind == JsonValueKind.Object ? root : throw Invalid("the text is not a JSON object");
    }

    private static RequestRefusedException Invalid(string problem) => new(400, $"Invalid request body: {problem}");
}

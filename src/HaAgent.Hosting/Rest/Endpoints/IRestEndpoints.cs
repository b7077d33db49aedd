using System.Text.Json.Nodes;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>A group of endpoints of the REST API. A feature implements this interface to add its own.</summary>
internal interface IRestEndpoints
{
    /// <summary>Adds the routes. Called again whenever the API moves to another address.</summary>
    /// <remarks>
    /// A route must begin with a literal segment. It is subject to the access rules unless its metadata has
    /// <c>AccessLevel.Public</c>. A handler must not block, because that would delay the health checks.
    /// </remarks>
    void Map(IEndpointRouteBuilder routes);
}

/// <summary>Endpoint metadata for the OpenAPI description: the input that a handler parses itself.</summary>
/// <param name="Body">An example of the JSON body. Unlike <c>Accepts</c>, it does not restrict the media type.</param>
/// <param name="Query">The names of the query parameters.</param>
internal sealed record EndpointInput(string? Body = null, string[]? Query = null);

/// <summary>Describes endpoints for <c>openapi.json</c>, which a test generates.</summary>
internal static class EndpointDescriptions
{
    /// <summary>Describes an endpoint that responds with text.</summary>
    public static RouteHandlerBuilder Describe(this RouteHandlerBuilder route, string summary, params int[] codes) =>
        codes.Aggregate(route.WithSummary(summary), (builder, code) => builder.Produces<string>(code, "text/plain"));

    /// <summary>Describes an endpoint that responds with JSON if it succeeds, and otherwise with text.</summary>
    public static RouteHandlerBuilder DescribeJson(
        this RouteHandlerBuilder route,
        string summary,
        params int[] codes
    ) => route.Produces<JsonNode>().Describe(summary, codes);
}

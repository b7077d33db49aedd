using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using HaAgent.Features.Health;
using HaAgent.Features.Runbooks;
using HaAgent.Features.Web.Api;
using HaAgent.Hosting.Events;
using HaAgent.Hosting.Rest;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Http;
using HaAgent.HostSetup.Invitations;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using HaAgent.Tests.Manual;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.OpenApi;

namespace HaAgent.Tests.Versions;

/// <summary>Generates the OpenAPI description here, so that the agent does not have to contain the generator.</summary>
public class OpenApiTests
{
    private const string Scheme = "restapi";

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    [Fact]
    public async Task WebPageDescriptionIsUpToDate()
    {
        // No request is handled, so the routes need none of their dependencies.
        var api = new WebEndpoints(null!, null!, null!);
        var builder = HttpServer.CreateBuilder(WebEndpoints.ConfigureJson);
        builder.Services.AddOpenApi(options => options.AddOperationTransformer(DescribePageOperation));

        var description = await DescribeAsync("HaAgent web page", builder, api.Map);

        GeneratedFile.AssertUpToDate("src/HaAgent.Features/Web/Assets/openapi.json", description);
    }

    [Fact]
    public async Task RestDescriptionIsUpToDate() =>
        GeneratedFile.AssertUpToDate("src/HaAgent.Hosting/Rest/openapi.json", await DescribeRestApiAsync());

    [Fact]
    public async Task RestApiPageIsUpToDate() =>
        GeneratedFile.AssertUpToDate(RestApiPage.Location, RestApiPage.Render(await DescribeRestApiAsync()));

    private static async Task<string> DescribeRestApiAsync()
    {
        await using var rest = await TestApiServer.StartAsync(endpoints: status =>
            [
                new EventEndpoints(null!),
                new OperationEndpoints(null!, null!, null!, null!, null!),
                new DoctorEndpoints(null!, status, TestApiServer.Clock),
                new InvitationEndpoints(new(runDirectory: "")),
            ]
        );
        var types = typeof(RestApi)
            .Assembly.GetTypes()
            .Concat(typeof(WebEndpoints).Assembly.GetTypes())
            .Concat(typeof(InvitationEndpoints).Assembly.GetTypes())
            .Where(type => type.IsClass);
        Assert.Equal(types.Count(typeof(IRestEndpoints).IsAssignableFrom), rest.Api.Endpoints.Count);
        var builder = HttpServer.CreateBuilder(json => json.TypeInfoResolver = new DefaultJsonTypeInfoResolver());
        builder.Services.AddOpenApi(options => options.AddOperationTransformer(DescribeRestOperation));

        return await DescribeAsync("HaAgent REST API", builder, routes =>
            rest.Api.Endpoints.ToList().ForEach(group => group.Map(routes.MapGroup("").WithTags(group.GetType().Name)))
        );
    }

    private static async Task<string> DescribeAsync(
        string title,
        WebApplicationBuilder builder,
        Action<WebApplication> map
    )
    {
        await using var application = builder.Build();
        map(application);
        application.Urls.Add("http://127.0.0.1:0");
        await application.StartAsync(TestToken);
        var provider = application.Services.GetRequiredKeyedService<IOpenApiDocumentProvider>("v1");
        var document = await provider.GetOpenApiDocumentAsync(TestToken);
        document.Info = new() { Title = title, Version = "1" };
        document.Servers = [new() { Url = "." }];
        document.AddComponent<IOpenApiSecurityScheme>(
            Scheme,
            new OpenApiSecurityScheme
            {
                Type = SecuritySchemeType.Http,
                Scheme = "basic",
                Description = "The credentials in restapi.authentication. restapi.verify_client also applies.",
            }
        );
        return await document.SerializeAsJsonAsync(OpenApiSpecVersion.OpenApi3_1, TestToken) + "\n";
    }

    private static Task DescribePageOperation(
        OpenApiOperation operation,
        OpenApiOperationTransformerContext context,
        CancellationToken cancellationToken
    )
    {
        if (context.Description.HttpMethod == "POST")
        {
            operation.Security = [new() { [new OpenApiSecuritySchemeReference(Scheme, context.Document)] = [] }];
        }

        return Task.CompletedTask;
    }

    /// <summary>Adds the input that the handler parses itself, and the responses of the middleware.</summary>
    private static Task DescribeRestOperation(
        OpenApiOperation operation,
        OpenApiOperationTransformerContext context,
        CancellationToken cancellationToken
    )
    {
        var metadata = context.Description.ActionDescriptor.EndpointMetadata;
        var input = metadata.OfType<EndpointInput>().LastOrDefault();
        operation.Parameters = [.. (input?.Query ?? []).Select(name => CreateParameter(name, ParameterLocation.Query))];
        if (context.Description.RelativePath!.Contains("check}", StringComparison.Ordinal))
        {
            operation.Parameters.Add(CreateParameter("check", ParameterLocation.Path));
        }

        if (input?.Body is { } example)
        {
            var json = new OpenApiMediaType
            {
                Schema = new OpenApiSchema { Type = JsonSchemaType.Object },
                Example = JsonNode.Parse(example),
            };
            operation.RequestBody = new OpenApiRequestBody
            {
                Content = new Dictionary<string, IOpenApiMediaType> { ["application/json"] = json },
            };
        }

        if (metadata.OfType<AccessLevel>().LastOrDefault() != AccessLevel.Public)
        {
            operation.Security = [new() { [new OpenApiSecuritySchemeReference(Scheme, context.Document)] = [] }];
            foreach (var code in (int[])[400, 401, 403, 429, 503])
            {
                var response = new OpenApiResponse { Description = ReasonPhrases.GetReasonPhrase(code) };
                operation.Responses!.TryAdd($"{code}", response);
            }
        }

        return Task.CompletedTask;
    }

    private static OpenApiParameter CreateParameter(string name, ParameterLocation location) =>
        new()
        {
            Name = name,
            In = location,
            Required = location == ParameterLocation.Path,
            Schema = new OpenApiSchema { Type = JsonSchemaType.String },
        };
}

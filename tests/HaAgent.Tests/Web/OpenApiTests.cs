using HaAgent.Testing;
using HaAgent.Web.Api;
using HaAgent.Web.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.OpenApi;

namespace HaAgent.Tests.Web;

/// <summary>Generates the OpenAPI description here, so that the agent does not have to contain the generator.</summary>
public class OpenApiTests
{
    private const string UpdateVariable = "HAAGENT_UPDATE_OPENAPI";

    private static readonly string PublishedFile = Path.Join(
        Checkout.RootDirectory,
        "src/HaAgent/Web/Assets/openapi.json"
    );

    [Fact]
    public async Task PublishedDescriptionMatchesTheRoutes()
    {
        var generated = await GenerateAsync(TestContext.Current.CancellationToken);
        if (Environment.GetEnvironmentVariable(UpdateVariable) == "1")
        {
            File.WriteAllText(PublishedFile, generated);
        }

        Assert.True(
            File.ReadAllText(PublishedFile) == generated,
            $"openapi.json is outdated. Run: {UpdateVariable}=1 dotnet test tests/HaAgent.Tests --filter OpenApiTests"
        );
    }

    private static async Task<string> GenerateAsync(CancellationToken cancellationToken)
    {
        // No request is handled, so the routes need none of their dependencies.
        var api = new WebEndpoints(null!, null!, null!, null!, cancellationToken);
        var builder = WebListener.CreateBuilder(api);
        builder.Services.AddOpenApi();
        await using var application = builder.Build();
        api.Map(application);
        application.Urls.Add("http://127.0.0.1:0");
        await application.StartAsync(cancellationToken);

        var provider = application.Services.GetRequiredKeyedService<IOpenApiDocumentProvider>("v1");
        var document = await provider.GetOpenApiDocumentAsync(cancellationToken);
        document.Info = new() { Title = "HaAgent web page", Version = "1" };
        document.Servers = [new() { Url = "." }];
        AddAuthentication(document);
        return await document.SerializeAsJsonAsync(OpenApiSpecVersion.OpenApi3_1, cancellationToken) + "\n";
    }

    private static void AddAuthentication(OpenApiDocument document)
    {
        const string Scheme = "restapi";
        document.AddComponent<IOpenApiSecurityScheme>(
            Scheme,
            new OpenApiSecurityScheme
            {
                Type = SecuritySchemeType.Http,
                Scheme = "basic",
                Description = "The credentials in restapi.authentication. restapi.verify_client also applies.",
            }
        );
        var actions = document.Paths.Values.Select(path => path.Operations?.GetValueOrDefault(HttpMethod.Post));
        foreach (var action in actions.OfType<OpenApiOperation>())
        {
            action.Security = [new() { [new OpenApiSecuritySchemeReference(Scheme, document)] = [] }];
        }
    }
}

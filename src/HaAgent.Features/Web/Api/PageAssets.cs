using System.Reflection;

namespace HaAgent.Features.Web.Api;

/// <summary>Serves the files of the directory <c>Web/Assets</c>, which are embedded in the executable.</summary>
internal static class PageAssets
{
    private const string ResourcePrefix = "web/";

    private static readonly Assembly Executable = typeof(PageAssets).Assembly;

    public static void Map(IEndpointRouteBuilder routes)
    {
        MapFile(routes, "/", ResourcePrefix + "index.html");
        foreach (var resource in Executable.GetManifestResourceNames().Where(IsAsset))
        {
            MapFile(routes, "/" + resource[ResourcePrefix.Length..], resource);
        }
    }

    private static bool IsAsset(string resource) => resource.StartsWith(ResourcePrefix, StringComparison.Ordinal);

    private static void MapFile(IEndpointRouteBuilder routes, string path, string resource)
    {
        RequestDelegate send = context =>
            Results
                .Stream(Executable.GetManifestResourceStream(resource)!, GetContentType(resource))
                .ExecuteAsync(context);
        routes.MapMethods(path, [HttpMethods.Get, HttpMethods.Head], send).ExcludeFromDescription();
    }

    private static string GetContentType(string resource) =>
        Path.GetExtension(resource) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".json" => "application/json",
            ".svg" => "image/svg+xml",
            _ => "text/plain; charset=utf-8",
        };
}

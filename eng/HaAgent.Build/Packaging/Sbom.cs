using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace HaAgent.Build.Packaging;

/// <summary>The software bill of materials of one architecture, in the JSON format of CycloneDX 1.5.</summary>
internal static class Sbom
{
    private static readonly JsonSerializerOptions Format = new()
    {
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static string Render(Release release, NativeBuild build)
    {
        var url = $"pkg:generic/haagent@{release.Version}?arch={build.Target.Name}";
        var product = CreateComponent("application", "haagent", release.Version, url, "MIT");
        var dependencies = new JsonArray([.. build.Bundled.Select(package => JsonValue.Create(package.Url))]);
        var document = new JsonObject
        {
            ["bomFormat"] = "CycloneDX",
            ["specVersion"] = "1.5",
            ["version"] = 1,
            ["metadata"] = new JsonObject
            {
                ["timestamp"] = release.Time.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z",
                ["component"] = product,
            },
            ["components"] = new JsonArray([.. build.Bundled.Select(Describe)]),
            ["dependencies"] = new JsonArray(new JsonObject { ["ref"] = url, ["dependsOn"] = dependencies }),
        };
        return document.ToJsonString(Format) + "\n";
    }

    private static JsonObject Describe(BundledPackage package)
    {
        var type = package.IsRuntime ? "framework" : "library";
        var component = CreateComponent(type, package.Id, package.Version, package.Url, package.License);
        component["copyright"] = package.Copyright;
        if (package.Hash is { } hash)
        {
            component["hashes"] = new JsonArray(new JsonObject { ["alg"] = "SHA-512", ["content"] = hash });
        }

        return component;
    }

    private static JsonObject CreateComponent(string type, string name, string version, string url, string license) =>
        new()
        {
            ["type"] = type,
            ["bom-ref"] = url,
            ["name"] = name,
            ["version"] = version,
            ["purl"] = url,
            ["licenses"] = new JsonArray(new JsonObject { ["expression"] = license }),
        };
}

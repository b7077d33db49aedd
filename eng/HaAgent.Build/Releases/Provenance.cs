using System.Text.Json.Nodes;
using HaAgent.Build.Common;
using HaAgent.Build.Packaging;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Releases;

/// <summary>An in-toto statement with SLSA provenance, both in version 1.</summary>
/// <param name="commit">The commit from which everything is built, or null if that is not certain.</param>
internal sealed class Provenance(ReleaseOptions options, string? commit, string sdkVersion)
{
    /// <summary>Records the state of the sources before the build.</summary>
    /// <exception cref="BuildException">The sources are not a git repository.</exception>
    public static async Task<Provenance> CollectAsync(ReleaseOptions options, CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        var isCommitted = await RunAsync("git", "status", "--porcelain") == "";
        var commit = isCommitted && !options.NoCompile ? await RunAsync("git", "rev-parse", "HEAD") : null;
        if (commit is null)
        {
            Console.WriteLine("The provenance will name no commit, because of --no-compile or uncommitted changes.");
        }

        return new Provenance(options, commit, await RunAsync("dotnet", "--version"));

        async Task<string> RunAsync(string program, params string[] arguments) =>
            (await scope.RunQuietlyAsync(new Invocation(program, arguments), cancellation)).Trim();
    }

    /// <summary>Writes the statement about the files of a directory, and returns its path.</summary>
    public string Write(string directory)
    {
        var subjects = Directory
            .GetFiles(directory)
            .Order(StringComparer.Ordinal)
            .Select(file => Describe(Path.GetFileName(file), "sha256", Checksums.Hash(file)));
        var buildType = $"{options.Address}/develop/release.html";
        var builder = Environment.GetEnvironmentVariable("GITHUB_WORKFLOW_REF") is { } workflow
            ? $"{Environment.GetEnvironmentVariable("GITHUB_SERVER_URL")}/{workflow}"
            : $"{buildType}#build-a-release-by-hand";
        var definition = new JsonObject
        {
            ["buildType"] = buildType,
            ["externalParameters"] = new JsonObject
            {
                ["url"] = options.Address,
                ["architectures"] = string.Join(' ', options.Targets.Select(target => target.Name)),
                ["image"] = options.Image,
                ["baseImage"] = options.BaseImage,
            },
            ["internalParameters"] = new JsonObject { ["dotnetSdk"] = sdkVersion },
            ["resolvedDependencies"] = commit is null ? [] : new JsonArray(Describe("source", "gitCommit", commit)),
        };
        var statement = new JsonObject
        {
            ["_type"] = "https://in-toto.io/Statement/v1",
            ["subject"] = new JsonArray([.. subjects]),
            ["predicateType"] = "https://slsa.dev/provenance/v1",
            ["predicate"] = new JsonObject
            {
                ["buildDefinition"] = definition,
                ["runDetails"] = new JsonObject { ["builder"] = new JsonObject { ["id"] = builder } },
            },
        };
        var path = Path.Join(directory, "provenance.json");
        File.WriteAllText(path, $"{statement}\n");
        return path;
    }

    private static JsonObject Describe(string name, string algorithm, string digest) =>
        new()
        {
            ["name"] = name,
            ["digest"] = new JsonObject { [algorithm] = digest },
        };
}

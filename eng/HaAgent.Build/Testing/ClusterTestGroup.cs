using System.Text.Json.Nodes;

namespace HaAgent.Build.Testing;

/// <summary>
/// End-to-end tests that run in one process, one after another: a class, or all classes that share a cluster.
/// </summary>
/// <param name="Name">The name of the class without its namespace, or that of the shared cluster.</param>
/// <param name="Classes">The full names of the classes.</param>
/// <param name="RunsAlone">Whether no other group may run at the same time.</param>
internal sealed record ClusterTestGroup(string Name, IReadOnlyList<string> Classes, bool RunsAlone)
{
    /// <summary>Groups the tests that the xUnit.net runner prints for <c>-list full/json</c>.</summary>
    /// <returns>
    /// The groups in alphabetical order. That order mixes the features, so the CPU-bound tests of backups, restores and
    /// upgrades do not all run at the same time.
    /// </returns>
    public static IReadOnlyList<ClusterTestGroup> Parse(string json) =>
        [
            .. from test in JsonNode.Parse(json)!.AsArray()
            group test by GetTrait(test, "SharedCluster") ?? GetClass(test).Split('.')[^1] into tests
            orderby tests.Key
            select new ClusterTestGroup(
                tests.Key,
                [.. tests.Select(GetClass).Distinct()],
                RunsAlone: tests.Any(test => GetTrait(test, "Parallel") == "No")
            ),
        ];

    private static string GetClass(JsonNode test) => (string)test["Class"]!;

    private static string? GetTrait(JsonNode test, string name) => (string?)test["Traits"]?[name]?[0];
}

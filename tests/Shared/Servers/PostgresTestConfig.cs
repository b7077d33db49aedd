using System.Text.Json.Nodes;

namespace HaAgent.Shared.Servers;

/// <summary>Builds configuration documents for tests.</summary>
internal static class PostgresTestConfig
{
    /// <summary>Returns a local configuration with only the required settings.</summary>
    public static JsonObject CreateMinimal() =>
        new()
        {
            ["postgresql"] = new JsonObject { ["listen"] = "127.0.0.1:5432", ["data_dir"] = "/data/a" },
        };

    /// <summary>Returns a dynamic configuration that sets these PostgreSQL parameters.</summary>
    public static JsonObject WithParameters(params (string Name, string Value)[] parameters) =>
        new()
        {
            ["postgresql"] = new JsonObject
            {
                ["parameters"] = new JsonObject(
                    parameters.Select(pair => KeyValuePair.Create(pair.Name, (JsonNode?)pair.Value))
                ),
            },
        };
}

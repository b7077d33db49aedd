using System.Text.Json;
using System.Text.Json.Nodes;

namespace HaAgent.Model.Formats;

/// <summary>
/// Implements Python's truth test, which Patroni applies to many settings. Null, false, zero and empty values are
/// false.
/// </summary>
public static class PythonTruth
{
    public static bool IsTruthy(JsonNode? node) =>
        node switch
        {
            null => false,
            JsonObject map => map.Count > 0,
            JsonArray array => array.Count > 0,
            _ => node.GetValueKind() switch
            {
                JsonValueKind.String => node.GetValue<string>().Length > 0,
                JsonValueKind.Number => ValueParsers.ParseReal(node) is not 0,
                JsonValueKind.True => true,
                _ => false,
            },
        };
}

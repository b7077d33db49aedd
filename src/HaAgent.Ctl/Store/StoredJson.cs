using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Ctl.Store;

/// <summary>JSON objects from the store. If a key occurs twice, the last value is used, as Patroni does.</summary>
internal static class StoredJson
{
    /// <returns>Empty when the text is not a JSON object.</returns>
    public static JsonObject Object(string json) => JsonInput.ParseObject(json, allowDuplicates: true) ?? [];
}

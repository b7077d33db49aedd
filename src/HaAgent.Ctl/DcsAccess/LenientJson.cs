using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.DcsAccess;

/// <summary>
/// Parses JSON from the DCS or from a member. As in Patroni, the last value of a duplicate key is used.
/// </summary>
internal static class LenientJson
{
    /// <summary>Returns the parsed object, or an empty one if the text is not a JSON object.</summary>
    public static JsonObject ParseObject(string json) => JsonInput.ParseObject(json, allowDuplicates: true) ?? [];
}

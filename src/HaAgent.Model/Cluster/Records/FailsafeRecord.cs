using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>Reads and writes the <c>failsafe</c> key, which maps member names to REST API URLs.</summary>
public static class FailsafeRecord
{
    /// <summary>Returns the URLs by member name, or null if the value is unreadable.</summary>
    public static ImmutableSortedDictionary<string, string>? Read(RecordValue key, RecordProblems problems)
    {
        if (problems.ReadObject(key, Validate) is not { } record)
        {
            return null;
        }

        var urls = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var member in record.EnumerateObject())
        {
            urls[member.Name] = member.Value.GetText() ?? "";
        }

        return urls.ToImmutable();
    }

    /// <summary>Returns the body of <c>POST /failsafe</c>: the leader's name, addresses and slot positions.</summary>
    public static string WriteRequest(
        NodeName leader,
        string connUrl,
        string apiUrl,
        IEnumerable<KeyValuePair<string, Lsn>> slots
    ) =>
        JsonText.Compact(
            new JsonObject
            {
                ["name"] = leader.Value,
                ["conn_url"] = connUrl,
                ["api_url"] = apiUrl,
                ["slots"] = SlotPositionsRecord.ToJson(slots),
            }
        );

    /// <summary>Returns the JSON for the <c>/failsafe</c> key.</summary>
    /// <param name="apiUrls">The API URLs by member name, including this node, in output order.</param>
    public static string Write(IEnumerable<KeyValuePair<string, string>> apiUrls) =>
        JsonText.Compact(apiUrls.ToJsonObject(member => member.Key, member => member.Value));

    private static string? Validate(JsonElement record) =>
        record.EnumerateObject().All(IsValidEntry) ? null : "an entry is not a member name with a URL";

    private static bool IsValidEntry(JsonProperty entry) =>
        PrintableText.IsName(entry.Name)
        && entry.Value.ValueKind is JsonValueKind.String or JsonValueKind.Null
        && MemberUrl.IsSafeApiUrl(entry.Value.GetString() ?? "");
}

using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Cluster.Records;

/// <summary>The value of <c>failsafe</c>: whom a leader without a store must ask.</summary>
public static class FailsafeRecordWriter
{
    /// <summary>The body of <c>POST /failsafe</c>: who asks, and where its slots stand.</summary>
    public static string Question(NodeIdentity asks, string apiUrl, IEnumerable<KeyValuePair<string, Lsn>> slots)
    {
        ArgumentNullException.ThrowIfNull(asks);
        var positions = new JsonObject(
            slots.Select(slot => KeyValuePair.Create(slot.Key, (JsonNode?)slot.Value.Value))
        );
        return JsonText.Compact(
            new JsonObject
            {
                ["name"] = asks.Name.Value,
                ["conn_url"] = asks.ConnUrl,
                ["api_url"] = apiUrl,
                ["slots"] = positions,
            }
        );
    }

    /// <param name="apiUrls">Member name to API URL, in the order to be written; the own name included.</param>
    public static string Write(IEnumerable<KeyValuePair<string, string>> apiUrls)
    {
        var record = new JsonObject();
        foreach (var (name, url) in apiUrls)
        {
            record[name] = url;
        }

        return JsonText.Compact(record);
    }
}

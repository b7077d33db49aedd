using System.Text.Json.Nodes;
using HaAgent.Core.Formats;
using HaAgent.Core.Model;

namespace HaAgent.Core.Cluster.Records;

/// <summary>
/// Serializes the <c>/failsafe</c> key and the body of <c>POST /failsafe</c>. During a DCS outage, the leader stays
/// primary only if every member listed in the key acknowledges that request.
/// </summary>
public static class FailsafeRecordWriter
{
    /// <summary>Returns the body of <c>POST /failsafe</c>: the leader's name, addresses and slot positions.</summary>
    public static string WriteRequest(NodeIdentity leader, string apiUrl, IEnumerable<KeyValuePair<string, Lsn>> slots)
    {
        ArgumentNullException.ThrowIfNull(leader);
        var positions = new JsonObject(
            slots.Select(slot => KeyValuePair.Create(slot.Key, (JsonNode?)slot.Value.Value))
        );
        return JsonText.Compact(
            new JsonObject
            {
                ["name"] = leader.Name.Value,
                ["conn_url"] = leader.ConnUrl,
                ["api_url"] = apiUrl,
                ["slots"] = positions,
            }
        );
    }

    /// <summary>Returns the JSON for the <c>/failsafe</c> key.</summary>
    /// <param name="apiUrls">The API URLs by member name, including this node, in output order.</param>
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

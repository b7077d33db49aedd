using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>
/// Renders the JSON responses of <c>GET /cluster</c>, <c>GET /history</c> and <c>GET /failsafe</c> from the cluster
/// state.
/// </summary>
internal static class ClusterDocument
{
    private const int DefaultPostgresPort = 5432;

    private static readonly string[] AsStored =
    [
        "pending_restart",
        "pending_restart_reason",
        "scheduled_restart",
        "tags",
    ];

    public static byte[] Render(ClusterState cluster, string scope, HaSettings? inForce)
    {
        var modes = ClusterModes.From(cluster.Config, inForce);
        var members = cluster.Members.OrderBy(member => member.Name.Value, StringComparer.Ordinal);
        var document = new JsonObject
        {
            ["members"] = new JsonArray([.. members.Select(member => Describe(member, cluster, modes))]),
        };
        if (modes.Pause)
        {
            document["pause"] = true;
        }

        if (cluster.Failover is { ScheduledAt: { } at } failover)
        {
            var scheduled = new JsonObject { ["at"] = IsoTime.Text(at) };
            AddIfNamed(scheduled, "from", failover.Leader);
            AddIfNamed(scheduled, "to", failover.Candidate);
            document["scheduled_switchover"] = scheduled;
        }

        document["scope"] = scope;
        return JsonText.SpacedBytes(document);
    }

    public static byte[] RenderHistory(ClusterState cluster)
    {
        var lines = new JsonArray();
        foreach (var line in cluster.History ?? [])
        {
            var items = new JsonArray(line.ParentTimeline.Value, line.SwitchPoint.Value, line.Reason);
            if (line.Timestamp is not null)
            {
                items.Add((JsonNode)line.Timestamp);
                if (line.NewLeader is not null)
                {
                    items.Add((JsonNode)line.NewLeader);
                }
            }

            lines.Add((JsonNode)items);
        }

        return JsonText.SpacedBytes(lines);
    }

    public static byte[] RenderFailsafe(IEnumerable<KeyValuePair<string, string>> members)
    {
        var document = new JsonObject();
        foreach (var (name, url) in members)
        {
            document[name] = url;
        }

        return JsonText.SpacedBytes(document);
    }

    private static JsonObject Describe(Member member, ClusterState cluster, ClusterModes modes)
    {
        var stored = JsonInput.ParseObject(member.Raw, allowDuplicates: true) ?? [];
        var leads = cluster.LeaderName == member.Name && !member.Name.IsNobody;
        var role = Role(member, leads, cluster, modes);
        var published =
            stored["state"] is JsonValue state && state.GetValueKind() == JsonValueKind.String
                ? state.GetValue<string>()
                : "";
        var described = new JsonObject
        {
            ["name"] = member.Name.Value,
            ["role"] = role,
            ["state"] = role == "leader" ? published : member.ReplicationState ?? published,
            ["api_url"] = member.ApiUrl,
        };
        if (Uri.TryCreate(member.ConnUrl, UriKind.Absolute, out var url) && url.Host.Length > 0)
        {
            described["host"] = url.Host.Trim('[', ']');
            described["port"] = url.Port > 0 ? url.Port : DefaultPostgresPort;
        }

        if (member.Timeline.IsKnown)
        {
            described["timeline"] = member.Timeline.Value;
        }

        foreach (var name in AsStored)
        {
            if (stored.TryGetPropertyValue(name, out var value))
            {
                described[name] = value?.DeepClone();
            }
        }

        MaskPendingValues(described["pending_restart_reason"] as JsonObject ?? []);
        if (!leads)
        {
            AddPosition(described, "receive_lag", "receive_lsn", member.ReceiveLsn, cluster.Status.Optime);
            AddPosition(described, "replay_lag", "replay_lsn", member.ReplayLsn, cluster.Status.Optime);
            AddPosition(described, "lag", "lsn", member.Position, cluster.Status.Optime);
        }

        return described;
    }

    private static void MaskPendingValues(JsonObject reasons)
    {
        foreach (var (parameter, change) in reasons)
        {
            foreach (var key in (string[])["old_value", "new_value"])
            {
                if ((change as JsonObject)?[key] is JsonValue value && value.TryGetValue<string>(out var text))
                {
                    change![key] = SecretMask.Parameter(parameter, text);
                }
            }
        }
    }

    private static string Role(Member member, bool leads, ClusterState cluster, ClusterModes modes)
    {
        if (leads)
        {
            return modes.StandbyCluster ? "standby_leader" : "leader";
        }

        if (modes.CountsAsSynchronous(cluster.Sync, member.Name.Value))
        {
            return modes.Quorum ? "quorum_standby" : "sync_standby";
        }

        return "replica";
    }

    private static void AddPosition(JsonObject described, string lagName, string lsnName, Lsn position, Lsn ofCluster)
    {
        described[lagName] = position.IsKnown ? Math.Max(0, ofCluster.AheadOf(position).Value) : (JsonNode)"unknown";
        described[lsnName] = position.IsKnown ? position.ToString() : "unknown";
    }

    private static void AddIfNamed(JsonObject document, string key, NodeName name)
    {
        if (!name.IsNobody)
        {
            document[key] = name.Value;
        }
    }
}

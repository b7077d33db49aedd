using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;

namespace HaAgent.Rest.Status;

/// <summary>
/// Renders the JSON responses of <c>GET /cluster</c>, <c>GET /history</c> and <c>GET /failsafe</c> from the cluster
/// state.
/// </summary>
internal static class ClusterDocument
{
    private const int DefaultPostgresPort = 5432;

    private static readonly string[] CopiedMemberFields =
    [
        "pending_restart",
        "pending_restart_reason",
        "scheduled_restart",
        "tags",
    ];

    public static byte[] Render(ClusterState cluster, string scope, HaSettings? effectiveSettings)
    {
        var modes = ClusterModes.FromConfig(cluster.Config, effectiveSettings);
        var members = cluster.Members.OrderBy(member => member.Name.Value, StringComparer.Ordinal);
        var document = new JsonObject
        {
            ["members"] = new JsonArray([.. members.Select(member => DescribeMember(member, cluster, modes))]),
        };
        if (modes.IsPaused)
        {
            document["pause"] = true;
        }

        if (cluster.Failover is { ScheduledAt: { } at } failover)
        {
            var scheduled = new JsonObject { ["at"] = IsoTime.Format(at) };
            AddIfSet(scheduled, "from", failover.Leader);
            AddIfSet(scheduled, "to", failover.Candidate);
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

    private static JsonObject DescribeMember(Member member, ClusterState cluster, ClusterModes modes)
    {
        var memberRecord = JsonInput.ParseObject(member.Raw, allowDuplicates: true) ?? [];
        var isLeader = cluster.LeaderName == member.Name && !member.Name.IsNone;
        var leadsAsPrimary = isLeader && !modes.IsStandbyCluster;
        var publishedState =
            memberRecord["state"] is JsonValue state && state.GetValueKind() == JsonValueKind.String
                ? state.GetValue<string>()
                : "";
        var memberJson = new JsonObject
        {
            ["name"] = member.Name.Value,
            ["role"] = GetRole(member, isLeader, cluster, modes),
            ["state"] = leadsAsPrimary ? publishedState : member.ReplicationStateText ?? publishedState,
            ["api_url"] = member.ApiUrl,
        };
        if (Uri.TryCreate(member.ConnUrl, UriKind.Absolute, out var url) && url.Host.Length > 0)
        {
            memberJson["host"] = url.Host.Trim('[', ']');
            memberJson["port"] = url.Port > 0 ? url.Port : DefaultPostgresPort;
        }

        if (member.Timeline.IsKnown)
        {
            memberJson["timeline"] = member.Timeline.Value;
        }

        foreach (var name in CopiedMemberFields)
        {
            if (memberRecord.TryGetPropertyValue(name, out var value))
            {
                memberJson[name] = value?.DeepClone();
            }
        }

        MaskPendingRestartSecrets(memberJson["pending_restart_reason"] as JsonObject ?? []);
        if (!isLeader)
        {
            AddLagAndLsn(memberJson, "receive_lag", "receive_lsn", member.ReceiveLsn, cluster.Status.Optime);
            AddLagAndLsn(memberJson, "replay_lag", "replay_lsn", member.ReplayLsn, cluster.Status.Optime);
            AddLagAndLsn(memberJson, "lag", "lsn", member.Position, cluster.Status.Optime);
        }

        return memberJson;
    }

    private static void MaskPendingRestartSecrets(JsonObject reasons)
    {
        foreach (var (parameter, change) in reasons)
        {
            foreach (var key in (string[])["old_value", "new_value"])
            {
                if ((change as JsonObject)?[key] is JsonValue value && value.TryGetValue<string>(out var text))
                {
                    change![key] = SecretMask.MaskParameter(parameter, text);
                }
            }
        }
    }

    public static string GetRole(Member member, bool isLeader, ClusterState cluster, ClusterModes modes)
    {
        if (isLeader)
        {
            return modes.IsStandbyCluster ? "standby_leader" : "leader";
        }

        if (modes.CountsAsSynchronous(cluster.Sync, member.Name.Value))
        {
            return modes.IsQuorum ? "quorum_standby" : "sync_standby";
        }

        return "replica";
    }

    private static void AddLagAndLsn(JsonObject memberJson, string lagName, string lsnName, Lsn position, Lsn leaderLsn)
    {
        memberJson[lagName] = position.IsKnown ? Math.Max(0, leaderLsn.AheadOf(position).Value) : (JsonNode)"unknown";
        memberJson[lsnName] = position.IsKnown ? position.ToString() : "unknown";
    }

    private static void AddIfSet(JsonObject document, string key, NodeName name)
    {
        if (!name.IsNone)
        {
            document[key] = name.Value;
        }
    }
}

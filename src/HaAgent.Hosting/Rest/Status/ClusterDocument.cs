using System.Text.Json.Nodes;
using HaAgent.Diagnostics.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Rest.Status;

/// <summary>
/// Renders the JSON responses of <c>GET /cluster</c>, <c>GET /history</c> and <c>GET /failsafe</c> from the cluster
/// state.
/// </summary>
internal static class ClusterDocument
{
    public static byte[] Render(ClusterState cluster, string scope, HaSettings? effectiveSettings)
    {
        var modes = ClusterModes.FromConfig(cluster.Config, effectiveSettings);
        var members = cluster.Members.Select(member => new ListedMember(member, cluster, modes));
        var document = new JsonObject
        {
            ["members"] = new JsonArray([
                .. members.OrderBy(member => member.Name, StringComparer.Ordinal).Select(DescribeMember),
            ]),
            ["pause"] = JsonText.Flag(modes.IsPaused),
            ["scheduled_switchover"] = cluster.Failover.ScheduledAt is { } at ? Describe(cluster.Failover, at) : null,
            ["scope"] = scope,
        };
        return JsonText.SpacedBytes(document.WithoutNulls());
    }

    public static byte[] RenderHistory(ClusterState cluster) =>
        JsonText.SpacedBytes(HistoryRecord.ToJson(cluster.History ?? []));

    public static byte[] RenderFailsafe(IEnumerable<KeyValuePair<string, string>> members) =>
        JsonText.SpacedBytes(members.ToJsonObject(member => member.Key, member => member.Value));

    private static JsonObject Describe(FailoverRequest request, DateTimeOffset at) =>
        new JsonObject
        {
            ["at"] = IsoTime.Format(at),
            ["from"] = request.Leader.IsNone ? null : request.Leader.Value,
            ["to"] = request.Target,
        }.WithoutNulls();

    private static JsonObject DescribeMember(ListedMember listed)
    {
        var member = listed.Member;
        var json = new JsonObject
        {
            ["name"] = listed.Name,
            ["role"] = listed.Role,
            ["state"] = listed.State,
            ["api_url"] = member.ApiUrl,
            ["site"] = member.Site,
            ["host"] = listed.Address?.Host.ToLowerInvariant(),
            ["port"] = listed.Address?.Port,
            ["timeline"] = member.Timeline.IsKnown ? member.Timeline.Value : null,
            ["pending_restart"] = listed.Record.CopyField("pending_restart"),
            ["pending_restart_reason"] = listed.Record.CopyField("pending_restart_reason"),
            ["scheduled_restart"] = listed.Record.CopyField("scheduled_restart"),
            ["tags"] = listed.Record.CopyField("tags"),
        };
        MaskPendingRestartSecrets(json["pending_restart_reason"] as JsonObject ?? []);
        if (!listed.IsLeader)
        {
            AddLagAndLsn("receive_lag", "receive_lsn", member.ReceiveLsn);
            AddLagAndLsn("replay_lag", "replay_lsn", member.ReplayLsn);
            AddLagAndLsn("lag", "lsn", member.Position);
        }

        return json.WithoutNulls(except: "api_url");

        void AddLagAndLsn(string lagName, string lsnName, Lsn position)
        {
            json[lagName] = position.IsKnown ? listed.GetLag(position) : (JsonNode)"unknown";
            json[lsnName] = position.IsKnown ? position.ToString() : "unknown";
        }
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
}

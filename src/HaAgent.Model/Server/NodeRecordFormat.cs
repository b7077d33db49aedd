using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>Reads and writes the JSON of a <see cref="NodeRecord"/>, for the agent and for <c>haagentctl</c>.</summary>
public static class NodeRecordFormat
{
    /// <summary>The name of the file, after <c>DATA.haagent-</c>.</summary>
    public const string FileName = "record";

    /// <summary>Returns the content of the file.</summary>
    /// <param name="cluster">The namespace and scope, as in <c>/service/demo/</c>.</param>
    public static string Write(NodeRecord record, string cluster)
    {
        var json = new JsonObject
        {
            [FormatVersion.Field] = FormatVersion.Current,
            ["cluster"] = cluster,
            ["system_identifier"] = record.SystemIdentifier,
            ["copy_id"] = record.CopyId,
            ["generation"] = record.Generation,
            ["previous_system_identifier"] = record.PreviousSystemIdentifier,
            ["timeline"] = record.HighestPosition.Timeline.Value,
            ["lsn"] = record.HighestPosition.Lsn.Value,
            ["acknowledged_timeline"] = record.Acknowledged.Timeline.Value,
            ["acknowledged_lsn"] = record.Acknowledged.Lsn.Value,
            ["unverified"] = record.IsUnverified,
            ["newer_history"] = record.HasNewerHistory,
            ["was_unreadable"] = record.WasUnreadable,
            ["abandoned_dcs"] = $"{record.AbandonedDcs:x}",
            ["previous_dcs"] = $"{record.PreviousDcs:x}",
            ["predates_recovery"] = record.PredatesRecovery,
            ["cluster_timeline"] = record.RememberedTimeline.Value,
            ["dcs_cluster_id"] = record.Dcs.ClusterId,
            ["dcs_revision"] = record.Dcs.Version.ToNumber(),
            ["standby_config_revision"] = record.StandbyConfigVersion.ToNumber(),
            ["standby_config_lost"] = record.HasLostStandbyConfig,
            ["allows_takeover"] = record.AllowsTakeover,
            ["sync_leader"] = record.Sync.Leader.ToString(),
            ["sync_quorum"] = record.Sync.Quorum,
            ["sync_standbys"] = new JsonArray([.. record.Sync.Voters.Select(name => JsonValue.Create(name))]),
        };
        if (record.LastingState.Revision > 0)
        {
            json["state"] = JsonNode.Parse(record.LastingState.ToJson());
        }

        if (record.Upstream is { } upstream)
        {
            json["upstream"] = new JsonObject { ["name"] = upstream.Name.Value, ["conn_url"] = upstream.ConnUrl };
        }

        if (record.Dcs.Voters is { } voters)
        {
            json["dcs_voters"] = voters.Ids;
            json["dcs_term"] = voters.Term;
        }

        json["members"] = new JsonArray([.. record.KnownMembers.Select(FormatMember)]);
        json["slots"] = SlotListFormat.Write(record.OwnSlots);
        return json.ToJsonString() + "\n";
    }

    /// <summary>Parses the content of the file. Never throws.</summary>
    /// <param name="json">Null if the file does not exist.</param>
    /// <param name="cluster">The namespace and scope, as in <c>/service/demo/</c>.</param>
    /// <param name="location">The path of the file, for messages.</param>
    public static NodeRecordReading Read(string? json, string cluster, string location)
    {
        if (json is null)
        {
            return new NodeRecordReading.Absent();
        }

        if (!JsonInput.TryParse(json, out var root, out var problem))
        {
            return new NodeRecordReading.Damaged(problem);
        }

        if ((FormatVersion.Check(root, location) ?? FormatVersion.Check(root.GetField("state"), location)) is { } newer)
        {
            return new NodeRecordReading.TooNew(newer);
        }

        try
        {
            var owner = ParseString(root.GetProperty("cluster"));
            return owner == cluster
                ? new NodeRecordReading.Found(Parse(root))
                : new NodeRecordReading.OfOtherCluster(PrintableText.Excerpt(owner));
        }
        catch (Exception e) when (e is KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return new NodeRecordReading.Damaged(e.Message);
        }
    }

    private static NodeRecord Parse(JsonElement root) =>
        new()
        {
            SystemIdentifier = ParseString(root.GetProperty("system_identifier")),
            CopyId = ParseString(root.GetProperty("copy_id")),
            Generation = root.GetInteger("generation") ?? 0,
            LastingState = JsonInput.Deserialize($"{root.GetField("state")}", OperationJson.Default.LastingState)
                ?? LastingState.None,
            PreviousSystemIdentifier = root.GetText("previous_system_identifier") ?? "",
            HighestPosition = new(
                ParseTimeline(root.GetProperty("timeline")),
                new(root.GetProperty("lsn").GetUInt64())
            ),
            Acknowledged = new(root.GetTimeline("acknowledged_timeline"), root.GetLsn("acknowledged_lsn")),
            IsUnverified = root.GetProperty("unverified").GetBoolean(),
            HasNewerHistory = root.GetProperty("newer_history").GetBoolean(),
            WasUnreadable = root.IsTrue("was_unreadable"),
            AbandonedDcs = QuorumRecovery.ParseId(root.GetText("abandoned_dcs")),
            PreviousDcs = QuorumRecovery.ParseId(root.GetText("previous_dcs")),
            PredatesRecovery = root.IsTrue("predates_recovery"),
            RememberedTimeline = ParseTimeline(root.GetProperty("cluster_timeline")),
            Dcs = new(
                root.GetProperty("dcs_cluster_id").GetUInt64(),
                new(root.GetProperty("dcs_revision").GetInt64()),
                ParseVoters(root)
            ),
            StandbyConfigVersion = new(root.GetInteger("standby_config_revision") ?? 0),
            HasLostStandbyConfig = root.IsTrue("standby_config_lost"),
            AllowsTakeover = root.IsTrue("allows_takeover"),
            Sync = new(
                new(ParseString(root.GetProperty("sync_leader"))),
                root.GetProperty("sync_quorum").GetUInt16(),
                [.. root.GetProperty("sync_standbys").EnumerateArray().Select(ParseString)],
                DcsVersion.Absent
            ),
            Upstream = root.TryGetProperty("upstream", out var upstream) ? ParseUpstream(upstream) : null,
            KnownMembers = [.. root.GetItems("members").Select(ParseMember)],
            OwnSlots = [.. ParseOwnSlots(root)],
        };

    /// <summary>A record of version 1.0 lists no slots, but its agent kept one for each member that it lists.</summary>
    private static IEnumerable<PermanentSlot> ParseOwnSlots(JsonElement root) =>
        root.HasField("slots")
            ? SlotListFormat.Read(root.GetItems("slots"))
            : root.GetItems("members").Select(member => new PermanentSlot(ParseMember(member).Name.ToSlotName()));

    private static DcsVoters? ParseVoters(JsonElement root) =>
        root.GetText("dcs_voters") is { } ids ? new(ids, root.GetProperty("dcs_term").GetInt64()) : null;

    private static JsonObject FormatMember(KnownMember member) =>
        new JsonObject
        {
            ["name"] = member.Name.Value,
            ["api_url"] = member.ApiUrl,
            ["tls_key"] = member.TlsKey,
        }.WithoutNulls();

    private static KnownMember ParseMember(JsonElement value) =>
        new(
            new(ParseString(value.GetProperty("name"))),
            ParseString(value.GetProperty("api_url")),
            value.GetText("tls_key")
        );

    private static Upstream? ParseUpstream(JsonElement value)
    {
        var url = ParseString(value.GetProperty("conn_url"));
        return MemberUrl.IsSafeConnUrl(url) ? new Upstream(new(ParseString(value.GetProperty("name"))), url) : null;
    }

    private static Timeline ParseTimeline(JsonElement value)
    {
        var id = value.GetUInt32();
        return id <= Timeline.MaxId ? new Timeline(id) : throw new FormatException("A timeline is out of range.");
    }

    private static string ParseString(JsonElement value) =>
        value.GetString() ?? throw new FormatException("A string is null.");
}

using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Core.Cluster;
using HaAgent.Core.Formats;
using HaAgent.Core.Housekeeping;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Dcs.Records;

/// <summary>Parses a <c>members/NAME</c> key, as written by HaAgent or by any version of Patroni.</summary>
internal static class MemberRecord
{
    private static readonly FieldRule[] Rules =
    [
        FieldRule.Text("conn_url", "a postgres:// URL of printable characters", MemberUrl.IsSafeConnUrl),
        FieldRule.Text("api_url", "a URL of printable characters", MemberUrl.IsSafeApiUrl),
        FieldRule.ShortText("state"),
        FieldRule.ShortText("role"),
        FieldRule.ShortText("version"),
        FieldRule.ShortText("replication_state"),
        FieldRule.Lsn("xlog_location"),
        FieldRule.Lsn("receive_lsn"),
        FieldRule.Lsn("replay_lsn"),
        FieldRule.TimelineId("timeline"),
        new FieldRule("tags", "a JSON object", tags => tags.ValueKind == JsonValueKind.Object),
    ];

    /// <summary>Parses the key.</summary>
    /// <param name="last">The previous result for this member, or null.</param>
    /// <remarks>
    /// If the value is unreadable, the previous addresses and tags are kept, so that replicas keep following the member
    /// and other members still poll it during an election. The role and state are not kept, because a key that was
    /// overwritten manually has no lease and never expires. The member could then appear to be a running primary
    /// forever, which would block every election.
    /// </remarks>
    public static Member Read(NodeName name, StoredKey key, Member? last, RecordProblems problems)
    {
        if (last is { IsUnreadable: false } && WasReadFrom(last, key))
        {
            return last;
        }

        var member = new Member
        {
            Name = name,
            LeaseId = key.Lease,
            KeyVersion = new DcsVersion(key.ModRevision),
        };
        if (
            MemberUrl.IsSafeConnUrl(key.Value)
            && ReadLegacy(member, key.Value) is var legacy
            && MemberUrl.IsSafeApiUrl(legacy.ApiUrl ?? "")
        )
        {
            return legacy;
        }

        if (problems.ReadObject(key, record => FieldRule.Check(record, Rules)) is { } json)
        {
            return Read(member, json) with { Raw = key.Value };
        }

        return member with
        {
            IsUnreadable = true,
            ConnUrl = last?.ConnUrl,
            ApiUrl = last?.ApiUrl,
            Tags = last?.Tags ?? Tags.None,
        };
    }

    /// <summary>Returns whether the key is unchanged since <paramref name="member"/> was parsed from it.</summary>
    private static bool WasReadFrom(Member member, StoredKey key) =>
        member.KeyVersion == new DcsVersion(key.ModRevision) && member.LeaseId == key.Lease && member.Raw == key.Value;

    private static Member Read(Member member, JsonElement record) =>
        member with
        {
            ConnUrl = MemberUrl.BracketIpv6Host(record.GetText("conn_url")),
            ApiUrl = MemberUrl.BracketIpv6Host(record.GetText("api_url")),
            State = WireFormat.ParseState(record.GetText("state")),
            StateText = record.GetText("state") ?? member.StateText,
            Role = WireFormat.ParseRole(record.GetText("role")),
            RoleText = record.GetText("role"),
            Version = record.GetText("version"),
            Tags = record.GetField("tags") is { } tags ? TagsReader.ReadPublished(tags) : Tags.None,
            Position = record.GetLsn("xlog_location"),
            ReceiveLsn = record.GetLsn("receive_lsn"),
            ReplayLsn = record.GetLsn("replay_lsn"),
            Timeline = TolerantJson.GetTimeline(record.GetField("timeline")),
            ReplicationState = WireFormat.ParseReplicationState(record.GetText("replication_state")),
            ReplicationStateText = record.GetText("replication_state"),
            CheckpointAfterPromote = record.GetBool("checkpoint_after_promote"),
            Pause = record.GetBool("pause") ?? false,
            PendingRestart = record.GetBool("pending_restart") ?? false,
            UsableLogicalSlots = GetExtensionFields(record) is { } fields ? ReadUsableLogicalSlots(fields) : null,
            SupportsShortTiming = GetExtensionFields(record) is { } extension && HasShortTimingFeature(extension),
            WalKey = GetExtensionFields(record)?.GetText("wal_key"),
            ReportsDcsRollback = GetExtensionFields(record)?.GetBool("dcs_rollback") ?? false,
            ClusterTimeline = TolerantJson.GetTimeline(GetExtensionFields(record)?.GetField("cluster_timeline")),
            IsDataUnverified = GetExtensionFields(record)?.GetBool("data_unverified") ?? false,
            ShortTtl = TolerantJson.GetInteger(GetExtensionFields(record)?.GetField("ttl"))
                is { } seconds
                    and > 0
                    and < int.MaxValue
                ? TimeSpan.FromSeconds(seconds)
                : null,
        };

    /// <summary>Returns the <c>haagent</c> object, which contains the fields that only HaAgent writes.</summary>
    private static JsonElement? GetExtensionFields(JsonElement record) =>
        record.GetStructure("haagent", JsonValueKind.Object);

    private static ImmutableArray<string> ReadUsableLogicalSlots(JsonElement extension) =>
        extension.GetStructure("logical_slots", JsonValueKind.Array) is { } names
            ? [.. names.EnumerateArray().Select(name => TolerantJson.GetText(name)).OfType<string>()]
            : [];

    private static bool HasShortTimingFeature(JsonElement extension) =>
        extension.GetStructure("features", JsonValueKind.Array) is { } features
        && features
            .EnumerateArray()
            .Any(feature => TolerantJson.GetText(feature) == MemberRecordWriter.ShortTimingFeature);

    /// <summary>
    /// Parses the format of early Patroni versions:
    /// <c>postgres://host:port/db?application_name=http://host:port/patroni</c>.
    /// </summary>
    private static Member ReadLegacy(Member member, string url)
    {
        var queryStart = url.IndexOf('?', StringComparison.Ordinal);
        if (queryStart < 0)
        {
            return member with { ConnUrl = url };
        }

        const string ApiUrlParameterPrefix = "application_name=";
        var parameter = url[(queryStart + 1)..]
            .Split('&')
            .FirstOrDefault(p => p.StartsWith(ApiUrlParameterPrefix, StringComparison.Ordinal));
        return member with
        {
            ConnUrl = url[..queryStart],
            ApiUrl = parameter is null ? null : Uri.UnescapeDataString(parameter[ApiUrlParameterPrefix.Length..]),
        };
    }
}

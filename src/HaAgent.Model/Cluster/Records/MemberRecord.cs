using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>Reads and writes a <c>members/NAME</c> key, as written by HaAgent or by any version of Patroni.</summary>
public static class MemberRecord
{
    /// <summary>The feature flag of a member that supports timing settings below Patroni's minimums.</summary>
    public const string ShortTimingFeature = "short-ttl";

    /// <summary>
    /// The maximum number of invalid settings to publish. The record must stay small, because it is rewritten every
    /// <c>loop_wait</c>.
    /// </summary>
    private const int MaxInvalidSettings = 10;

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
    public static Member Read(NodeName name, RecordValue key, Member? last, RecordProblems problems)
    {
        if (last is { IsUnreadable: false } && WasReadFrom(last, key))
        {
            return last;
        }

        var member = new Member
        {
            Name = name,
            LeaseId = key.Lease,
            KeyVersion = key.Version,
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

    public static string Write(MemberRecordFields fields)
    {
        var record = new JsonObject
        {
            ["conn_url"] = fields.ConnUrl,
            ["api_url"] = fields.ApiUrl,
            ["state"] = WireFormat.StateText(fields.State),
            ["role"] = WireFormat.RoleText(fields.Role),
            ["version"] = ProductVersion.Patroni,
        };
        if (fields.ProxyUrl is { } proxyUrl)
        {
            record["proxy_url"] = proxyUrl;
        }

        if (fields.CheckpointAfterPromoteMissing)
        {
            record["checkpoint_after_promote"] = false;
        }

        if (JsonNode.Parse(fields.TagsJson) is JsonObject { Count: > 0 } tags)
        {
            record["tags"] = tags;
        }

        AddPendingRestart(record, fields.PendingRestart);
        AddPositions(record, fields);
        if (fields.ScheduledRestart is { } scheduled && JsonNode.Parse(scheduled.Json) is JsonObject published)
        {
            if (scheduled.PostmasterStart is { } started)
            {
                published["postmaster_start_time"] = IsoTime.FormatWithSpace(started);
            }

            record["scheduled_restart"] = published;
        }

        if (fields.Pause)
        {
            record["pause"] = true;
        }

        // Patroni ignores the unknown "haagent" field; haagentctl displays its content.
        record["haagent"] = BuildHaAgentFields(fields);
        return JsonText.Compact(record);
    }

    /// <summary>Returns whether the key is unchanged since <paramref name="member"/> was parsed from it.</summary>
    private static bool WasReadFrom(Member member, RecordValue key) =>
        member.KeyVersion == key.Version && member.LeaseId == key.Lease && member.Raw == key.Value;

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
            RunsHaAgent = GetExtensionFields(record) is not null,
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
            UsableLogicalSlots = GetExtensionFields(record) is { } fields ? ReadNames(fields, "logical_slots") : null,
            Slots = ReadNames(GetExtensionFields(record), "slots"),
            SupportsShortTiming = GetExtensionFields(record) is { } extension && HasShortTimingFeature(extension),
            WalKey = GetExtensionFields(record)?.GetText("wal_key"),
            CheckpointerPid = TolerantJson.GetInteger(GetExtensionFields(record)?.GetField("checkpointer_pid")),
            ReportsDcsRollback = GetExtensionFields(record)?.GetBool("dcs_rollback") ?? false,
            ClusterTimeline = TolerantJson.GetTimeline(GetExtensionFields(record)?.GetField("cluster_timeline")),
            IsDataUnverified = GetExtensionFields(record)?.GetBool("data_unverified") ?? false,
            HasWriteFault = GetExtensionFields(record)?.GetBool("write_fault") ?? false,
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

    private static ImmutableArray<string> ReadNames(JsonElement? extension, string field) =>
        extension?.GetStructure(field, JsonValueKind.Array) is { } names
            ? [.. names.EnumerateArray().Select(name => TolerantJson.GetText(name)).OfType<string>()]
            : [];

    private static bool HasShortTimingFeature(JsonElement extension) =>
        extension.GetStructure("features", JsonValueKind.Array) is { } features
        && features.EnumerateArray().Any(feature => TolerantJson.GetText(feature) == ShortTimingFeature);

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

    private static JsonObject BuildHaAgentFields(MemberRecordFields fields)
    {
        var section = new JsonObject
        {
            ["version"] = ProductVersion.Current,
            ["features"] = new JsonArray(ShortTimingFeature),
        };
        if (fields.ShortTtl is { } ttl)
        {
            section["ttl"] = (long)ttl.TotalSeconds;
        }

        if (!fields.ShortTimingBlocker.IsNone)
        {
            section["short_ttl_blocked_by"] = fields.ShortTimingBlocker.Value;
        }

        AddIfAny(section, "logical_slots", fields.UsableLogicalSlots);
        AddIfAny(section, "slots", fields.Slots);
        if (fields.WalKey is { } walKey)
        {
            section["wal_key"] = walKey;
        }

        if (fields.AgentCheckPort is { } agentCheckPort)
        {
            section["agent_check_port"] = agentCheckPort;
        }

        if (fields.CopiedBytes is { } copied)
        {
            section["copied_bytes"] = copied.Value;
        }

        if (fields.Problem is { } problem)
        {
            section["problem"] = PrintableText.Escape(problem); // The text may contain control characters.
        }

        if (!fields.InvalidSettings.IsEmpty)
        {
            var messages = fields
                .InvalidSettings.Take(MaxInvalidSettings)
                .Select(setting => (JsonNode)PrintableText.Escape(setting.Message));
            section["invalid_settings"] = new JsonArray([.. messages]);
        }

        AddRecoveryFields(section, fields);
        return section;
    }

    private static void AddRecoveryFields(JsonObject section, MemberRecordFields fields)
    {
        if (fields.ReportsDcsRollback)
        {
            section["dcs_rollback"] = true;
            section["cluster_timeline"] = fields.ClusterTimeline.Value;
        }

        if (fields.RollbackReports > 0)
        {
            section["dcs_rollback_reports"] = fields.RollbackReports;
        }

        if (fields.HasWriteFault)
        {
            section["write_fault"] = true;
        }

        if (fields.IsDataUnverified)
        {
            section["data_unverified"] = true;
        }

        if (fields.CheckpointerPid is { } pid)
        {
            section["checkpointer_pid"] = pid;
        }
    }

    private static void AddPendingRestart(JsonObject record, ImmutableArray<PendingParameter> pending)
    {
        if (pending.IsDefaultOrEmpty)
        {
            return;
        }

        var reasons = new JsonObject();
        foreach (var parameter in pending)
        {
            reasons[parameter.Name] = new JsonObject
            {
                ["old_value"] = SecretMask.MaskParameter(parameter.Name, parameter.OldValue),
                ["new_value"] = SecretMask.MaskParameter(parameter.Name, parameter.NewValue),
            };
        }

        record["pending_restart"] = true;
        record["pending_restart_reason"] = reasons;
    }

    private static void AddPositions(JsonObject record, MemberRecordFields fields)
    {
        AddIfKnown(record, "xlog_location", fields.XlogLocation);
        AddIfKnown(record, "replay_lsn", fields.ReplayLsn);
        AddIfKnown(record, "receive_lsn", fields.ReceiveLsn);
        if (WireFormat.ReplicationStateText(fields.ReplicationState) is { } replicationState)
        {
            record["replication_state"] = replicationState;
        }

        if (fields.Timeline.IsKnown)
        {
            record["timeline"] = fields.Timeline.Value;
        }
    }

    private static void AddIfAny(JsonObject section, string field, ImmutableArray<string> names)
    {
        if (!names.IsEmpty)
        {
            section[field] = new JsonArray([.. names.Select(name => (JsonNode)name)]);
        }
    }

    private static void AddIfKnown(JsonObject record, string name, Lsn position)
    {
        if (position.IsKnown)
        {
            record[name] = position.Value;
        }
    }
}

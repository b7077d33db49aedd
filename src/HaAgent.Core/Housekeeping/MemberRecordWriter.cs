using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Core.Formats;
using HaAgent.Core.Model;
using HaAgent.Core.Requests;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Housekeeping;

/// <summary>
/// The fields of this node's member record in the DCS. An optional field that is null, empty, false or unknown is
/// omitted from the record.
/// </summary>
public sealed record MemberRecordFields
{
    /// <summary>The PostgreSQL URL, <c>postgres://host:port/database</c>, without credentials.</summary>
    public required string ConnUrl { get; init; }

    /// <summary>The REST API URL, <c>http://host:port/patroni</c>.</summary>
    public required string ApiUrl { get; init; }
    public required PostgresState State { get; init; }
    public required PostgresRole Role { get; init; }

    /// <summary>Null unless <c>postgresql.proxy_address</c> is set.</summary>
    public string? ProxyUrl { get; init; }

    /// <summary>
    /// Whether this node is the leader and has not completed its first checkpoint since the promotion. Published as
    /// <c>checkpoint_after_promote: false</c>.
    /// </summary>
    public bool CheckpointAfterPromoteMissing { get; init; }

    /// <summary>The effective tags, a JSON object; <c>{}</c> for none.</summary>
    public string TagsJson { get; init; } = "{}";
    public ImmutableArray<PendingParameter> PendingRestart { get; init; } = [];

    /// <summary>The flush LSN of a primary, or the greater of a standby's receive LSN and replay LSN.</summary>
    public Lsn XlogLocation { get; init; }
    public Lsn ReplayLsn { get; init; }
    public Lsn ReceiveLsn { get; init; }

    public ReplicationState ReplicationState { get; init; }
    public Timeline Timeline { get; init; }
    public ScheduledRestart? ScheduledRestart { get; init; }
    public bool Pause { get; init; }

    /// <summary>The <c>ttl</c> if this member uses timing settings below Patroni's minimums; otherwise null.</summary>
    public TimeSpan? ShortTtl { get; init; }

    /// <summary>The member whose lack of support keeps this member from using the configured short timing.</summary>
    public NodeName ShortTimingBlocker { get; init; }

    /// <summary>The logical slots of which this replica has a usable copy.</summary>
    public ImmutableArray<string> UsableLogicalSlots { get; init; } = [];

    /// <inheritdoc cref="HaAgent.Core.Cluster.Member.WalKey"/>
    public string? WalKey { get; init; }

    /// <summary>The size of the data directory during replica creation; otherwise null.</summary>
    public ByteCount? CopiedBytes { get; init; }

    /// <summary>A problem that may need an operator's attention; null if there is none.</summary>
    public string? Problem { get; init; }

    /// <inheritdoc cref="HaSettings.InvalidSettings"/>
    public ImmutableArray<InvalidSetting> InvalidSettings { get; init; } = [];

    /// <inheritdoc cref="HaAgent.Core.Cluster.Member.ReportsDcsRollback"/>
    public bool ReportsDcsRollback { get; init; }

    /// <inheritdoc cref="HaAgent.Core.Cluster.Member.ClusterTimeline"/>
    public Timeline ClusterTimeline { get; init; }

    /// <summary>
    /// On the leader, the number of other members that report a DCS rollback (a restored or wiped DCS). When this
    /// number changes, the leader rewrites its record. That write proves to those members that the leader is alive, and
    /// that its record was not merely restored from a DCS backup.
    /// </summary>
    public int RollbackReports { get; init; }

    /// <inheritdoc cref="HaAgent.Core.Cluster.Member.IsDataUnverified"/>
    public bool IsDataUnverified { get; init; }
}

/// <summary>Serializes the value of a member key.</summary>
public static class MemberRecordWriter
{
    /// <summary>The feature flag of a member that supports timing settings below Patroni's minimums.</summary>
    public const string ShortTimingFeature = "short-ttl";

    /// <summary>
    /// The maximum number of invalid settings to publish. The record must stay small, because it is rewritten every
    /// <c>loop_wait</c>.
    /// </summary>
    private const int MaxInvalidSettings = 10;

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

        if (!fields.UsableLogicalSlots.IsEmpty)
        {
            section["logical_slots"] = new JsonArray([.. fields.UsableLogicalSlots.Select(name => (JsonNode)name)]);
        }

        if (fields.WalKey is { } walKey)
        {
            section["wal_key"] = walKey;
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

        if (fields.ReportsDcsRollback)
        {
            section["dcs_rollback"] = true;
            section["cluster_timeline"] = fields.ClusterTimeline.Value;
        }

        if (fields.RollbackReports > 0)
        {
            section["dcs_rollback_reports"] = fields.RollbackReports;
        }

        if (fields.IsDataUnverified)
        {
            section["data_unverified"] = true;
        }

        return section;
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
                ["old_value"] = parameter.OldValue,
                ["new_value"] = parameter.NewValue,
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

    private static void AddIfKnown(JsonObject record, string name, Lsn position)
    {
        if (position.IsKnown)
        {
            record[name] = position.Value;
        }
    }
}

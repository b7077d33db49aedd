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
        FieldRule.ShortText("site"),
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
        if (problems.ReadObject(key, record => FieldRule.Check(record, Rules)) is { } json)
        {
            return Read(member, json) with { Raw = key.Value };
        }

        return member with
        {
            IsUnreadable = true,
            ConnUrl = last?.ConnUrl,
            ApiUrl = last?.ApiUrl,
            Site = last?.Site,
            Tags = last?.Tags ?? Tags.None,
        };
    }

    /// <summary>Returns the JSON for the key.</summary>
    public static string Write(MemberRecordFields fields)
    {
        var record = new JsonObject
        {
            ["conn_url"] = fields.ConnUrl,
            ["api_url"] = fields.ApiUrl,
            ["state"] = WireFormat.StateText(fields.State),
            ["role"] = WireFormat.RoleText(fields.Role),
            ["version"] = ProductVersion.Patroni,
            ["proxy_url"] = fields.ProxyUrl,
            ["site"] = fields.Site,
            ["checkpoint_after_promote"] = fields.CheckpointAfterPromoteMissing ? false : null,
            ["tags"] = JsonText.NonEmpty(JsonNode.Parse(fields.TagsJson)),
            ["pending_restart"] = JsonText.Flag(!fields.PendingRestart.IsDefaultOrEmpty),
            ["pending_restart_reason"] = DescribePendingRestart(fields.PendingRestart),
            ["xlog_location"] = fields.XlogLocation.IsKnown ? fields.XlogLocation.Value : null,
            ["replay_lsn"] = fields.ReplayLsn.IsKnown ? fields.ReplayLsn.Value : null,
            ["receive_lsn"] = fields.ReceiveLsn.IsKnown ? fields.ReceiveLsn.Value : null,
            ["replication_state"] = WireFormat.ReplicationStateText(fields.ReplicationState),
            ["timeline"] = fields.Timeline.IsKnown ? fields.Timeline.Value : null,
            ["scheduled_restart"] = JsonInput.Parse(fields.ScheduledRestart?.Json).CopyField(),
            ["pause"] = JsonText.Flag(fields.Pause),
            ["haagent"] = BuildHaAgentFields(fields), // Patroni ignores this field.
        };
        if (
            record["scheduled_restart"] is JsonObject restart
            && fields.ScheduledRestart?.PostmasterStart is { } started
        )
        {
            restart["postmaster_start_time"] = IsoTime.FormatWithSpace(started);
        }

        return JsonText.Compact(record.WithoutNulls());
    }

    /// <summary>Returns <c>pending_restart_reason</c> with secrets masked; null if no restart is pending.</summary>
    public static JsonObject? DescribePendingRestart(ImmutableArray<PendingParameter> pending) =>
        pending.IsDefaultOrEmpty
            ? null
            : pending.ToJsonObject(
                parameter => parameter.Name,
                parameter => new JsonObject
                {
                    ["old_value"] = SecretMask.MaskParameter(parameter.Name, parameter.OldValue),
                    ["new_value"] = SecretMask.MaskParameter(parameter.Name, parameter.NewValue),
                }
            );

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
            Site = record.GetText("site"),
            RunsHaAgent = record.IsObject("haagent"),
            Tags = TagsReader.ReadPublished(record.GetField("tags")),
            Position = record.GetLsn("xlog_location"),
            ReceiveLsn = record.GetLsn("receive_lsn"),
            ReplayLsn = record.GetLsn("replay_lsn"),
            Timeline = record.GetTimeline("timeline"),
            ReplicationState = WireFormat.ParseReplicationState(record.GetText("replication_state")),
            ReplicationStateText = record.GetText("replication_state"),
            CheckpointAfterPromote = ValueParsers.ParseBool(record.GetText("checkpoint_after_promote")),
            Pause = record.IsTrue("pause"),
            PendingRestart = record.IsTrue("pending_restart"),
            UsableLogicalSlots = record.IsObject("haagent") ? [.. record.GetTexts("haagent", "logical_slots")] : null,
            Slots = [.. record.GetTexts("haagent", "slots")],
            SlotsInUse = [.. SlotListFormat.Read(record.GetItems("haagent", "slots_in_use"))],
            WalKey = record.GetText("haagent", "wal_key"),
            TlsKey = record.GetText("haagent", "tls_key"),
            CheckpointerPid = record.GetInteger("haagent", "checkpointer_pid"),
            ReportsDcsRollback = record.IsTrue("haagent", "dcs_rollback"),
            RememberedTimeline = record.GetTimeline("haagent", "cluster_timeline"),
            HasLostStandbyConfig = record.IsTrue("haagent", "standby_config_lost"),
            IsDataUnverified = record.IsTrue("haagent", "data_unverified"),
            IsExiting = record.IsTrue("haagent", "exiting"),
            HasWriteFault = record.IsTrue("haagent", "write_fault"),
            EarlyTakeover = record.GetText("haagent", "early_takeover"),
            StandbySlot = record.GetText("haagent", "standby_slot"),
            ObservesTakeover = record.IsTrue("haagent", "observes_takeover"),
            ShortTtl = record.GetInteger("haagent", "ttl") is { } seconds and > 0 and < int.MaxValue
                ? TimeSpan.FromSeconds(seconds)
                : null,
        };

    private static JsonObject BuildHaAgentFields(MemberRecordFields fields)
    {
        var invalid = fields.InvalidSettings.Select(setting => PrintableText.Escape(setting.Message));
        return new JsonObject
        {
            ["version"] = ProductVersion.Current,
            ["ttl"] = (long?)fields.ShortTtl?.TotalSeconds,
            ["short_ttl_blocked_by"] = fields.ShortTimingBlocker.IsNone ? null : fields.ShortTimingBlocker.Value,
            ["logical_slots"] = JsonText.NonEmpty(fields.UsableLogicalSlots.ToJsonArray()),
            ["slots"] = JsonText.NonEmpty(fields.Slots.ToJsonArray()),
            ["slots_in_use"] = JsonText.NonEmpty(SlotListFormat.Write(fields.SlotsInUse)),
            ["wal_key"] = fields.WalKey,
            ["tls_key"] = fields.TlsKey,
            ["copied_bytes"] = fields.CopiedBytes?.Value,
            ["problem"] = fields.Problem is { } problem ? PrintableText.Escape(problem) : null,
            ["invalid_settings"] = JsonText.NonEmpty(invalid.Take(MaxInvalidSettings).ToJsonArray()),
            ["dcs_rollback"] = JsonText.Flag(fields.ReportsDcsRollback),
            ["cluster_timeline"] = fields.ReportsDcsRollback ? fields.RememberedTimeline.Value : null,
            ["dcs_rollback_reports"] = fields.RollbackReports > 0 ? fields.RollbackReports : null,
            ["standby_config_lost"] = JsonText.Flag(fields.HasLostStandbyConfig),
            ["exiting"] = JsonText.Flag(fields.IsExiting),
            ["write_fault"] = JsonText.Flag(fields.HasWriteFault),
            ["data_unverified"] = JsonText.Flag(fields.IsDataUnverified),
            ["early_takeover"] = fields.EarlyTakeover,
            ["standby_slot"] = fields.StandbySlot,
            ["observes_takeover"] = JsonText.Flag(fields.ObservesTakeover),
            ["checkpointer_pid"] = fields.CheckpointerPid,
        }.WithoutNulls();
    }
}

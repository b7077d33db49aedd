using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Core.Reasons;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Rest.Status;

/// <summary>
/// Renders the node status document, which is the body of GET health checks and of <c>GET /patroni</c>. Other members
/// read the document during elections.
/// </summary>
internal static class StatusDocument
{
    /// <summary>
    /// A random value that identifies this process. An agent that finds its own token in a response has reached itself.
    /// Names and addresses cannot prove that, because an agent with a copied configuration has the same ones.
    /// </summary>
    public static readonly string ProcessToken = RandomNumberGenerator.GetHexString(32, lowercase: true);

    private const string UnknownState = "unknown";

    /// <summary>As in Patroni, the length of the log queue is reported only if it exceeds this value.</summary>
    public const int MaxUnreportedLogQueueLength = 2;

    /// <param name="logQueueLength">Log records waiting to be written.</param>
    /// <param name="logRecordsLost">Log records that were not written since the agent started.</param>
    public static byte[] Render(ReportedNodeState node, int logQueueLength, long logRecordsLost)
    {
        var status = node.Status;
        var document = new JsonObject
        {
            ["state"] = node.State is { } state ? WireFormat.StateText(state) : UnknownState,
        };
        AddServer(document, node);
        if (status.IsPaused)
        {
            document["pause"] = true;
        }

        if (node.IsUnlocked)
        {
            document["cluster_unlocked"] = true;
        }

        if (status.IsFailsafeActive)
        {
            document["failsafe_mode_is_active"] = true;
        }

        document["dcs_last_seen"] = status.DcsLastSeen?.ToUnixTimeSeconds() ?? 0;
        if (status.Settings.Tags.Json is var tags and not "{}")
        {
            document["tags"] = JsonNode.Parse(tags);
        }

        if (node.Reading.Directory is DataDirectory.Initialized { SystemIdentifier.Length: > 0 } directory)
        {
            document["database_system_identifier"] = directory.SystemIdentifier;
        }

        AddPendingRestart(document, status);
        AddPatroniSection(document, status.Scope, status.Name.Value);
        if (status.ScheduledRestart is { } scheduled)
        {
            document["scheduled_restart"] = JsonNode.Parse(scheduled.Json);
        }

        if (status.Guard.WatchdogProblem is not null)
        {
            document["watchdog_failed"] = true;
        }

        if (logQueueLength > MaxUnreportedLogQueueLength)
        {
            document["logger_queue_size"] = logQueueLength;
            if (logRecordsLost > 0)
            {
                document["logger_records_lost"] = logRecordsLost;
            }
        }

        document["haagent"] = BuildHaAgentSection(node);
        return JsonText.SpacedBytes(document);
    }

    private static JsonObject BuildHaAgentSection(ReportedNodeState node)
    {
        var status = node.Status;
        var extension = new JsonObject
        {
            ["version"] = ProductVersion.Current,
            ["rule"] = status.RuleId,
            ["reason"] = SecretMask.MaskCredentials(status.ReasonText),
            ["process"] = ProcessToken,
            [PeerStatusParser.ClusterTimelineKey] = status.ClusterTimeline.Value,
            ["timing"] = BuildTiming(status),
        };
        if (status.IneligibilityReason is { } reason)
        {
            extension["may_not_lead"] = reason;
        }

        if (status.Problem is { } problem)
        {
            extension["problem"] = SecretMask.MaskCredentials(problem);
        }

        if (status.WriteFault != WriteFault.None)
        {
            extension[PeerStatusParser.WriteFaultKey] = status.WriteFault.ToLabel();
        }

        if (status.Decision.Reason.Id == ReasonId.FailsafePromiseActive)
        {
            extension[PeerStatusParser.BoundByPromiseKey] = true;
        }

        if (node.Sql is { IsWalReceiverHung: true })
        {
            extension[PeerStatusParser.WalReceiverHungKey] = true;
        }

        if (node.Sql?.ReplayBlocker is { } blocker)
        {
            extension[PeerStatusParser.ReplayBlockerKey] = blocker;
        }

        if (status.AreCommitsBlocked)
        {
            extension["commits_wait"] =
                "no synchronous standby is available to acknowledge commits, and synchronous_mode_strict is on";
        }

        if (node.Reading.CopiedBytes is { } copied)
        {
            extension["copied_bytes"] = copied.Value;
        }

        if (node.Reading.BaseBackup is var (done, total))
        {
            extension["base_backup"] = new JsonObject { ["done_bytes"] = done.Value, ["total_bytes"] = total.Value };
        }

        return extension;
    }

    /// <summary>Returns the configured failover profile and the values that are in force on this member.</summary>
    private static JsonObject BuildTiming(NodeStatus status)
    {
        var settings = status.Settings;
        var timing = new JsonObject
        {
            [FailoverProfile.Key] = settings.Profile.Name,
            ["ttl"] = (long)settings.Ttl.TotalSeconds,
            ["loop_wait"] = (long)settings.LoopWait.TotalSeconds,
            ["retry_timeout"] = (long)settings.RetryTimeout.TotalSeconds,
            ["failsafe_mode"] = settings.Failsafe,
        };
        if (status.TimingObstacle is { } obstacle)
        {
            timing["not_in_force"] = obstacle;
        }

        return timing;
    }

    /// <summary>
    /// Determines whether an HTTP body is this process's status document, another agent's status document, or something
    /// else. Every status document has the JSON key <c>patroni</c>.
    /// </summary>
    public static ApiProbeResult Identify(ReadOnlySpan<byte> body)
    {
        if (body.IndexOf(Encoding.ASCII.GetBytes(ProcessToken)) >= 0)
        {
            return ApiProbeResult.ThisProcess;
        }

        return body.IndexOf("\"patroni\":"u8) >= 0 ? ApiProbeResult.AnotherAgent : ApiProbeResult.Unidentified;
    }

    /// <summary>
    /// Renders the document that is served until the HA loop has published a status. Only the scope and the member name
    /// are known then.
    /// </summary>
    public static byte[] RenderInitial(string scope, string name)
    {
        var document = new JsonObject
        {
            ["state"] = UnknownState,
            ["role"] = WireFormat.RoleText(PostgresRole.Uninitialized),
            ["cluster_unlocked"] = true,
            ["dcs_last_seen"] = 0,
        };
        AddPatroniSection(document, scope, name);
        document["haagent"] = new JsonObject
        {
            ["version"] = ProductVersion.Current,
            ["process"] = ProcessToken,
            [PeerStatusParser.ClusterTimelineKey] = 0,
        };
        return JsonText.SpacedBytes(document);
    }

    private static void AddServer(JsonObject document, ReportedNodeState node)
    {
        if (node.Sql?.PostmasterStartTime is { } started)
        {
            document["postmaster_start_time"] = IsoTime.FormatWithSpace(started);
        }

        document["role"] = WireFormat.RoleText(node.Role);
        if (node.Sql is not { } sql)
        {
            AddReplicationState(document, node);
            return;
        }

        document["server_version"] = node.Reading.ServerVersion;
        AddPosition(document, node, sql);
        if (node.IsQuorumStandby || node.IsSyncStandby)
        {
            document[node.IsQuorumStandby ? "quorum_standby" : "sync_standby"] = true;
        }

        document["timeline"] = sql.Timeline.IsKnown ? sql.Timeline.Value : null;
        AddReplicationState(document, node);
        AddWalSenders(document, sql);
    }

    private static void AddReplicationState(JsonObject document, ReportedNodeState node)
    {
        if (WireFormat.ReplicationStateText(node.DisplayedReplicationState) is { } state)
        {
            document["replication_state"] = state;
        }
    }

    /// <summary>
    /// Adds the WAL position, unless it is unknown or the HA loop withholds it from other members. The position is then
    /// omitted rather than reported as 0, which other members would take for a real LSN (invariant S6 in
    /// docs/invariants.md).
    /// </summary>
    private static void AddPosition(JsonObject document, ReportedNodeState node, SqlReading.Answered sql)
    {
        if (!sql.Position.IsKnown || (sql.InRecovery && node.Status.WithholdsPosition))
        {
            return;
        }

        var replayedAt = sql.ReplayedAt is { } at ? IsoTime.FormatWithSpace(at) : null;
        document["xlog"] = !sql.InRecovery
            ? new JsonObject { ["location"] = sql.Flushed.Value }
            : new JsonObject
            {
                ["received_location"] = node.ReceivedLsn.Value,
                ["replayed_location"] = node.ReplayedLsn.Value,
                ["replayed_timestamp"] = replayedAt,
                ["paused"] = sql.ReplayPaused,
            };
        if (sql.IsReplayingLocalWal)
        {
            document["xlog"]![PeerStatusParser.ReplayingLocalWalKey] = true;
        }
    }

    private static void AddWalSenders(JsonObject document, SqlReading.Answered sql)
    {
        if (sql.WalSenders.IsEmpty)
        {
            return;
        }

        document["replication"] = new JsonArray([
            .. sql.WalSenders.Select(sender => new JsonObject
            {
                ["usename"] = sender.User,
                ["application_name"] = sender.ApplicationName,
                ["client_addr"] = sender.ClientAddress,
                ["state"] = sender.StateText,
                ["sync_state"] = sender.SyncStateText,
                ["sync_priority"] = sender.SyncPriority,
            }),
        ]);
    }

    private static void AddPendingRestart(JsonObject document, NodeStatus status)
    {
        if (status.PendingRestart.IsDefaultOrEmpty)
        {
            return;
        }

        var reasons = new JsonObject();
        foreach (var parameter in status.PendingRestart)
        {
            reasons[parameter.Name] = new JsonObject
            {
                ["old_value"] = SecretMask.MaskParameter(parameter.Name, parameter.OldValue),
                ["new_value"] = SecretMask.MaskParameter(parameter.Name, parameter.NewValue),
            };
        }

        document["pending_restart"] = true;
        document["pending_restart_reason"] = reasons;
    }

    private static void AddPatroniSection(JsonObject document, string scope, string name) =>
        document["patroni"] = new JsonObject
        {
            ["version"] = ProductVersion.Patroni,
            ["scope"] = scope,
            ["name"] = name,
        };
}

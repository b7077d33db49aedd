using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.Rest.Status;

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
        var sql = node.Sql;
        var identifier = (node.Reading.Directory as DataDirectory.Initialized)?.SystemIdentifier;
        var isLogBacklogged = logQueueLength > MaxUnreportedLogQueueLength;
        var document = new JsonObject
        {
            ["state"] = node.State is { } state ? WireFormat.StateText(state) : UnknownState,
            ["postmaster_start_time"] = sql?.PostmasterStartTime is { } at ? IsoTime.FormatWithSpace(at) : null,
            ["role"] = WireFormat.RoleText(node.Role),
            ["server_version"] = sql is null ? null : node.Reading.ServerVersion,
            ["xlog"] = BuildPosition(node),
            ["quorum_standby"] = JsonText.Flag(sql is not null && node.IsQuorumStandby),
            ["sync_standby"] = JsonText.Flag(sql is not null && node.IsSyncStandby),
            ["timeline"] = sql is { Timeline.IsKnown: true } ? sql.Timeline.Value : null,
            ["replication_state"] = WireFormat.ReplicationStateText(node.DisplayedReplicationState),
            ["replication"] = JsonText.NonEmpty(new JsonArray([.. (sql?.WalSenders ?? []).Select(BuildWalSender)])),
            ["pause"] = JsonText.Flag(status.IsPaused),
            ["cluster_unlocked"] = JsonText.Flag(node.IsUnlocked),
            ["failsafe_mode_is_active"] = JsonText.Flag(status.IsFailsafeActive),
            ["dcs_last_seen"] = status.DcsLastSeen?.ToUnixTimeSeconds() ?? 0,
            ["tags"] = JsonText.NonEmpty(JsonNode.Parse(status.Settings.Tags.Json)),
            ["database_system_identifier"] = identifier is "" ? null : identifier,
            ["pending_restart"] = JsonText.Flag(!status.PendingRestart.IsDefaultOrEmpty),
            ["pending_restart_reason"] = MemberRecord.DescribePendingRestart(status.PendingRestart),
            ["site"] = status.View?.Site,
            ["patroni"] = BuildPatroniSection(status.Scope, status.Name.Value),
            ["scheduled_restart"] = JsonInput.Parse(status.ScheduledRestart?.Json).CopyField(),
            ["watchdog_failed"] = JsonText.Flag(status.Guard.WatchdogProblem is not null),
            ["logger_queue_size"] = isLogBacklogged ? logQueueLength : null,
            ["logger_records_lost"] = isLogBacklogged && logRecordsLost > 0 ? logRecordsLost : null,
            ["haagent"] = BuildHaAgentSection(node),
        };

        // Patroni reports the unknown timeline of a running server as null.
        return JsonText.SpacedBytes(document.WithoutNulls(except: sql is null ? null : "timeline"));
    }

    private static JsonObject BuildHaAgentSection(ReportedNodeState node)
    {
        var status = node.Status;
        return new JsonObject
        {
            ["version"] = ProductVersion.Current,
            ["rule"] = status.RuleId,
            ["reason"] = CredentialMask.MaskCredentials(status.ReasonText),
            ["process"] = ProcessToken,
            [PeerStatusParser.ClusterTimelineKey] = status.RememberedTimeline.Value,
            [PeerStatusParser.DcsIdKey] = status.Cluster?.Mark.ClusterId is > 0 and var id ? $"{id:x}" : null,
            ["timing"] = BuildTiming(status),
            ["may_not_lead"] = status.IneligibilityReason,
            ["problem"] = status.Problem is { } problem ? CredentialMask.MaskCredentials(problem) : null,
            [PeerStatusParser.WriteFaultKey] =
                status.WriteFault == WriteFault.None ? null : status.WriteFault.ToLabel(),
            [PeerStatusParser.BoundByPromiseKey] = JsonText.Flag(
                status.Decision.Reason.Id == ReasonId.FailsafePromiseActive
            ),
            [PeerStatusParser.WalReceiverHungKey] = JsonText.Flag(node.Sql is { IsWalReceiverHung: true }),
            [PeerStatusParser.ReplayBlockerKey] = node.Sql?.ReplayBlocker,
            ["commits_wait"] = status.AreCommitsBlocked
                ? "no synchronous standby is available to acknowledge commits"
                : null,
            ["replica_created"] = status.View is { } view ? HasCreatedReplica(view) : null,
            ["copied_bytes"] = node.Reading.CopiedBytes?.Value,
            ["base_backup"] = node.Reading.BaseBackup is { } progress
                ? new JsonObject { ["done_bytes"] = progress.Done.Value, ["total_bytes"] = progress.Total.Value }
                : null,
        }.WithoutNulls();
    }

    /// <remarks>The job of a base backup also starts the server, and records its result only after that.</remarks>
    private static bool HasCreatedReplica(NodeView view) =>
        view.State.Server.HasCreatedReplica || (view.Job?.Spec is JobSpec.BaseBackup && view.Postgres.IsRunning);

    /// <summary>Returns the configured failover profile and the values that are in force on this member.</summary>
    private static JsonObject BuildTiming(NodeStatus status)
    {
        var settings = status.Settings;
        return new JsonObject
        {
            [FailoverProfile.Key] = settings.Profile.Name,
            ["ttl"] = (long)settings.Ttl.TotalSeconds,
            ["loop_wait"] = (long)settings.LoopWait.TotalSeconds,
            ["retry_timeout"] = (long)settings.RetryTimeout.TotalSeconds,
            ["failsafe_mode"] = settings.Failsafe,
            ["not_in_force"] = status.TimingObstacle,
        }.WithoutNulls();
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
            ["patroni"] = BuildPatroniSection(scope, name),
        };
        document["haagent"] = new JsonObject
        {
            ["version"] = ProductVersion.Current,
            ["process"] = ProcessToken,
            [PeerStatusParser.ClusterTimelineKey] = 0,
        };
        return JsonText.SpacedBytes(document);
    }

    /// <summary>
    /// Returns null if the WAL position is unknown or the HA loop withholds it. Other members would take 0 for a real
    /// LSN (invariant S6 in docs/develop/invariants.md).
    /// </summary>
    private static JsonObject? BuildPosition(ReportedNodeState node)
    {
        if (node.Sql is not { Position.IsKnown: true } sql || (sql.InRecovery && node.Status.WithholdsPosition))
        {
            return null;
        }

        var replayedAt = sql.ReplayedAt is { } at ? IsoTime.FormatWithSpace(at) : null;
        var position = !sql.InRecovery
            ? new JsonObject { ["location"] = sql.Flushed.Value }
            : new JsonObject
            {
                ["received_location"] = node.ReceivedLsn.Value,
                ["replayed_location"] = node.ReplayedLsn.Value,
                ["replayed_timestamp"] = replayedAt,
                ["paused"] = sql.ReplayPaused,
            };

        // A standby leader that follows only an archive never waits for WAL if restore_command takes longer than
        // wal_retrieve_retry_interval. So also treat replay as finished if pg_wal has no valid next record.
        var isAtEndOfFiles = node.Role == PostgresRole.StandbyLeader && sql.NextRecord is { IsValid: false };
        position[PeerStatusParser.ReplayingLocalWalKey] = JsonText.Flag(sql.IsReplayingLocalWal && !isAtEndOfFiles);
        return position.WithoutNulls(except: "replayed_timestamp");
    }

    private static JsonObject BuildWalSender(WalSender sender) =>
        new()
        {
            ["usename"] = sender.User,
            ["application_name"] = sender.ApplicationName,
            ["client_addr"] = sender.ClientAddress,
            ["state"] = sender.StateText,
            ["sync_state"] = sender.SyncStateText,
            ["sync_priority"] = sender.SyncPriority,
        };

    private static JsonObject BuildPatroniSection(string scope, string name) =>
        new()
        {
            ["version"] = ProductVersion.Patroni,
            ["scope"] = scope,
            ["name"] = name,
        };
}

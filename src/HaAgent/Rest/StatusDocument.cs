using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>
/// Renders the node status document, which is the body of GET health checks and of <c>GET /patroni</c>. Other members
/// read it during elections.
/// </summary>
internal static class StatusDocument
{
    /// <summary>
    /// A random value that identifies this process. An agent that finds it in a response has reached itself. Names and
    /// addresses cannot prove that, because a copied configuration has the same ones.
    /// </summary>
    public static readonly string ProcessId = RandomNumberGenerator.GetHexString(32, lowercase: true);

    /// <summary>
    /// The key in <c>xlog</c> that marks a standby that is still replaying its local WAL after a start. Patroni does
    /// not use it.
    /// </summary>
    public const string ReplaysOwnWal = "replays_own_wal";

    /// <summary>
    /// The key in <c>haagent</c> for the timeline of the last known leader; its value is 0 if that is unknown.
    /// </summary>
    public const string ClusterTimeline = "cluster_timeline";

    /// <summary>As in Patroni, the length of the log queue is reported only if it exceeds this value.</summary>
    public const int MaxUnreportedLogQueueLength = 2;

    /// <param name="queued">Log records waiting to be written.</param>
    /// <param name="lost">Log records that were not written since the agent started.</param>
    public static byte[] Render(NodeFacts facts, int queued, long lost)
    {
        var status = facts.Status;
        var document = new JsonObject { ["state"] = facts.State };
        AddServer(document, facts);
        if (status.IsPaused)
        {
            document["pause"] = true;
        }

        if (facts.IsUnlocked)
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

        if (facts.Reading.Directory is DataDirectory.Initialized { SystemIdentifier.Length: > 0 } directory)
        {
            document["database_system_identifier"] = directory.SystemIdentifier;
        }

        AddPendingRestart(document, status);
        AddNames(document, status.Scope, status.Name.Value);
        if (status.ScheduledRestart is { } scheduled)
        {
            document["scheduled_restart"] = JsonNode.Parse(scheduled.Published);
        }

        if (status.Guard.WatchdogProblem is not null)
        {
            document["watchdog_failed"] = true;
        }

        if (queued > MaxUnreportedLogQueueLength)
        {
            document["logger_queue_size"] = queued;
            if (lost > 0)
            {
                document["logger_records_lost"] = lost;
            }
        }

        document["haagent"] = BuildHaAgentSection(facts);
        return JsonText.SpacedBytes(document);
    }

    private static JsonObject BuildHaAgentSection(NodeFacts facts)
    {
        var status = facts.Status;
        var own = new JsonObject
        {
            ["version"] = ProductVersion.Own,
            ["rule"] = status.RuleId,
            ["reason"] = SecretMask.InText(status.ReasonText),
            ["process"] = ProcessId,
            [ClusterTimeline] = status.ClusterTimeline.Value,
        };
        if (status.MayNotLead is { } why)
        {
            own["may_not_lead"] = why;
        }

        if (status.Trouble is { } trouble)
        {
            own["trouble"] = SecretMask.InText(trouble);
        }

        if (status.AreCommitsDelayed)
        {
            own["commits_wait"] = "no synchronous standby is there to confirm them, and synchronous_mode_strict is on";
        }

        if (facts.Reading.Copied is { } copied)
        {
            own["copied_bytes"] = copied.Value;
        }

        return own;
    }

    /// <summary>Identifies the sender of an HTTP body. Every status document has the key <c>patroni</c>.</summary>
    public static ApiAnswer Identify(ReadOnlySpan<byte> answer)
    {
        if (answer.IndexOf(Encoding.ASCII.GetBytes(ProcessId)) >= 0)
        {
            return ApiAnswer.ThisProcess;
        }

        return answer.IndexOf("\"patroni\":"u8) >= 0 ? ApiAnswer.AnotherAgent : ApiAnswer.Unidentified;
    }

    /// <summary>
    /// Renders the document before the HA loop has published a status, when only the names are known.
    /// </summary>
    public static byte[] RenderUnborn(string scope, string name)
    {
        var document = new JsonObject
        {
            ["state"] = "unknown",
            ["role"] = Wire.RoleText(PostgresRole.Uninitialized),
            ["cluster_unlocked"] = true,
            ["dcs_last_seen"] = 0,
        };
        AddNames(document, scope, name);
        document["haagent"] = new JsonObject
        {
            ["version"] = ProductVersion.Own,
            ["process"] = ProcessId,
            [ClusterTimeline] = 0,
        };
        return JsonText.SpacedBytes(document);
    }

    private static void AddServer(JsonObject document, NodeFacts facts)
    {
        if (facts.Sql?.PostmasterStartTime is { } started)
        {
            document["postmaster_start_time"] = IsoTime.TextWithBlank(started);
        }

        document["role"] = facts.Role;
        if (facts.Sql is not { } sql)
        {
            AddReplicationState(document, facts);
            return;
        }

        document["server_version"] = facts.Reading.ServerVersion;
        AddPosition(document, facts, sql);
        if (facts.IsQuorumStandby || facts.IsSyncStandby)
        {
            document[facts.IsQuorumStandby ? "quorum_standby" : "sync_standby"] = true;
        }

        document["timeline"] = sql.Timeline.IsKnown ? sql.Timeline.Value : null;
        AddReplicationState(document, facts);
        AddWalSenders(document, sql);
    }

    private static void AddReplicationState(JsonObject document, NodeFacts facts)
    {
        if (facts.ShownReplicationState is { } state)
        {
            document["replication_state"] = state;
        }
    }

    /// <summary>
    /// Omits an unknown position, so that other members treat this node as unreachable instead of as being at LSN 0
    /// (invariant S6 in docs/invariants.md).
    /// </summary>
    private static void AddPosition(JsonObject document, NodeFacts facts, SqlReading.Answered sql)
    {
        if (!sql.Position.IsKnown || (sql.InRecovery && facts.Status.WithholdsPosition))
        {
            return;
        }

        var replayedAt = sql.ReplayedAt is { } at ? IsoTime.TextWithBlank(at) : null;
        document["xlog"] = !sql.InRecovery
            ? new JsonObject { ["location"] = sql.Flushed.Value }
            : new JsonObject
            {
                ["received_location"] = facts.Received.Value,
                ["replayed_location"] = facts.Replayed.Value,
                ["replayed_timestamp"] = replayedAt,
                ["paused"] = sql.ReplayPaused,
            };
        if (sql.ReplaysOwnWal)
        {
            document["xlog"]![ReplaysOwnWal] = true;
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
                ["state"] = sender.State,
                ["sync_state"] = sender.SyncState,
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
                ["old_value"] = SecretMask.Parameter(parameter.Name, parameter.OldValue),
                ["new_value"] = SecretMask.Parameter(parameter.Name, parameter.NewValue),
            };
        }

        document["pending_restart"] = true;
        document["pending_restart_reason"] = reasons;
    }

    private static void AddNames(JsonObject document, string scope, string name) =>
        document["patroni"] = new JsonObject
        {
            ["version"] = ProductVersion.Compatibility,
            ["scope"] = scope,
            ["name"] = name,
        };
}

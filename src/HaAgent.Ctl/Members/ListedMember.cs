using System.Text.Json.Nodes;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Members;

/// <summary>A member as the member table shows it. The values match those of <c>GET /cluster</c>.</summary>
internal sealed record ListedMember
{
    public required string Name { get; init; }

    /// <summary>
    /// One of <c>leader</c>, <c>standby_leader</c>, <c>sync_standby</c>, <c>quorum_standby</c> and <c>replica</c>.
    /// </summary>
    public required string Role { get; init; }
    public required string State { get; init; }

    /// <summary>Null if the member has not published an address.</summary>
    public string? Host { get; init; }
    public int Port { get; init; }
    public Timeline Timeline { get; init; }

    public bool IsLeader { get; init; }
    public Lsn Received { get; init; }
    public Lsn Replayed { get; init; }

    public bool PendingRestart { get; init; }

    /// <summary>
    /// Maps each parameter whose change requires a restart to its <c>old_value</c> and <c>new_value</c>. Empty if the
    /// member published no such parameter.
    /// </summary>
    public JsonObject PendingRestartReason { get; init; } = [];
    public JsonObject ScheduledRestart { get; init; } = [];
    public JsonObject Tags { get; init; } = [];

    /// <summary>
    /// The number of bytes that a running base backup has received. Null if no base backup is running or the member
    /// runs Patroni.
    /// </summary>
    public long? CopiedBytes { get; init; }

    /// <summary>
    /// A problem that needs the operator's attention. Empty if there is none or the member runs Patroni.
    /// </summary>
    public string Problem { get; init; } = "";

    /// <summary>
    /// The member's agent and its version, such as <c>HaAgent 1.2.3</c> or <c>Patroni 4.1.5</c>. Empty if the member
    /// has published no version.
    /// </summary>
    public string Agent { get; init; } = "";

    /// <summary>The <c>replicatefrom</c> tag. If it is not set, the member replicates from the leader.</summary>
    public NodeName ReplicateFrom { get; init; }

    /// <summary>Builds the table entry from the data that the member has published in the DCS.</summary>
    public static ListedMember From(Member member, ClusterState cluster, ClusterConfig config)
    {
        var published = LenientJson.ParseObject(member.Raw);
        var isLeader = member.Name == cluster.LeaderName;
        var isPrimaryLeader = isLeader && !config.IsStandbyCluster;
        var state = ValueParsers.GetText(published["state"]) ?? "";
        var address = MemberAddress.From(member);
        var (received, replayed) = GetLsns(member);
        var agentFields = published["haagent"] as JsonObject;
        return new ListedMember
        {
            Name = member.Name.Value,
            Role = GetRole(member, isLeader, cluster, config),
            State = isPrimaryLeader ? state : member.ReplicationStateText ?? state,
            Host = address?.Host,
            Port = address?.Port ?? 0,
            Timeline = member.Timeline,
            IsLeader = isLeader,
            Received = received,
            Replayed = replayed,
            PendingRestart = member.PendingRestart,
            PendingRestartReason = published["pending_restart_reason"] as JsonObject ?? [],
            ScheduledRestart = published["scheduled_restart"] as JsonObject ?? [],
            Tags = published["tags"] as JsonObject ?? [],
            CopiedBytes = ValueParsers.ParseInteger(agentFields?["copied_bytes"]),
            Problem = PrintableText.Escape(ValueParsers.GetText(agentFields?["problem"]) ?? ""),
            Agent = PrintableText.Escape(DescribeAgent(member, agentFields)),
            ReplicateFrom = member.Tags.ReplicateFrom,
        };
    }

    private static string DescribeAgent(Member member, JsonObject? agentFields)
    {
        // HaAgent also publishes the version of Patroni that it is compatible with.
        if (agentFields is not null)
        {
            return $"HaAgent {ValueParsers.GetText(agentFields["version"])}".TrimEnd();
        }

        return member.Version is { } version ? $"Patroni {version}" : "";
    }

    private static string GetRole(Member member, bool isLeader, ClusterState cluster, ClusterConfig config)
    {
        if (isLeader)
        {
            return config.IsStandbyCluster ? "standby_leader" : "leader";
        }

        if (!config.IsSynchronousMode || !SyncKeyLookup.IsVoter(cluster.Sync, member.Name))
        {
            return "replica";
        }

        return config.IsQuorumMode ? "quorum_standby" : "sync_standby";
    }

    /// <summary>
    /// Returns the receive and replay LSNs. If a member publishes only <c>xlog_location</c>, that value is used as the
    /// receive LSN while the member is streaming, and as the replay LSN otherwise.
    /// </summary>
    private static (Lsn Received, Lsn Replayed) GetLsns(Member member)
    {
        if (member.ReceiveLsn.IsKnown || member.ReplayLsn.IsKnown || !member.Position.IsKnown)
        {
            return (member.ReceiveLsn, member.ReplayLsn);
        }

        return member.IsStreaming ? (member.Position, Lsn.Unknown) : (Lsn.Unknown, member.Position);
    }
}

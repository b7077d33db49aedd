using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>The record that a member last published in its DCS key. Every field except the name is optional.</summary>
public sealed record Member
{
    /// <summary>The value of <see cref="EarlyTakeover"/> if nothing on the member prevents a takeover.</summary>
    public const string EarlyTakeoverReady = "ready";

    public required NodeName Name { get; init; }

    /// <summary>
    /// The PostgreSQL URL, <c>postgres://host:port/database</c>, without credentials; null if not published.
    /// </summary>
    public string? ConnUrl { get; init; }

    /// <summary>The REST API URL, <c>http://host:port/patroni</c>; null if not published.</summary>
    public string? ApiUrl { get; init; }

    /// <summary>The published state; null if it is missing or this agent does not recognize it.</summary>
    public PostgresState? State { get; init; }

    /// <summary>The state as it was published, for display only; <c>unknown</c> if missing.</summary>
    public string StateText { get; init; } = "unknown";

    /// <summary>The published role; null if it is missing or this agent does not recognize it.</summary>
    public PostgresRole? Role { get; init; }

    /// <summary>The role as it was published, for display only; null if missing.</summary>
    public string? RoleText { get; init; }

    /// <summary>The Patroni version that the member reports; null if missing.</summary>
    public string? Version { get; init; }

    /// <summary>Whether the record was written by HaAgent, as opposed to Patroni.</summary>
    public bool RunsHaAgent { get; init; }

    /// <summary>The data center or zone of the member; null if it has none.</summary>
    public string? Site { get; init; }

    /// <summary>The node that runs the member's Pod; null unless the DCS is Kubernetes.</summary>
    public string? KubernetesNode { get; init; }

    public Tags Tags { get; init; } = Tags.None;

    /// <summary>The flush LSN of a primary, or the greater of a standby's receive LSN and replay LSN.</summary>
    public Lsn Position { get; init; }
    public Lsn ReceiveLsn { get; init; }
    public Lsn ReplayLsn { get; init; }
    public Timeline Timeline { get; init; }

    public ReplicationState ReplicationState { get; init; }

    /// <summary>The replication state as it was published, for display only; null if missing.</summary>
    public string? ReplicationStateText { get; init; }

    /// <summary>
    /// False while a newly promoted primary has not finished its first checkpoint; null if not published.
    /// </summary>
    public bool? CheckpointAfterPromote { get; init; }

    public bool Pause { get; init; }
    public bool PendingRestart { get; init; }

    /// <summary>
    /// The <c>ttl</c> of the member's lease if the member uses timing settings below Patroni's minimums; otherwise
    /// null.
    /// </summary>
    public TimeSpan? ShortTtl { get; init; }

    /// <summary>
    /// The logical slots of which the member has a usable copy (<c>haagent.logical_slots</c>). Null for a Patroni
    /// member, because Patroni does not report its copies.
    /// </summary>
    public ImmutableArray<string>? UsableLogicalSlots { get; init; }

    /// <summary>
    /// The physical and logical slots, other than those of members, that the member serves as the leader or could serve
    /// after a promotion (<c>haagent.slots</c>).
    /// </summary>
    public ImmutableArray<string> Slots { get; init; } = [];

    /// <summary>
    /// The logical slots of a primary that have a consumer, and that the agents do not copy
    /// (<c>haagent.slots_in_use</c>).
    /// </summary>
    public ImmutableArray<PermanentSlot> SlotsInUse { get; init; } = [];

    /// <summary>
    /// The public key that protects WAL sent to or from the member (<c>haagent.wal_key</c>). Null for a Patroni member,
    /// which cannot receive WAL from another agent.
    /// </summary>
    public string? WalKey { get; init; }

    /// <summary>
    /// The SHA-256 fingerprint of the public key of the member's REST API, in hexadecimal (<c>haagent.tls_key</c>).
    /// Empty while that API does not listen. Null if it uses no TLS, or if the member, like Patroni, publishes none.
    /// </summary>
    public string? TlsKey { get; init; }

    /// <summary>
    /// The PID of the checkpointer of a primary that uses synchronous replication (<c>haagent.checkpointer_pid</c>);
    /// otherwise null. A new value shows that the server has dropped its replication connections.
    /// </summary>
    public long? CheckpointerPid { get; init; }

    /// <summary>
    /// Whether the member has detected a DCS rollback, such as a restore from a backup, and has not yet seen a leader
    /// repair it.
    /// </summary>
    public bool ReportsDcsRollback { get; init; }

    /// <summary>Whether the member remembers a <c>standby_cluster</c> setting that the DCS has lost.</summary>
    public bool HasLostStandbyConfig { get; init; }

    /// <summary>
    /// The timeline of the last leader according to the member's node record; published only after a DCS rollback.
    /// <see cref="Timeline"/>, in contrast, is that of the member's own server.
    /// </summary>
    public Timeline RememberedTimeline { get; init; }

    /// <summary>
    /// Whether the member's data directory may lack commits that the member acknowledged earlier, for example because
    /// the directory was replaced, restored or rewound.
    /// </summary>
    public bool IsDataUnverified { get; init; }

    /// <summary>Whether the agent stops its server and exits (<c>haagent.exiting</c>); false for Patroni.</summary>
    public bool IsExiting { get; init; }

    /// <summary>Whether the member's write probe fails (<c>haagent.write_fault</c>).</summary>
    public bool HasWriteFault { get; init; }

    /// <summary>
    /// The member's side of an early takeover (<c>haagent.early_takeover</c>): <see cref="EarlyTakeoverReady"/>, or a
    /// description of the obstacle for the operator. Null if the setting is off, or if the member is neither the leader
    /// nor a synchronous standby.
    /// </summary>
    public string? EarlyTakeover { get; init; }

    /// <summary>
    /// A logical slot on this standby (<c>haagent.standby_slot</c>). Null if it has none, or if
    /// <c>haagent.early_takeover</c> is off.
    /// </summary>
    public string? StandbySlot { get; init; }

    /// <summary>
    /// Whether the member's <c>haagent.early_takeover</c> is <c>observe</c> (<c>haagent.observes_takeover</c>). A
    /// leader that is cut off does not learn of a change to <c>on</c>, and does not expect to be deposed.
    /// </summary>
    public bool ObservesTakeover { get; init; }

    /// <summary>
    /// Whether the record is unreadable. The addresses and tags then come from the last readable record, if any, and
    /// the other fields are unknown.
    /// </summary>
    public bool IsUnreadable { get; init; }

    /// <summary>The lease that the member key is attached to.</summary>
    public LeaseId LeaseId { get; init; }
    public DcsVersion KeyVersion { get; init; }

    /// <summary>The stored JSON, for listings that show fields which this type does not parse.</summary>
    public string Raw { get; init; } = "{}";

    public bool IsRunning => State == PostgresState.Running;
    public bool HasPrimaryRole => Role == PostgresRole.Primary;
    public bool IsStreaming => ReplicationState == ReplicationState.Streaming;

    /// <summary>Whether the server runs as a primary or as a standby leader. The member may lack the lock.</summary>
    public bool IsRunningAsLeader => IsRunning && Role is PostgresRole.Primary or PostgresRole.StandbyLeader;

    /// <summary>Whether this leader consents to an early takeover, or this standby would carry one out.</summary>
    public bool IsReadyForTakeover => EarlyTakeover == EarlyTakeoverReady;

    /// <summary>Whether the member key shows a primary that is running or restarting.</summary>
    public bool IsActivePrimary => HasPrimaryRole && State is PostgresState.Running or PostgresState.Restarting;

    /// <summary>Parses <see cref="Raw"/>.</summary>
    public JsonElement ParseRecord() => JsonInput.Parse(Raw);
}

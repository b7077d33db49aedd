using System.Collections.Immutable;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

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

    public string? Site { get; init; }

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

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.Slots"/>
    public ImmutableArray<string> Slots { get; init; } = [];

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.SlotsInUse"/>
    public ImmutableArray<PermanentSlot> SlotsInUse { get; init; } = [];

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.WalKey"/>
    public string? WalKey { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.TlsKey"/>
    public string? TlsKey { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.CheckpointerPid"/>
    public int? CheckpointerPid { get; init; }

    /// <summary>The size of the data directory during replica creation; otherwise null.</summary>
    public ByteCount? CopiedBytes { get; init; }

    /// <summary>A problem that may need an operator's attention; null if there is none.</summary>
    public string? Problem { get; init; }

    /// <inheritdoc cref="HaSettings.InvalidSettings"/>
    public ImmutableArray<InvalidSetting> InvalidSettings { get; init; } = [];

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.ReportsDcsRollback"/>
    public bool ReportsDcsRollback { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.HasLostStandbyConfig"/>
    public bool HasLostStandbyConfig { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.RememberedTimeline"/>
    public Timeline RememberedTimeline { get; init; }

    /// <summary>
    /// On the leader, the number of other members that report a DCS rollback (a restored or wiped DCS). When this
    /// number changes, the leader rewrites its record. That write proves to those members that the leader is alive, and
    /// that its record was not merely restored from a DCS backup.
    /// </summary>
    public int RollbackReports { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.IsDataUnverified"/>
    public bool IsDataUnverified { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.IsExiting"/>
    public bool IsExiting { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.HasWriteFault"/>
    public bool HasWriteFault { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.EarlyTakeover"/>
    public string? EarlyTakeover { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.StandbySlot"/>
    public string? StandbySlot { get; init; }

    /// <inheritdoc cref="HaAgent.Model.Cluster.Member.ObservesTakeover"/>
    public bool ObservesTakeover { get; init; }
}

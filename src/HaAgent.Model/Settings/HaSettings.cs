using System.Collections.Immutable;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Settings;

/// <summary>The effective settings that the decision rules use, after defaults and limits are applied.</summary>
/// <remarks>
/// <see cref="HaSettingsReader"/> builds them. docs/reference/settings.md lists the defaults and limits.
/// </remarks>
public sealed record HaSettings
{
    public static readonly HaSettings Default = new();

    public TimeSpan Ttl { get; init; } = TimingSchema.Ttl.DefaultValue;
    public TimeSpan LoopWait { get; init; } = TimingSchema.LoopWait.DefaultValue;
    public TimeSpan RetryTimeout { get; init; } = TimingSchema.RetryTimeout.DefaultValue;

    /// <summary>
    /// The timing of the <see cref="Profile"/>, or else the values of <c>ttl</c>, <c>loop_wait</c> and
    /// <c>retry_timeout</c> if one of them is below Patroni's minimum; otherwise null. These values replace
    /// <see cref="Timing"/> only while every member supports them.
    /// </summary>
    public Timing? ShortTiming { get; init; }

    /// <summary>The configured <c>haagent.failover_profile</c>, whether or not it is in force.</summary>
    public FailoverProfile Profile { get; init; } = FailoverProfile.Default;

    public ByteCount MaximumLagOnFailover { get; init; } = new(FailoverSchema.MaximumLag.DefaultValue);

    /// <summary>The WAL that every member keeps even without a slot (<c>wal_keep_size</c>).</summary>
    public ByteCount WalKeepSize { get; init; } = ControlledParameterSchema.ReadWalKeepSize([]);

    /// <summary>
    /// How long a crashed primary may take to start before this node releases the leader lock. Zero means an immediate
    /// failover if a candidate exists.
    /// </summary>
    public TimeSpan PrimaryStartTimeout { get; init; } = TimeSpan.FromSeconds(300);

    /// <summary>
    /// Whether the dynamic configuration sets <c>primary_start_timeout</c>. If it does not, the agent chooses between
    /// crash recovery and a failover by the estimated recovery time.
    /// </summary>
    public bool IsPrimaryStartTimeoutSet { get; init; }

    /// <summary>The fixed time limit for a fast shutdown of the primary; zero if not set.</summary>
    public TimeSpan PrimaryStopTimeout { get; init; }

    public EarlyTakeoverMode EarlyTakeover { get; init; }

    public StepDownSettings StepDown { get; init; } = StepDownSettings.Default;

    /// <summary>The <c>haagent.unwritable_timeout</c> that applies with this <c>ttl</c>.</summary>
    public TimeSpan UnwritableTimeout => StepDown.GetTimeout(Ttl);

    /// <summary>Whether the dynamic configuration contains any setting other than <c>pause</c>.</summary>
    public bool HasSettingsBesidesPause { get; init; }

    /// <summary>The source that this standby cluster follows; null if the cluster has its own primary.</summary>
    public StandbyCluster? Standby { get; init; }

    /// <summary>The synchronous replication settings. The mode is always off in a standby cluster.</summary>
    public SyncSettings Sync { get; init; } = SyncSettings.Off;

    /// <summary>
    /// Whether <c>failsafe_mode</c> is on: during a DCS outage, the primary keeps running as long as every other member
    /// acknowledges it as the leader. Always off in a standby cluster.
    /// </summary>
    public bool Failsafe { get; init; }

    /// <summary>
    /// Whether <c>failsafe_mode</c> or the <see cref="Profile"/> asks for failsafe mode. A leader may then be using the
    /// mode, even if the profile is not in force on this node.
    /// </summary>
    public bool IsFailsafeConfigured => Failsafe || (Profile.UsesFailsafe && Standby is null);

    /// <summary>
    /// How long a replica stays out of an election if it is still receiving WAL after the leader lock has expired. Zero
    /// disables the delay. Always zero in a standby cluster.
    /// </summary>
    public TimeSpan PrimaryRaceBackoff { get; init; }

    /// <summary>
    /// Whether candidates on an older timeline are excluded from elections. Always off in a standby cluster, where only
    /// the source cluster creates timelines.
    /// </summary>
    public bool CheckTimeline { get; init; }
    public bool Pause { get; init; }

    /// <inheritdoc cref="ArchiveSchema.IsSuspended"/>
    public bool IsArchivingSuspended { get; init; }

    /// <summary>Whether the dynamic configuration in effect has a setting that <c>/config</c> still lacks.</summary>
    public bool HasUnpublishedSetting { get; init; }

    /// <summary>The maximum number of lines in <c>/history</c>; 0 for no limit.</summary>
    public int MaxTimelinesHistory { get; init; }
    public TimeSpan MemberSlotsTtl { get; init; } = SlotSchema.MemberSlotsTtl.DefaultValue;
    public bool UseSlots { get; init; } = SlotSchema.UseSlots.DefaultValue;

    /// <summary>The slots that the cluster must always have.</summary>
    public ImmutableArray<PermanentSlot> PermanentSlots { get; init; } = [];

    /// <summary>Patterns that match the slots that the agent must never drop.</summary>
    public ImmutableArray<IgnoredSlot> IgnoredSlots { get; init; } = [];
    public bool UsePgRewind { get; init; }
    public bool RemoveDataDirectoryOnRewindFailure { get; init; }
    public bool RemoveDataDirectoryOnDivergedTimelines { get; init; }

    /// <summary>
    /// Whether a replica can be created without a source server, because a method in
    /// <c>postgresql.create_replica_methods</c> has <c>no_leader</c>.
    /// </summary>
    public bool CanCreateReplicaWithoutLeader { get; init; }

    /// <summary>How long to wait for the server to start (<c>postgresql.pg_ctl_timeout</c>).</summary>
    public TimeSpan PgCtlTimeout { get; init; } = ServerSchema.PgCtlTimeout.DefaultValue;

    public OperatorCommands Commands { get; init; } = OperatorCommands.None;

    /// <summary>How long a callback or <c>before_stop</c> may run (<c>haagent.script_timeout</c>).</summary>
    public TimeSpan ScriptTimeout { get; init; } = ScriptSchema.Timeout.DefaultValue;

    /// <summary>The settings that this node cannot honor, as messages name them; normally empty.</summary>
    /// <remarks>Ignoring one could lose acknowledged commits, so the node must not become leader.</remarks>
    public ImmutableArray<string> Unsupported { get; init; } = [];

    /// <summary>
    /// The invalid settings in the dynamic configuration. Most are replaced by their last valid value or their default;
    /// a timing value that is too low is raised to its minimum.
    /// </summary>
    public ImmutableArray<InvalidSetting> InvalidSettings { get; init; } = [];

    /// <summary>The IDs of the findings that the operator has silenced.</summary>
    public ImmutableArray<string> SilencedFindings { get; init; } = [];

    /// <summary>This member's tags, from the local configuration.</summary>
    public Tags Tags { get; init; } = Tags.None;

    /// <summary>This member's REST API URL if a reload changed it; otherwise null.</summary>
    public string? ApiUrl { get; init; }

    /// <summary>The fingerprint of the key with which this member's REST API listens; null if there is none.</summary>
    public string? ApiTlsKey { get; init; }

    /// <summary>Whether the agent pushes the leader's state to the runtime API of HAProxy.</summary>
    public bool PushesLeaderToHaProxy { get; init; }

    /// <summary>Selects the commands that findings advise.</summary>
    public AdvicePlatform Platform { get; init; }

    /// <summary>
    /// A counter that increases whenever a setting that affects PostgreSQL's configuration files changes. A new value
    /// makes the agent apply the configuration again.
    /// </summary>
    public long ConfigGeneration { get; init; }

    /// <summary>
    /// The number of reloads that operators have requested. Each request reloads PostgreSQL, even if no file changed.
    /// </summary>
    public long ReloadCount { get; init; }

    /// <summary>
    /// Whether the local configuration has a <c>bootstrap</c> section, which allows this node to create a cluster.
    /// </summary>
    public bool CanBootstrap { get; init; }

    public Timing Timing => new(Ttl, LoopWait, RetryTimeout);

    public HaSettings With(Timing timing) =>
        this with
        {
            Ttl = timing.Ttl,
            LoopWait = timing.LoopWait,
            RetryTimeout = timing.RetryTimeout,
        };
}

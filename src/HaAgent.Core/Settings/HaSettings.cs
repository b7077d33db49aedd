using HaAgent.Core.Model;

namespace HaAgent.Core.Settings;

/// <summary>The settings that decisions look at: effective values, after limits and the timing rule.</summary>
/// <remarks>Defaults and limits: spec, dynamic configuration. Built by <see cref="HaSettingsReader"/>.</remarks>
public sealed record HaSettings
{
    public static readonly HaSettings Default = new();

    public TimeSpan Ttl { get; init; } = TimeSpan.FromSeconds(30);
    public TimeSpan LoopWait { get; init; } = TimeSpan.FromSeconds(10);
    public TimeSpan RetryTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Asked for below the peers' minimums: in force instead of the three above only while every member can keep it. Null: not
    /// asked for.
    /// </summary>
    public Timing? Short { get; init; }
    public ByteCount MaximumLagOnFailover { get; init; } = new(1048576);

    /// <summary>How long a leader may take to start after a crash before it yields; zero: yield at once if somebody can take over.</summary>
    public TimeSpan PrimaryStartTimeout { get; init; } = TimeSpan.FromSeconds(300);

    /// <summary>Zero: not set.</summary>
    public TimeSpan PrimaryStopTimeout { get; init; }

    /// <summary>The dynamic configuration known here sets something besides the pause.</summary>
    public bool KnowsMoreThanPause { get; init; }

    /// <summary>Whom the whole cluster follows; null: it has a primary of its own.</summary>
    public StandbyCluster? Standby { get; init; }

    /// <summary>Synchronous replication; off in a standby cluster.</summary>
    public SyncSettings Sync { get; init; } = SyncSettings.Off;

    /// <summary><c>failsafe_mode</c>: while the store is silent a primary may go on if every member agrees. Off in a standby cluster.</summary>
    public bool Failsafe { get; init; }

    /// <summary>
    /// How long a replica waits for a leader whose key has expired, while WAL still arrives from it; zero: not at all, as in a standby cluster.
    /// </summary>
    public TimeSpan PrimaryRaceBackoff { get; init; }

    /// <summary>Off in a standby cluster, whose timelines are begun elsewhere.</summary>
    public bool CheckTimeline { get; init; }
    public bool Pause { get; init; }

    /// <summary>0: keep all.</summary>
    public int MaxTimelinesHistory { get; init; }
    public TimeSpan MemberSlotsTtl { get; init; } = TimeSpan.FromMinutes(30);
    public bool UseSlots { get; init; } = true;

    /// <summary>Slots that the cluster is to have at all times.</summary>
    public System.Collections.Immutable.ImmutableArray<PermanentSlot> PermanentSlots { get; init; } = [];

    /// <summary>Slots that are never dropped, whoever made them.</summary>
    public System.Collections.Immutable.ImmutableArray<KeptSlot> KeptSlots { get; init; } = [];
    public bool UsePgRewind { get; init; }
    public bool RemoveDataDirectoryOnRewindFailure { get; init; }
    public bool RemoveDataDirectoryOnDivergedTimelines { get; init; }

    /// <summary>A replica can be made while no other server runs: a method of <c>postgresql.create_replica_methods</c> has <c>no_leader</c>.</summary>
    public bool CopiesWithoutLeader { get; init; }

    /// <summary>Wait for start-up, <c>postgresql.pg_ctl_timeout</c>.</summary>
    public TimeSpan PgCtlTimeout { get; init; } = TimeSpan.FromSeconds(60);

    public Settings.OperatorCommands Commands { get; init; } = Settings.OperatorCommands.None;

    /// <summary>How long a callback or <c>before_stop</c> may take, <c>haagent.script_timeout</c>.</summary>
    public TimeSpan ScriptTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>What the cluster asks for and this version cannot honour, by setting; empty when all is well.</summary>
    /// <remarks>A node that cannot keep a promise about commits must not become leader while it is asked for.</remarks>
    public System.Collections.Immutable.ImmutableArray<UnsupportedSetting> Unsupported { get; init; } = [];

    /// <summary>The settings in the DCS that are invalid, and whose last good values are in force instead.</summary>
    public System.Collections.Immutable.ImmutableArray<InvalidSetting> InvalidSettings { get; init; } = [];

    /// <summary>This member's own tags: local configuration, not the store's.</summary>
    public Tags Tags { get; init; } = Tags.None;

    /// <summary>Where this member's REST API is since a reload; null: where it was at the start.</summary>
    public string? ApiUrl { get; init; }

    /// <summary>Counts changes of anything that PostgreSQL's configuration files depend on.</summary>
    public long Serial { get; init; }

    /// <summary>Counts the operator's reloads: with each the server reads its files again, whether any of them differs or not.</summary>
    public long Reloads { get; init; }

    /// <summary>A <c>bootstrap</c> section is there: this node may create a cluster.</summary>
    public bool MayBootstrap { get; init; }

    public Timing Timing => new(Ttl, LoopWait, RetryTimeout);

    public HaSettings With(Timing timing)
    {
        ArgumentNullException.ThrowIfNull(timing);
        return this with { Ttl = timing.Ttl, LoopWait = timing.LoopWait, RetryTimeout = timing.RetryTimeout };
    }
}

/// <param name="Name">Full path, e.g. <c>synchronous_mode</c>.</param>
/// <param name="EndangersCommits">Ignoring it could lose a promised commit.</param>
public sealed record UnsupportedSetting(string Name, string Value, bool EndangersCommits);

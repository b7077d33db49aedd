using System.Globalization;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Cluster;

/// <summary>What a run's cluster is made of. All of it follows from the seed.</summary>
internal sealed record ClusterPlan
{
    /// <summary>The smallest <c>ttl</c> that the peers take, seconds.</summary>
    public const int ShortestOfPeers = 20;

    /// <summary>The slot of <see cref="HasLogicalSlot"/>.</summary>
    public const string LogicalSlot = "reports";

    public int Servers { get; init; } = 3;
    public int EtcdMembers { get; init; } = 3;

    /// <summary>
    /// An etcd before 3.5.13: a leader of its that was held up and deposed goes on confirming keepalives when it is back, and ends leases
    /// that others have prolonged.
    /// </summary>
    public bool OldEtcd { get; init; }

    /// <summary>etcd runs on hosts of its own; else beside the databases, as far as there are enough of them.</summary>
    public bool EtcdApart { get; init; } = true;
    public int Ttl { get; init; } = 30;
    public int LoopWait { get; init; } = 10;
    public int RetryTimeout { get; init; } = 10;

    /// <summary>Below the peers' minimums: raised by all members until they have seen long enough that each of them can keep such times.</summary>
    public bool HasShortTimes => Ttl < ShortestOfPeers;
    public bool UsePgRewind { get; init; } = true;

    /// <summary>Replace what cannot be rewound by a new copy.</summary>
    public bool MayDiscard { get; init; } = true;

    /// <summary>Seconds; 0 fails over at once when PostgreSQL crashes.</summary>
    public int PrimaryStartTimeout { get; init; } = 300;
    public bool CheckTimeline { get; init; }

    /// <summary>maximum_lag_on_failover, bytes.</summary>
    public long MaximumLag { get; init; } = 1048576;

    /// <summary><c>synchronous_mode</c>: <c>off</c>, <c>on</c> or <c>quorum</c>.</summary>
    public string SyncMode { get; init; } = "off";

    /// <summary>Without a standby no commit ends.</summary>
    public bool IsStrict { get; init; }

    /// <summary>How many standbys must have a commit.</summary>
    public int SyncNodes { get; init; } = 1;

    /// <summary>The operator wants a physical slot on all servers.</summary>
    public bool HasPhysicalSlot { get; init; }

    /// <summary>The operator wants a logical slot for a subscriber.</summary>
    public bool HasLogicalSlot { get; init; }

    /// <summary><c>failsafe_mode</c>: a primary goes on without etcd while every member agrees.</summary>
    public bool Failsafe { get; init; }

    /// <summary>Seconds; 0: no replica waits for a leader whose key has expired.</summary>
    public int RaceBackoff { get; init; }

    /// <summary>etcd lets nobody in without a password, and agents hold tokens that end.</summary>
    public bool HasLogin { get; init; }

    /// <summary><c>watchdog.safety_margin</c>: seconds, or -1 for half of <c>ttl</c>. Null: the hosts have no watchdog device.</summary>
    public int? WatchdogMargin { get; init; }

    /// <summary>There are scripts <c>pre_promote</c> and <c>before_stop</c>.</summary>
    public bool HasScripts { get; init; }

    /// <summary>How long each run of theirs takes, and none refuses; null: as it comes.</summary>
    public TimeSpan? ScriptsTake { get; init; }

    /// <summary>Longest difference of a database host's clock rate from etcd's, as a fraction.</summary>
    public double Drift { get; init; } = 0.00099;

    public static ClusterPlan Of(ulong seed)
    {
        var chance = Chance.Of(seed, "plan");
        var servers = chance.OneOf([2, 3, 3, 3, 3, 5]);
        var (ttl, loopWait, retryTimeout) = chance.OneOf<(int, int, int)>([
            (30, 10, 10),
            (30, 10, 10),
            (20, 5, 5),
            (20, 10, 5),
            (20, 1, 3),
            (40, 10, 15),
        ]);
        if (Chance.Of(seed, "short times").Happens(0.08))
        {
            (ttl, loopWait, retryTimeout) = (5, 1, 1);
        }

        var sync = Chance.Of(seed, "sync"); // of its own: the other plans stay as they are
        var slots = Chance.Of(seed, "slots");
        return new()
        {
            HasPhysicalSlot = slots.Happens(0.3),
            HasLogicalSlot = slots.Happens(0.3),
            SyncMode = sync.OneOf(["off", "off", "on", "quorum"]),
            IsStrict = sync.Happens(0.4),
            SyncNodes = sync.OneOf([1, 1, 2]),
            Failsafe = Chance.Of(seed, "failsafe").Happens(0.3),
            WatchdogMargin = Chance.Of(seed, "watchdog").Happens(0.2) ? -1 : null, // an agent may be frozen first and killed much later
            RaceBackoff = Chance.Of(seed, "backoff").OneOf([0, 0, 0, 15]),
            Servers = servers,
            EtcdMembers = chance.OneOf([3, 3, 3, 5, 1]),
            EtcdApart = chance.Happens(0.5),
            Ttl = ttl,
            LoopWait = loopWait,
            RetryTimeout = retryTimeout,
            UsePgRewind = chance.Happens(0.85),
            MayDiscard = true,
            PrimaryStartTimeout = chance.OneOf([300, 300, 300, 0, 20]),
            CheckTimeline = chance.Happens(0.2),
            OldEtcd = chance.Happens(0.25),
            MaximumLag = chance.OneOf<long>([1048576, 1048576, 8192]), // a history writes a few hundred kB
            HasScripts = chance.Happens(0.3),
            HasLogin = chance.Happens(0.5),
        };
    }

    /// <summary>The document that a founder writes to <c>/config</c>.</summary>
    public string Config(bool pause = false) =>
        string.Create(
                CultureInfo.InvariantCulture,
                $$$"""
                {"ttl":{{{Ttl}}},"loop_wait":{{{LoopWait}}},"retry_timeout":{{{RetryTimeout}}},"maximum_lag_on_failover":{{{MaximumLag}}},
                {{{(
                    SyncMode == "off"
                        ? ""
                        : $"\"synchronous_mode\":\"{SyncMode}\",\"synchronous_mode_strict\":{(IsStrict ? "true" : "false")},\"synchronous_node_count\":{SyncNodes},"
                )}}}
                {{{(RaceBackoff > 0 ? $"\"primary_race_backoff\":{RaceBackoff}," : "")}}}
                {{{(Failsafe ? "\"failsafe_mode\":true," : "")}}}
                "primary_start_timeout":{{{PrimaryStartTimeout}}},"check_timeline":{{{(
                    CheckTimeline ? "true" : "false"
                )}}},{{{(pause ? "\"pause\":true," : "")}}}
                {{{Slots}}}
                "postgresql":{{{{(
                    HasScripts ? "\"pre_promote\":\"ask\",\"before_stop\":\"drain\"," : ""
                )}}}"use_pg_rewind":{{{(UsePgRewind ? "true" : "false")}}},"use_slots":true,
                "remove_data_directory_on_rewind_failure":{{{(MayDiscard ? "true" : "false")}}},
                "remove_data_directory_on_diverged_timelines":{{{(MayDiscard ? "true" : "false")}}}}}
                """
            )
            .ReplaceLineEndings("");

    private string Slots =>
        (HasPhysicalSlot, HasLogicalSlot) switch
        {
            (false, false) => "",
            (true, false) => """ "slots":{"archive":{"type":"physical"}},""",
            (false, true) => """ "slots":{"reports":{"type":"logical","database":"app","plugin":"pgoutput"}},""",
            (true, true) => """ "slots":{"archive":null,"reports":{"database":"app","plugin":"pgoutput"}},""",
        };

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Servers} servers, {EtcdMembers} {(OldEtcd ? "old " : "")}etcd members {(EtcdApart ? "apart" : "beside them")}, ttl {Ttl}, loop_wait {LoopWait}, "
                + $"retry_timeout {RetryTimeout}, pg_rewind {UsePgRewind}, primary_start_timeout {PrimaryStartTimeout}, check_timeline {CheckTimeline}, maximum_lag {MaximumLag}, "
                + $"scripts {HasScripts}, login {HasLogin}, failsafe {Failsafe}, backoff {RaceBackoff}, synchronous {SyncMode}{(SyncMode == "off" ? "" : $" {SyncNodes}{(IsStrict ? " strict" : "")}")}"
                + $"{(HasPhysicalSlot ? ", physical slot" : "")}{(HasLogicalSlot ? ", logical slot" : "")}"
        );
}

using HaAgent.Core.State.Lease;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.Rest.Metrics;

/// <summary>Writes the <c>haagent_*</c> metrics, which Patroni does not have.</summary>
internal static class HaAgentMetrics
{
    /// <param name="status">Null until the HA loop has published its first status.</param>
    public static void Write(MetricsWriter metrics, NodeStatus? status, ProcessStatistics process)
    {
        WriteLease(metrics, status);
        metrics.WriteHistogram("haagent_dcs_round_trip_seconds", "Latency of DCS requests.", process.DcsRoundTrips);
        metrics.WriteGauge(
            "haagent_guard_state",
            "State of the lease guard.",
            GetGuardState(status?.Guard),
            "Values: 0=off, 1=watching, 2=missing, 3=fired"
        );
        WriteSlots(metrics, status?.Postgres.Sql as SqlReading.Answered);
        WriteRecreatedSlots(metrics, status);
        WriteReplicationLag(metrics, status?.ReplicationLag);
        WriteInvalidSettings(metrics, status);
        metrics.WriteGauge(
            "haagent_unreadable_records",
            "Keys in the DCS that are unreadable; haagentctl list names them.",
            status?.LastCluster?.Unreadable.Length ?? 0
        );
        metrics.WriteGauge(
            "haagent_watchdog_state",
            "State of the host's watchdog device.",
            GetWatchdogState(status?.Guard),
            "Values: 0=not active, 1=active, 2=required and not usable"
        );
        metrics.WriteFlag(
            "haagent_startup_stalled",
            "Value is 1 while PostgreSQL is starting but makes no progress, for example because WAL is missing.",
            status?.IsStartupStalled == true
        );
        metrics.WriteGauge(
            "haagent_commits_delayed",
            "Value is 1 while commits wait because no synchronous standby is left.",
            status?.AreCommitsBlocked == true ? 1 : 0
        );
        metrics.WriteGauge(
            "haagent_has_problem",
            "Value is 1 while this node has a problem that needs an operator; haagentctl list shows it.",
            status?.Problem is null ? 0 : 1
        );
        metrics.WriteGauge(
            "haagent_unarchived_wal_files",
            "WAL files from before the last change of the primary that the agent has yet to archive.",
            status?.Postgres.UnarchivedWalFiles ?? 0
        );
        WriteFaults(metrics, status);
        WriteFindings(metrics, status);
        WriteLoop(metrics, status?.Statistics ?? LoopStatistics.None);
        WriteTiming(metrics, status);
        WriteProcess(metrics, process);
        if (status is not null)
        {
            process.Features(metrics, status);
        }
    }

    private static void WriteFindings(MetricsWriter metrics, NodeStatus? status) =>
        metrics.WritePresent(
            "haagent_finding",
            "Value is 1 for each current finding that is not silenced; haagentctl doctor explains it.",
            from finding in (status?.UnsilencedFindings ?? []).DistinctBy(finding =>
                (finding.Id, finding.Member, finding.Severity)
            )
            select new[]
            {
                ("id", finding.Id),
                ("member", finding.Member ?? ""),
                ("question", finding.Question.ToString().ToLowerInvariant()),
                ("severity", finding.Severity.ToString().ToLowerInvariant()),
                ("type", finding.Kind.Has(FindingTraits.Setup) ? "setup" : "fault"),
            }
        );

    private static void WriteFaults(MetricsWriter metrics, NodeStatus? status) =>
        metrics.WriteLabeled(
            "haagent_write_fault",
            "gauge",
            "Value is 1 while the write probe fails for this reason.",
            "fault",
            Enum.GetValues<WriteFault>()
                .Where(fault => fault != WriteFault.None)
                .Select(fault => (fault.ToLabel(), fault == status?.WriteFault ? 1L : 0))
        );

    private static void WriteLease(MetricsWriter metrics, NodeStatus? status)
    {
        metrics.WriteGaugePlaceholder(
            "haagent_authority_left_seconds",
            "Time until the write authority of this node expires unless it is renewed; 0 if the node is not the leader, +Inf while paused without a lease."
        );
        var renewalDelays = status?.RenewalDelays ?? DelayHistogram.Empty;
        metrics.WriteGauge(
            "haagent_lease_stall_seconds",
            "Longest delay in sending a due lease renewal.",
            renewalDelays.Max
        );
        metrics.WriteHistogram(
            "haagent_lease_renewal_delay_seconds",
            "Delay in sending due lease renewals.",
            renewalDelays
        );
        metrics.WriteHistogram(
            "haagent_lease_renewal_answer_seconds",
            "Time from sending a lease renewal until the HA loop knew its result.",
            status?.RenewalLatencies ?? DelayHistogram.Empty
        );
    }

    private static void WriteTiming(MetricsWriter metrics, NodeStatus? status)
    {
        var timing = (status?.Settings ?? HaSettings.Default).Timing;
        var statistics = status?.Statistics ?? LoopStatistics.None;
        metrics.WriteGauge("haagent_ttl_seconds", "The ttl in force on this node.", timing.Ttl);
        metrics.WriteFlag(
            "haagent_short_timing_blocked",
            "Value is 1 while the configured failover profile or short ttl is not in force on this node.",
            status?.TimingObstacle is not null
        );
        metrics.WriteGauge(
            "haagent_renewal_margin_seconds",
            "Delay of a lease renewal after which the primary is fenced.",
            LeaseTimes.GetRenewalMargin(status?.LeaseTiming ?? timing)
        );
        metrics.WriteLabeled(
            "haagent_timing_margin_warnings_total",
            "counter",
            "Slow renewals and stalls of the HA loop that used more than a quarter of the renewal margin.",
            "cause",
            [("dcs", statistics.DcsMarginWarnings), ("scheduling", statistics.SchedulingMarginWarnings)]
        );
    }

    private static void WriteProcess(MetricsWriter metrics, ProcessStatistics process)
    {
        metrics.WriteGauge("haagent_log_queue_length", "Log records waiting to be written.", process.LogQueueLength);
        metrics.WriteCounter(
            "haagent_log_records_lost_total",
            "Log records lost because the queue was full or a write failed.",
            process.LogRecordsLost
        );
        if (process.CertificateExpiry is { } expiry)
        {
            metrics.WriteGauge(
                "haagent_restapi_certificate_expiry",
                "When the certificate of the REST API expires, seconds since the epoch.",
                MetricsWriter.FormatUnixTime(expiry)
            );
        }
    }

    public static string FormatRemainingAuthority(NodeStatus? status, Instant now)
    {
        if (status?.LeaderUntil == Instant.Never)
        {
            return "+Inf";
        }

        return MetricsWriter.Format(
            status is not null && status.IsLeader(now) ? status.LeaderUntil - now : TimeSpan.Zero
        );
    }

    private static void WriteSlots(MetricsWriter metrics, SqlReading.Answered? sql) =>
        metrics.WriteLabeled(
            "haagent_slot_kept_bytes",
            "gauge",
            "Bytes of WAL retained by a replication slot.",
            "slot",
            sql is null ? [] : GetKeptBytes(sql)
        );

    private static IEnumerable<(string Slot, long Bytes)> GetKeptBytes(SqlReading.Answered sql)
    {
        var position = sql.Position.Value;
        return sql
            .Slots.Where(slot => slot.Restart.IsKnown)
            .Select(slot => (slot.Name, (long)(position - Math.Min(slot.Restart.Value, position))));
    }

    private static void WriteReplicationLag(MetricsWriter metrics, TimeSpan? lag)
    {
        if (lag is { } known)
        {
            metrics.WriteGauge(
                "haagent_replication_lag_seconds",
                "Time for which this standby has known of WAL that it has not replayed.",
                known
            );
        }
    }

    private static void WriteInvalidSettings(MetricsWriter metrics, NodeStatus? status) =>
        metrics.WriteGauge(
            "haagent_invalid_settings",
            "Invalid settings in the dynamic configuration; haagentctl list names them.",
            status?.Settings.InvalidSettings.Length ?? 0
        );

    private static void WriteRecreatedSlots(MetricsWriter metrics, NodeStatus? status)
    {
        var recreated = (status?.LastCluster?.RecreatedSlots.Slots ?? []).Select(slot => slot.Name).ToList();
        var configured = (status?.Settings.PermanentSlots ?? [])
            .Where(slot => !slot.IsPhysical)
            .Select(slot => slot.Name);
        metrics.WriteLabeled(
            "haagent_logical_slot_recreated",
            "gauge",
            "Value is 1 from the loss of a permanent logical slot until an operator acknowledges it.",
            "slot",
            configured.Union(recreated).Select(name => (name, recreated.Contains(name) ? 1L : 0))
        );
    }

    private static void WriteLoop(MetricsWriter metrics, LoopStatistics statistics)
    {
        metrics.WriteHistogram("haagent_loop_seconds", "Duration of HA cycles.", statistics.CycleDurations);
        metrics.WriteCounter(
            "haagent_internal_errors_total",
            "Unexpected exceptions in the HA loop that were retried.",
            statistics.InternalErrors
        );
        metrics.WriteLabeled(
            "haagent_decisions_total",
            "counter",
            "Iterations of the HA loop by the reason for their decision.",
            "reason",
            statistics.DecisionCounts.Select(decision => (decision.Key.ToString(), decision.Value))
        );
        metrics.WriteLabeled(
            "haagent_last_handover_milliseconds",
            "gauge",
            "Duration of each phase of the last leader change that promoted this node.",
            "phase",
            statistics.LastHandover.Select(phase => (phase.Name, phase.Ms))
        );
    }

    /// <summary>Returns one of the values that the comment of <c>haagent_guard_state</c> lists.</summary>
    private static int GetGuardState(GuardReading? guard) =>
        guard switch
        {
            { HasFired: true } => 3,
            null or { MissingSince: not null } => 2,
            { IsOff: true } => 0,
            _ => 1,
        };

    /// <summary>Returns one of the values that the comment of <c>haagent_watchdog_state</c> lists.</summary>
    private static int GetWatchdogState(GuardReading? guard) =>
        guard switch
        {
            { WatchdogProblem: not null } => 2,
            { IsWatchdogActive: true } => 1,
            _ => 0,
        };
}

using System.Globalization;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Rest;

/// <summary>The metric values that do not come from the published node status.</summary>
/// <param name="StoreRoundTrips">The latency of individual DCS requests.</param>
/// <param name="CertificateExpiry">Null if the API does not use TLS.</param>
internal sealed record ProcessFigures(
    int LogQueueLength,
    long LogRecordsLost,
    DelayHistogram StoreRoundTrips,
    DateTimeOffset? CertificateExpiry
);

/// <summary>Writes the <c>haagent_*</c> metrics, which Patroni does not have.</summary>
internal static class OwnMetrics
{
    /// <param name="status">Null until the HA loop has published its first status.</param>
    public static void Write(MetricsText metrics, NodeStatus? status, ProcessFigures process)
    {
        WriteLease(metrics, status);
        metrics.Histogram("haagent_dcs_round_trip_seconds", "Latency of DCS requests.", process.StoreRoundTrips);
        metrics.Gauge(
            "haagent_guard_state",
            "State of the lease guard.",
            Number(GuardState(status?.Guard)),
            "Values: 0=off, 1=watching, 2=missing, 3=fired"
        );
        WriteSlots(metrics, status?.Postgres.Sql as SqlReading.Answered);
        WriteRecreatedSlots(metrics, status);
        WriteInvalidSettings(metrics, status);
        metrics.Gauge(
            "haagent_unreadable_records",
            "Keys in the DCS that are unreadable; haagentctl list names them.",
            Number(status?.LastCluster?.Unreadable.Length ?? 0)
        );
        metrics.Gauge(
            "haagent_watchdog_state",
            "State of the host's watchdog device.",
            Number(WatchdogState(status?.Guard)),
            "Values: 0=not active, 1=active, 2=required and not usable"
        );
        metrics.Gauge(
            "haagent_commits_delayed",
            "Value is 1 while commits wait because no synchronous standby is left, and strict mode is on.",
            Number(status?.AreCommitsDelayed == true ? 1 : 0)
        );
        metrics.Gauge(
            "haagent_in_trouble",
            "Value is 1 while this node has a problem that needs an operator; haagentctl list shows it.",
            Number(status?.Trouble is null ? 0 : 1)
        );
        WriteLoop(metrics, status?.Figures ?? LoopFigures.None);
        WriteProcess(metrics, process);
    }

    private static void WriteLease(MetricsText metrics, NodeStatus? status)
    {
        metrics.GaugeOfTheMoment(
            "haagent_authority_left_seconds",
            "Time until the write authority of this node expires unless it is renewed; 0 if the node is not the leader, +Inf while paused without a lease."
        );
        var delays = status?.RenewalDelays ?? DelayHistogram.Empty;
        metrics.Gauge(
            "haagent_lease_stall_seconds",
            "Longest delay in sending a due lease renewal.",
            MetricsText.Number(delays.Worst)
        );
        metrics.Histogram("haagent_lease_renewal_delay_seconds", "Delay in sending due lease renewals.", delays);
        metrics.Histogram(
            "haagent_lease_renewal_answer_seconds",
            "Time from sending a lease renewal until the HA loop knew its result.",
            status?.RenewalAnswers ?? DelayHistogram.Empty
        );
    }

    private static void WriteProcess(MetricsText metrics, ProcessFigures process)
    {
        metrics.Gauge("haagent_log_queue_length", "Log records waiting to be written.", Number(process.LogQueueLength));
        metrics.Counter(
            "haagent_log_records_lost_total",
            "Log records lost because the queue was full or a write failed.",
            Number(process.LogRecordsLost)
        );
        if (process.CertificateExpiry is { } expiry)
        {
            metrics.Gauge(
                "haagent_restapi_certificate_expiry",
                "When the certificate of the REST API expires, seconds since the epoch.",
                MetricsText.Seconds(expiry)
            );
        }
    }

    public static string AuthorityLeft(NodeStatus? status, Instant now)
    {
        if (status?.LeaderUntil == Instant.Never)
        {
            return "+Inf";
        }

        return MetricsText.Number(
            status is not null && status.IsLeader(now) ? status.LeaderUntil - now : TimeSpan.Zero
        );
    }

    private static void WriteSlots(MetricsText metrics, SqlReading.Answered? sql) =>
        metrics.Labelled(
            "haagent_slot_kept_bytes",
            "gauge",
            "Bytes of WAL retained by a replication slot.",
            "slot",
            (sql?.Slots ?? [])
                .Where(slot => slot.Restart.IsKnown)
                .Select(slot =>
                    (slot.Name, Number((long)(sql!.Position.Value - Math.Min(slot.Restart.Value, sql.Position.Value))))
                )
        ); // The lambda runs only if there is a reading.

    private static void WriteInvalidSettings(MetricsText metrics, NodeStatus? status) =>
        metrics.Gauge(
            "haagent_invalid_settings",
            "Invalid settings in the dynamic configuration; haagentctl list names them.",
            Number(status?.Settings.InvalidSettings.Length ?? 0)
        );

    private static void WriteRecreatedSlots(MetricsText metrics, NodeStatus? status)
    {
        var recreated = (status?.LastCluster?.RecreatedSlots.Slots ?? []).Select(slot => slot.Name).ToList();
        var configured = (status?.Settings.PermanentSlots ?? [])
            .Where(slot => !slot.IsPhysical)
            .Select(slot => slot.Name);
        metrics.Labelled(
            "haagent_logical_slot_recreated",
            "gauge",
            "Value is 1 from the loss of a permanent logical slot until an operator acknowledges it.",
            "slot",
            configured.Union(recreated).Select(name => (name, recreated.Contains(name) ? "1" : "0"))
        );
    }

    private static void WriteLoop(MetricsText metrics, LoopFigures figures)
    {
        metrics.Histogram("haagent_loop_seconds", "Duration of HA cycles.", figures.Cycles);
        metrics.Counter(
            "haagent_internal_errors_total",
            "Unexpected exceptions in the HA loop that were retried.",
            Number(figures.InternalErrors)
        );
        metrics.Labelled(
            "haagent_decisions_total",
            "counter",
            "Iterations of the HA loop by the reason for their decision.",
            "reason",
            figures.Decisions.Select(decision => (decision.Key.ToString(), Number(decision.Value)))
        );
        metrics.Labelled(
            "haagent_last_handover_milliseconds",
            "gauge",
            "Duration of each phase on this node in the last leader change that it took part in.",
            "phase",
            figures.LastHandOver.Select(phase =>
                (phase.Phase.ToString().ToLowerInvariant(), Number((long)phase.Took.TotalMilliseconds))
            )
        );
    }

    private static int GuardState(GuardReading? guard) =>
        guard switch
        {
            { Fired: true } => 3,
            null or { MissingSince: not null } => 2,
            { IsOff: true } => 0,
            _ => 1,
        };

    private static int WatchdogState(GuardReading? guard) =>
        guard switch
        {
            { WatchdogProblem: not null } => 2,
            { IsHostWatched: true } => 1,
            _ => 0,
        };

    private static string Number(long count) => count.ToString(CultureInfo.InvariantCulture);
}

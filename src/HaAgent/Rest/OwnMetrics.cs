using System.Globalization;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Rest;

/// <summary>What metrics tell beside the published status.</summary>
/// <param name="StoreRoundTrips">How long etcd took to answer single requests.</param>
/// <param name="CertificateExpiry">Null: the API speaks plain HTTP.</param>
internal sealed record ProcessFigures(
    int LogQueueLength,
    long LogRecordsLost,
    DelayHistogram StoreRoundTrips,
    DateTimeOffset? CertificateExpiry
);

/// <summary>The part of <c>GET /metrics</c> that Patroni does not have: <c>haagent_*</c>.</summary>
internal static class OwnMetrics
{
    /// <param name="status">Null before the first turn of the loop.</param>
    public static void Write(MetricsText metrics, NodeStatus? status, ProcessFigures process)
    {
        metrics.GaugeOfTheMoment(
            "haagent_authority_left_seconds",
            "For how long this node may lead without another word of the store; 0 if it does not lead, +Inf under a pause without a lease."
        );
        var delays = status?.RenewalDelays ?? DelayHistogram.Empty;
        metrics.Gauge(
            "haagent_lease_stall_seconds",
            "How late a due renewal of the lease was sent, at worst.",
            MetricsText.Number(delays.Worst)
        );
        metrics.Histogram(
            "haagent_lease_renewal_delay_seconds",
            "How late due renewals of the lease were sent.",
            delays
        );
        metrics.Histogram(
            "haagent_lease_renewal_answer_seconds",
            "How long after a renewal of the lease was sent the agent knew what came of it.",
            status?.RenewalAnswers ?? DelayHistogram.Empty
        );
        metrics.Histogram(
            "haagent_dcs_round_trip_seconds",
            "How long the store took to answer a request.",
            process.StoreRoundTrips
        );
        metrics.Gauge(
            "haagent_guard_state",
            "What the lease guard does.",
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
            "What the host's watchdog device does.",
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
            "Value is 1 while this node cannot mend something by itself; haagentctl list says what.",
            Number(status?.Trouble is null ? 0 : 1)
        );
        WriteLoop(metrics, status?.Figures ?? LoopFigures.None);
        metrics.Gauge(
            "haagent_log_queue_length",
            "Log records that wait to be written.",
            Number(process.LogQueueLength)
        );
        metrics.Counter(
            "haagent_log_records_lost_total",
            "Log records that could not be written, or not in time.",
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

    public static string AuthorityLeft(NodeStatus? status, Instant now) =>
        status?.LeaderUntil == Instant.Never
            ? "+Inf"
            : MetricsText.Number(status is not null && status.IsLeader(now) ? status.LeaderUntil - now : default);

    private static void WriteSlots(MetricsText metrics, SqlReading.Answered? sql) =>
        metrics.Labelled(
            "haagent_slot_kept_bytes",
            "gauge",
            "WAL that a replication slot keeps for its reader.",
            "slot",
            (sql?.Slots ?? [])
                .Where(slot => slot.Restart.IsKnown)
                .Select(slot =>
                    (slot.Name, Number((long)(sql!.Position.Value - Math.Min(slot.Restart.Value, sql.Position.Value))))
                )
        ); // there are slots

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
        metrics.Histogram("haagent_loop_seconds", "How long the HA loop was awake each time.", figures.Cycles);
        metrics.Counter(
            "haagent_internal_errors_total",
            "Unexpected exceptions in the HA loop that were retried.",
            Number(figures.InternalErrors)
        );
        metrics.Labelled(
            "haagent_decisions_total",
            "counter",
            "Turns of the HA loop by the reason of their decision.",
            "reason",
            figures.Decisions.Select(decision => (decision.Key.ToString(), Number(decision.Value)))
        );
        metrics.Labelled(
            "haagent_last_handover_milliseconds",
            "gauge",
            "What this node did in the last change of leader that it had a part in, and how long each step took.",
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

using System.Globalization;
using System.Text;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>
/// The response of <c>GET /metrics</c> in the Prometheus text format: Patroni's metrics in Patroni's order, followed by
/// those of HaAgent.
/// </summary>
/// <remarks>
/// The text is rendered once per status change. Only the remaining write authority is inserted per request.
/// </remarks>
internal sealed class MetricsDocument
{
    private readonly NodeFacts? _facts;
    private readonly ProcessFigures _process;
    private readonly (byte[] Before, byte[] After) _text;

    /// <param name="facts">Null until the HA loop has published its first status.</param>
    public MetricsDocument(NodeFacts? facts, string scope, string name, ProcessFigures process)
    {
        (_facts, _process) = (facts, process);
        var metrics = new MetricsText(scope, name);
        metrics.Gauge("patroni_version", "Version of the emulated Patroni as one number.", PaddedVersion());
        WriteServer(metrics, facts);
        WriteCluster(metrics, facts);
        var tags = facts?.Status.Settings.Tags ?? Tags.None;
        metrics.Gauge(
            "patroni_failover_priority",
            "Failover priority of this node, 0 if it must not lead.",
            tags.NoFailover ? "0" : tags.FailoverPriority.ToString(CultureInfo.InvariantCulture)
        );
        OwnMetrics.Write(metrics, facts?.Status, process);
        _text = metrics.Pieces();
    }

    public bool Tells(NodeFacts? facts, ProcessFigures process) =>
        ReferenceEquals(facts, _facts) && process == _process;

    public byte[] At(Instant now) =>
        [.. _text.Before, .. Encoding.ASCII.GetBytes(OwnMetrics.AuthorityLeft(_facts?.Status, now)), .. _text.After];

    private static void WriteServer(MetricsText metrics, NodeFacts? facts)
    {
        var sql = facts?.Sql;
        var standby = sql is { InRecovery: true } ? sql : null;
        var role = facts?.Role ?? "";
        metrics.Flag("patroni_postgres_running", "1 if PostgreSQL runs and answers.", facts?.State == "running");
        metrics.Gauge(
            "patroni_postmaster_start_time",
            "Start of the postmaster, seconds since the epoch.",
            MetricsText.Seconds(sql?.PostmasterStartTime)
        );
        metrics.Flag("patroni_primary", "1 if PostgreSQL is the primary.", role == "primary");
        metrics.Counter(
            "patroni_xlog_location",
            "Flushed WAL position of the primary, 0 on a replica.",
            Number(sql is { InRecovery: false } ? sql.Flushed : Lsn.Unknown)
        );
        metrics.Flag("patroni_standby_leader", "1 if this node leads a standby cluster.", role == "standby_leader");
        metrics.Flag("patroni_replica", "1 if PostgreSQL is a replica.", role == "replica");
        metrics.Flag("patroni_sync_standby", "1 if this node is a synchronous standby.", facts?.IsSyncStandby == true);
        metrics.Flag("patroni_quorum_standby", "1 if this node is a quorum standby.", facts?.IsQuorumStandby == true);
        metrics.Counter(
            "patroni_xlog_received_location",
            "Received WAL position of a replica.",
            Number(facts?.Received ?? default)
        );
        metrics.Counter(
            "patroni_xlog_replayed_location",
            "Replayed WAL position of a replica.",
            Number(facts?.Replayed ?? default)
        );
        metrics.Gauge(
            "patroni_xlog_replayed_timestamp",
            "Commit time of the last replayed transaction.",
            MetricsText.Seconds(standby?.ReplayedAt)
        );
        metrics.Flag("patroni_xlog_paused", "1 if replay is paused.", standby?.ReplayPaused == true);
        if (sql is not null && facts?.Reading.ServerVersion >= 90600)
        {
            metrics.Flag(
                "patroni_postgres_streaming",
                "1 if the replica streams.",
                facts.ReplicationState == "streaming"
            );
            metrics.Flag(
                "patroni_postgres_in_archive_recovery",
                "1 if the replica recovers from the archive.",
                facts.ReplicationState == "in archive recovery"
            );
        }

        metrics.Gauge(
            "patroni_postgres_server_version",
            "Version of PostgreSQL as a number.",
            (sql is null ? 0 : facts!.Reading.ServerVersion).ToString(CultureInfo.InvariantCulture)
        ); // A SQL reading implies that the node status exists.
    }

    private static void WriteCluster(MetricsText metrics, NodeFacts? facts)
    {
        var status = facts?.Status;
        metrics.Flag(
            "patroni_cluster_unlocked",
            "1 if no member holds the leader lock, or the cluster state is unknown.",
            facts?.IsUnlocked ?? true
        );
        metrics.Flag(
            "patroni_failsafe_mode_is_active",
            "1 if failsafe mode is active.",
            status?.IsFailsafeActive == true
        );
        metrics.Flag("patroni_failsafe_mode_enabled", "1 if failsafe mode is enabled.", facts?.Modes.Failsafe == true);
        metrics.Flag(
            "patroni_failsafe_member",
            "1 if this node is listed in the failsafe key.",
            facts?.Cluster?.Failsafe?.ContainsKey(facts.Status.Name.Value) == true
        );
        metrics.Gauge(
            "patroni_postgres_timeline",
            "Timeline of PostgreSQL.",
            (facts?.Sql?.Timeline.Value ?? 0).ToString(CultureInfo.InvariantCulture)
        );
        metrics.Gauge(
            "patroni_dcs_last_seen",
            "Last full read of the DCS, seconds since the epoch.",
            (status?.DcsLastSeen?.ToUnixTimeSeconds() ?? 0).ToString(CultureInfo.InvariantCulture)
        );
        metrics.Flag(
            "patroni_pending_restart",
            "1 if PostgreSQL must be restarted.",
            status?.PendingRestart.IsDefaultOrEmpty == false
        );
        metrics.Flag("patroni_is_paused", "1 if the cluster is paused.", status?.IsPaused == true);
        var isUnknown = facts is null || facts.State == "unknown";
        metrics.Gauge(
            "patroni_postgres_state",
            "State of PostgreSQL as a number.",
            (isUnknown ? -1 : (int)facts!.Status.State).ToString(CultureInfo.InvariantCulture),
            StateValues
        ); // A null status counts as unknown.
    }

    private const string StateValues =
        "Values: 0=initdb, 1=initdb_failed, 2=custom_bootstrap, 3=custom_bootstrap_failed, 4=creating_replica, 5=running, "
        + "6=starting, 7=bootstrap_starting, 8=start_failed, 9=restarting, 10=restart_failed, 11=stopping, 12=stopped, "
        + "13=stop_failed, 14=crashed";

    private static string PaddedVersion() =>
        string.Concat(ProductVersion.Compatibility.Split('.').Select(part => part.PadLeft(2, '0')));

    private static string Number(Lsn lsn) => lsn.Value.ToString(CultureInfo.InvariantCulture);
}

using System.Collections.Immutable;
using static HaAgent.Model.Findings.FindingTraits;
using static HaAgent.Model.Findings.Question;

namespace HaAgent.Model.Findings;

/// <summary>Every kind of finding. docs/reference/findings.md describes each, under its ID.</summary>
/// <remarks>An ID never changes, because operators silence findings and route alerts by it.</remarks>
public static class FindingCatalog
{
    private static readonly OrderedDictionary<string, FindingKind> Kinds = [];

    // The state of the cluster, which follows from the DCS and from the reports of all members.
    public static readonly FindingKind NoPrimary = Add(
        "no_primary",
        Writes,
        None,
        "not_streaming",
        "not_checked",
        "no_failover_candidate"
    );
    public static readonly FindingKind NoFailoverCandidate = Add("no_failover_candidate", Failover);
    public static readonly FindingKind PrimaryWithoutLock = Add("primary_without_lock", Writes, Risk, "not_candidate");
    public static readonly FindingKind LeaderMismatch = Add("leader_mismatch", Failover, Risk);
    public static readonly FindingKind MemberUnreachable = Add(
        "member_unreachable",
        Writes,
        None,
        "upstream_unreachable",
        "peer_unreachable",
        "no_failover_candidate"
    );
    public static readonly FindingKind MemberMissing = Add(
        "member_missing",
        Failover,
        None,
        "no_primary",
        "no_failover_candidate"
    );
    public static readonly FindingKind LoopStalled = Add("loop_stalled", Writes, None, "not_candidate");
    public static readonly FindingKind ServerDown = Add(
        "server_down",
        Writes,
        None,
        "no_primary",
        "not_candidate",
        "not_checked"
    );
    public static readonly FindingKind ReplayPaused = Add(
        "replay_paused",
        Failover,
        None,
        "not_streaming",
        "replay_lag",
        "not_candidate"
    );
    public static readonly FindingKind WalReceiverHung = Add("wal_receiver_hung", Failover, None, "not_candidate");
    public static readonly FindingKind NotStreaming = Add("not_streaming", Failover, None, "not_candidate");
    public static readonly FindingKind ReplicationLag = Add("replication_lag", Failover, None, "not_candidate");
    public static readonly FindingKind ReplayLag = Add("replay_lag", Failover);
    public static readonly FindingKind NotCandidate = Add("not_candidate", Failover, None, "no_failover_candidate");
    public static readonly FindingKind Paused = Add("paused", Failover, Decisive);
    public static readonly FindingKind LeaderChangePending = Add("leader_change_pending", Failover);
    public static readonly FindingKind SingleMember = Add("single_member", Failover, Setup | Decisive);
    public static readonly FindingKind PendingRestart = Add("pending_restart", Failover);
    public static readonly FindingKind NotChecked = Add("not_checked", Failover);

    // The state of one member, which its HA loop knows.

    // The DCS.
    public static readonly FindingKind DcsUnreachable = Add(
        "dcs_unreachable",
        Failover,
        None,
        "no_primary",
        "not_candidate"
    );
    public static readonly FindingKind DcsRecordUnreadable = Add("dcs_record_unreadable", Failover);
    public static readonly FindingKind DcsNoQuorum = Add("dcs_no_quorum", Failover, None, "dcs_unreachable");
    public static readonly FindingKind DcsConnection = Add("dcs_connection", Failover, None, "dcs_unreachable");
    public static readonly FindingKind DcsDenied = Add("dcs_denied", Failover, None, "dcs_unreachable");
    public static readonly FindingKind DcsAlarm = Add(
        "dcs_alarm",
        Failover,
        Shared,
        "dcs_unreachable",
        "dcs_quota",
        "member_missing",
        "no_primary"
    );
    public static readonly FindingKind DcsQuota = Add("dcs_quota", Failover, Shared);
    public static readonly FindingKind DcsServerDown = Add("dcs_server_down", Failover, Shared);
    public static readonly FindingKind DcsLatency = Add("dcs_latency", Failover, Risk, "dcs_unreachable");
    public static readonly FindingKind DcsRetryTimeout = Add("dcs_retry_timeout", Writes, Setup | Shared);
    public static readonly FindingKind DcsNoRedundancy = Add("dcs_no_redundancy", Failover, Setup | Shared);
    public static readonly FindingKind DcsVersion = Add("dcs_version", Failover, Setup | Shared | Risk);
    public static readonly FindingKind DcsOpen = Add("dcs_open", Security, Setup | Shared | Decisive);
    public static readonly FindingKind DcsNoTls = Add("dcs_no_tls", Security, Setup | Shared);

    // PostgreSQL's settings, sessions, slots and archive.
    public static readonly FindingKind ReadOnly = Add("read_only", Writes);
    public static readonly FindingKind ReadOnlyRole = Add("read_only_role", Writes, Setup);
    public static readonly FindingKind CommitsWaiting = Add(
        "commits_waiting",
        Writes,
        None,
        "lock_queue",
        "connections_exhausted",
        "pooler_clients_waiting"
    );
    public static readonly FindingKind LockQueue = Add(
        "lock_queue",
        Writes,
        None,
        "connections_exhausted",
        "idle_transaction",
        "pooler_clients_waiting"
    );
    public static readonly FindingKind ConnectionsExhausted = Add(
        "connections_exhausted",
        Writes,
        None,
        "pooler_clients_waiting"
    );
    public static readonly FindingKind ConnectionLimit = Add(
        "connection_limit",
        Writes,
        None,
        "pooler_clients_waiting"
    );
    public static readonly FindingKind PasswordExpired = Add("password_expired", Writes);
    public static readonly FindingKind LibraryMissing = Add("library_missing", Writes, None, "pending_restart");
    public static readonly FindingKind ConfigFileError = Add("config_file_error", Writes);
    public static readonly FindingKind IdleTransaction = Add(
        "idle_transaction",
        Writes,
        None,
        "xmin_horizon",
        "wraparound"
    );
    public static readonly FindingKind PreparedTransaction = Add(
        "prepared_transaction",
        Writes,
        None,
        "xmin_horizon",
        "wraparound"
    );
    public static readonly FindingKind XminHorizon = Add("xmin_horizon", Writes, None, "wraparound");
    public static readonly FindingKind Wraparound = Add("wraparound", Writes);
    public static readonly FindingKind AutovacuumOff = Add("autovacuum_off", Writes, Setup);
    public static readonly FindingKind ChecksumFailure = Add("checksum_failure", Writes, Risk);
    public static readonly FindingKind SlotFillsDisk = Add("slot_fills_disk", Writes, Risk, "disk_space");
    public static readonly FindingKind SlotRetainsWal = Add("slot_retains_wal", Writes);
    public static readonly FindingKind SlotLost = Add("slot_lost", Failover, None, "not_streaming");
    public static readonly FindingKind ReplicationLimit = Add(
        "replication_limit",
        Failover,
        Shared,
        "replication_failed",
        "replication_login",
        "not_streaming"
    );
    public static readonly FindingKind ReplayBlocked = Add(
        "replay_blocked",
        Failover,
        None,
        "replay_lag",
        "replication_lag",
        "replication_failed",
        "not_streaming",
        "not_candidate"
    );
    public static readonly FindingKind DelayedCandidate = Add("delayed_candidate", Failover, None, "replay_lag");
    public static readonly FindingKind ParameterOverridden = Add("parameter_overridden", Failover);
    public static readonly FindingKind ArchiveFailing = Add("archive_failing", Restore, Decisive, "disk_space");
    public static readonly FindingKind ArchiveLag = Add("archive_lag", Restore);
    public static readonly FindingKind ArchiveOff = Add("archive_off", Restore, Setup | Decisive);
    public static readonly FindingKind ArchiveOnSource = Add("archive_on_source", Restore, Setup);
    public static readonly FindingKind DurabilityOff = Add("durability_off", Restore, Setup);

    // The connections between the members.
    public static readonly FindingKind UpstreamUnreachable = Add(
        "upstream_unreachable",
        Failover,
        None,
        "not_streaming",
        "replication_failed",
        "replication_lag",
        "peer_unreachable"
    );
    public static readonly FindingKind ReplicationLogin = Add(
        "replication_login",
        Failover,
        None,
        "not_streaming",
        "replication_failed",
        "failover_login"
    );
    public static readonly FindingKind PeerUnreachable = Add("peer_unreachable", Failover);
    public static readonly FindingKind FailoverLogin = Add("failover_login", Failover);
    public static readonly FindingKind RewindLogin = Add("rewind_login", Failover);
    public static readonly FindingKind RewindUnusable = Add("rewind_unusable", Failover, Setup);
    public static readonly FindingKind PeerNoTls = Add("peer_no_tls", Failover);
    public static readonly FindingKind DnsLookup = Add("dns_lookup", Failover);

    // The paths of the applications.
    public static readonly FindingKind PoolerDown = Add(
        "pooler_down",
        Writes,
        None,
        "haproxy_no_primary",
        "floating_ip_not_listening",
        "client_address_down"
    );
    public static readonly FindingKind PoolerLogin = Add("pooler_login", Failover, None, "haproxy_no_primary");
    public static readonly FindingKind PoolerNotRepointed = Add(
        "pooler_not_repointed",
        Writes,
        None,
        "pooler_not_following",
        "haproxy_no_primary"
    );
    public static readonly FindingKind PoolerNotFollowing = Add(
        "pooler_not_following",
        Writes,
        None,
        "haproxy_no_primary",
        "client_address_replica"
    );
    public static readonly FindingKind PoolerPaused = Add("pooler_paused", Writes);
    public static readonly FindingKind PoolerFull = Add("pooler_full", Writes);
    public static readonly FindingKind PoolerNoServer = Add("pooler_no_server", Writes);
    public static readonly FindingKind PoolerClientsWaiting = Add("pooler_clients_waiting", Writes);
    public static readonly FindingKind PoolerExhaustsServer = Add(
        "pooler_exhausts_server",
        Writes,
        None,
        "connections_exhausted",
        "pooler_no_server",
        "pooler_clients_waiting"
    );
    public static readonly FindingKind PoolerPoolsTooLarge = Add("pooler_pools_too_large", Writes, Setup);
    public static readonly FindingKind PoolerLoginRetry = Add("pooler_login_retry", Failover, Setup);
    public static readonly FindingKind PoolerMinPoolSize = Add("pooler_min_pool_size", Failover, Setup);
    public static readonly FindingKind PoolerSessionMode = Add("pooler_session_mode", Failover, Setup);
    public static readonly FindingKind HaProxyUnreachable = Add(
        "haproxy_unreachable",
        Writes,
        None,
        "client_address_down"
    );
    public static readonly FindingKind HaProxyNoPrimary = Add(
        "haproxy_no_primary",
        Writes,
        None,
        "client_address_down"
    );
    public static readonly FindingKind HaProxyWrongServer = Add(
        "haproxy_wrong_server",
        Writes,
        None,
        "client_address_replica"
    );
    public static readonly FindingKind HaProxyFull = Add("haproxy_full", Writes, None, "client_address_down");
    public static readonly FindingKind HaProxyPushIneffective = Add("haproxy_push_ineffective", Failover, Setup);
    public static readonly FindingKind HaProxyAgentPort = Add("haproxy_agent_port", Failover);
    public static readonly FindingKind FloatingIpMissing = Add(
        "floating_ip_missing",
        Writes,
        None,
        "client_address_down",
        "client_address_replica"
    );
    public static readonly FindingKind FloatingIpNotListening = Add(
        "floating_ip_not_listening",
        Writes,
        None,
        "client_address_down"
    );
    public static readonly FindingKind FloatingIpSubnet = Add("floating_ip_subnet", Writes, Setup);
    public static readonly FindingKind ClientAddressDown = Add("client_address_down", Writes);
    public static readonly FindingKind ClientAddressReplica = Add("client_address_replica", Writes);

    // The hosts, and the protection of the cluster.
    public static readonly FindingKind DiskReadOnly = Add(
        "disk_read_only",
        Writes,
        None,
        "write_fault",
        "start_failed",
        "server_down",
        "not_streaming",
        "event_journal"
    );
    public static readonly FindingKind DiskSpace = Add("disk_space", Writes, Risk, "disk_full");
    public static readonly FindingKind DiskInodes = Add("disk_inodes", Writes, Risk, "disk_full");
    public static readonly FindingKind DiskFull = Add(
        "disk_full",
        Writes,
        Risk,
        "write_fault",
        "start_failed",
        "server_down",
        "replication_failed",
        "not_streaming",
        "event_journal"
    );
    public static readonly FindingKind CertificateExpired = Add(
        "certificate_expired",
        Failover,
        Risk,
        "dcs_connection",
        "peer_unreachable",
        "replication_login",
        "failover_login",
        "rewind_login"
    );
    public static readonly FindingKind CertificateExpiring = Add("certificate_expiring", Security, Risk);
    public static readonly FindingKind CertificateNotLoaded = Add("certificate_not_loaded", Security);
    public static readonly FindingKind GuardOff = Add("guard_off", Failover, Setup);
    public static readonly FindingKind WatchdogUnused = Add("watchdog_unused", Failover, Setup);
    public static readonly FindingKind EventJournal = Add("event_journal", Failover);
    public static readonly FindingKind ApiOpen = Add("api_open", Security, Setup | Decisive);
    public static readonly FindingKind HbaTrust = Add("hba_trust", Security, Setup | Decisive);
    public static readonly FindingKind ApiNoTls = Add("api_no_tls", Security, Setup);
    public static readonly FindingKind PostgresNoTls = Add("postgres_no_tls", Security, Setup);

    // The differences between the members.
    public static readonly FindingKind VersionDrift = Add("version_drift", Failover);
    public static readonly FindingKind ParameterDrift = Add("parameter_drift", Failover);
    public static readonly FindingKind ClockSkew = Add("clock_skew", Failover, Risk);

    /// <summary>All kinds. Findings that are equally urgent are listed in this order.</summary>
    public static IEnumerable<FindingKind> All => Kinds.Values;

    public static FindingKind? Find(string id) => Kinds.GetValueOrDefault(id);

    internal static int IndexOf(string id) => Kinds.IndexOf(id);

    private static FindingKind Add(
        string id,
        Question question,
        FindingTraits traits = None,
        params ImmutableArray<string> explains
    )
    {
        Kinds.Add(id, new FindingKind(id, question, traits, explains));
        return Kinds[id];
    }
}

using static HaAgent.Model.Findings.FindingTraits;
using static HaAgent.Model.Findings.Question;

namespace HaAgent.Model.Findings;

/// <summary>Every kind of finding. docs/reference/findings.md describes each, under its ID.</summary>
/// <remarks>An ID never changes, because operators silence findings and route alerts by it.</remarks>
public static class FindingCatalog
{
    private static readonly OrderedDictionary<string, FindingKind> Kinds = [];

    // What applications experience.
    public static readonly FindingKind NoPrimary = Add("no_primary", Writes, InTable);
    public static readonly FindingKind ClientLogin = Add("client_login", Writes);
    public static readonly FindingKind ClientAddressDown = Add("client_address_down", Writes);
    public static readonly FindingKind ClientAddressReplica = Add("client_address_replica", Writes);
    public static readonly FindingKind ServerLogin = Add("server_login", Writes, Indirect);
    public static readonly FindingKind WritesStopped = Add("writes_stopped", Writes);

    // The state of the cluster, which follows from the DCS and from the reports of all members.
    public static readonly FindingKind NoFailoverCandidate = Add("no_failover_candidate", Failover, Decisive);
    public static readonly FindingKind PrimaryWithoutLock = Add("primary_without_lock", Writes, Risk);
    public static readonly FindingKind HostDown = Add("host_down", Failover);
    public static readonly FindingKind MemberUnreachable = Add("member_unreachable", Writes, Risk);
    public static readonly FindingKind MemberMissing = Add("member_missing", Failover);
    public static readonly FindingKind ServerDown = Add("server_down", Writes, InTable);
    public static readonly FindingKind ReplayPaused = Add("replay_paused", Failover);
    public static readonly FindingKind NotStreaming = Add("not_streaming", Failover);
    public static readonly FindingKind CascadeCycle = Add("cascade_cycle", Failover);
    public static readonly FindingKind ReplicationLag = Add("replication_lag", Failover);
    public static readonly FindingKind NotCandidate = Add("not_candidate", Failover);
    public static readonly FindingKind Paused = Add("paused", Failover, Decisive | InTable);
    public static readonly FindingKind SingleMember = Add("single_member", Failover, Setup | Decisive);
    public static readonly FindingKind OperationFailed = Add("operation_failed", Failover);
    public static readonly FindingKind PendingRestart = Add("pending_restart", Failover, InTable);
    public static readonly FindingKind NotChecked = Add("not_checked", Failover);

    // The state of one member, which its HA loop knows.
    public static readonly FindingKind ElectionBlocked = Add("election_blocked", Writes);
    public static readonly FindingKind BootstrapPaused = Add("bootstrap_paused", Writes);
    public static readonly FindingKind WriteFault = Add("write_fault", Writes);
    public static readonly FindingKind PromotionDelayed = Add("promotion_delayed", Writes);
    public static readonly FindingKind StartFailed = Add("start_failed", Writes);
    public static readonly FindingKind WorkStalled = Add("work_stalled", Failover);
    public static readonly FindingKind CommitsBlocked = Add("commits_blocked", Writes, Shared);
    public static readonly FindingKind NoSyncStandby = Add("no_sync_standby", Failover, Shared);
    public static readonly FindingKind WalSenderFrozen = Add("wal_sender_frozen", Failover);
    public static readonly FindingKind NewerHistory = Add("newer_history", Failover);
    public static readonly FindingKind DataUnusable = Add("data_unusable", Failover);
    public static readonly FindingKind RepairFailing = Add("repair_failing", Failover);
    public static readonly FindingKind DcsAbandoned = Add("dcs_abandoned", Writes);
    public static readonly FindingKind GuardMissing = Add("guard_missing", Failover, Risk);
    public static readonly FindingKind TimingBlocked = Add("timing_blocked", Failover, Setup | Shared);
    public static readonly FindingKind EarlyTakeover = Add("early_takeover", Failover, Shared);
    public static readonly FindingKind SettingInvalid = Add("setting_invalid", Failover, InTable);
    public static readonly FindingKind ReloadRejected = Add("reload_rejected", Failover);
    public static readonly FindingKind ArchiveIncomplete = Add("archive_incomplete", Restore);
    public static readonly FindingKind SlotNotReady = Add("slot_not_ready", Failover);
    public static readonly FindingKind SlotRecreated = Add("slot_recreated", Failover, Risk | InTable);

    // The messages in PostgreSQL's log.
    public static readonly FindingKind WalUnusable = Add("wal_unusable", Failover);
    public static readonly FindingKind ServerError = Add("server_error", Failover);
    public static readonly FindingKind ServerCrashed = Add("server_crashed", Writes);
    public static readonly FindingKind LoginsRefused = Add("logins_refused", Writes);
    public static readonly FindingKind QueriesFailing = Add("queries_failing", Writes);

    // The DCS.
    public static readonly FindingKind DcsUnreachable = Add("dcs_unreachable", Failover);
    public static readonly FindingKind DcsRecordUnreadable = Add("dcs_record_unreadable", Failover, InTable);
    public static readonly FindingKind DcsNoQuorum = Add("dcs_no_quorum", Failover);
    public static readonly FindingKind DcsConnection = Add("dcs_connection", Failover);
    public static readonly FindingKind DcsSplit = Add("dcs_split", Failover, Shared | Risk);
    public static readonly FindingKind DcsReplaced = Add("dcs_replaced", Failover, Shared | Risk);
    public static readonly FindingKind DcsAlarm = Add("dcs_alarm", Failover, Shared);
    public static readonly FindingKind DcsServerDown = Add("dcs_server_down", Failover, Shared);
    public static readonly FindingKind DcsLatency = Add("dcs_latency", Failover, Risk);
    public static readonly FindingKind DcsNoRedundancy = Add("dcs_no_redundancy", Failover, Setup | Shared);
    public static readonly FindingKind DcsOpen = Add("dcs_open", Security, Setup | Shared);

    // PostgreSQL's settings, sessions, slots and archive.
    public static readonly FindingKind ReadOnly = Add("read_only", Writes, Indirect);
    public static readonly FindingKind CommitsWaiting = Add("commits_waiting", Writes);
    public static readonly FindingKind LockQueue = Add("lock_queue", Writes, Risk);
    public static readonly FindingKind ConnectionsExhausted = Add("connections_exhausted", Writes, Indirect);
    public static readonly FindingKind RoleDisabled = Add("role_disabled", Writes, OfRole);
    public static readonly FindingKind ConfigFileError = Add("config_file_error", Writes);
    public static readonly FindingKind Wraparound = Add("wraparound", Writes);
    public static readonly FindingKind ChecksumFailure = Add("checksum_failure", Writes, Risk);
    public static readonly FindingKind SlotFillsDisk = Add("slot_fills_disk", Writes, Risk);
    public static readonly FindingKind SlotRetainsWal = Add("slot_retains_wal", Writes);
    public static readonly FindingKind SlotLost = Add("slot_lost", Failover);
    public static readonly FindingKind ReplicationLimit = Add("replication_limit", Failover, Shared);
    public static readonly FindingKind ReplayBlocked = Add("replay_blocked", Failover);
    public static readonly FindingKind ReplayDelayed = Add("replay_delayed", Failover);
    public static readonly FindingKind ParameterOverridden = Add("parameter_overridden", Failover);
    public static readonly FindingKind ArchiveFailing = Add("archive_failing", Restore, Decisive);
    public static readonly FindingKind ArchiveLag = Add("archive_lag", Restore);
    public static readonly FindingKind ArchiveOff = Add("archive_off", Restore, Setup | Decisive);
    public static readonly FindingKind ArchiveSuspended = Add("archive_suspended", Restore, Shared | Decisive);
    public static readonly FindingKind LocalSubscription = Add("subscription_not_synchronous", Failover, Setup);
    public static readonly FindingKind DurabilityOff = Add("durability_off", Restore, Setup);

    // The backups.
    public static readonly FindingKind BackupMissing = Add("backup_missing", Restore, Setup | Shared | Decisive);
    public static readonly FindingKind ArchiveGap = Add("archive_gap", Restore, Shared);
    public static readonly FindingKind BackupFailed = Add("backup_failed", Restore, Shared);
    public static readonly FindingKind RestoreTestFailed = Add("restore_test_failed", Restore, Shared);
    public static readonly FindingKind BackupUnusable = Add("backup_unusable", Restore, Shared);
    public static readonly FindingKind RepositoryUnreadable = Add("repository_unreadable", Restore);
    public static readonly FindingKind RestoreNoRoom = Add("restore_no_room", Restore, Setup);

    // The expiry of backups.
    public static readonly FindingKind RepositoryFull = Add("repository_full", Restore, Shared);
    public static readonly FindingKind ExpiryHeld = Add("expiry_held", Restore, Shared);
    public static readonly FindingKind RetentionLow = Add("retention_low", Restore, Setup | Shared);

    // The connections between the members.
    public static readonly FindingKind UpstreamUnreachable = Add("upstream_unreachable", Failover);
    public static readonly FindingKind ReplicationLogin = Add("replication_login", Failover);
    public static readonly FindingKind PeerUnreachable = Add("peer_unreachable", Failover);
    public static readonly FindingKind RewindLogin = Add("rewind_login", Failover);
    public static readonly FindingKind RewindUnusable = Add("rewind_unusable", Failover, Setup);
    public static readonly FindingKind DnsLookup = Add("dns_lookup", Failover);

    // The paths of the applications.
    public static readonly FindingKind PoolerDown = Add("pooler_down", Writes, Indirect);
    public static readonly FindingKind PoolerUnmanaged = Add("pooler_unmanaged", Failover);
    public static readonly FindingKind PoolerNotFollowing = Add("pooler_not_following", Writes, Indirect);
    public static readonly FindingKind PoolerPaused = Add("pooler_paused", Writes, Indirect);
    public static readonly FindingKind PoolerFull = Add("pooler_full", Writes, Indirect);
    public static readonly FindingKind PoolerNoServer = Add("pooler_no_server", Writes, Indirect);
    public static readonly FindingKind PoolerSetting = Add("pooler_setting", Failover, Setup);
    public static readonly FindingKind HaProxyUnreachable = Add("haproxy_unreachable", Writes);
    public static readonly FindingKind HaProxyNoPrimary = Add("haproxy_no_primary", Writes, Indirect);
    public static readonly FindingKind HaProxyWrongServer = Add("haproxy_wrong_server", Writes);
    public static readonly FindingKind HaProxyFull = Add("haproxy_full", Writes, Indirect);
    public static readonly FindingKind HaProxyPushIneffective = Add("haproxy_push_ineffective", Failover, Setup);
    public static readonly FindingKind FloatingIpMissing = Add("floating_ip_missing", Writes);
    public static readonly FindingKind FloatingIpNotListening = Add("floating_ip_not_listening", Writes);
    public static readonly FindingKind FloatingIpSubnet = Add("floating_ip_subnet", Writes, Setup);

    // The hosts, and the protection of the cluster.
    public static readonly FindingKind DiskReadOnly = Add("disk_read_only", Writes);
    public static readonly FindingKind DataDirectoryReplaced = Add("data_directory_replaced", Failover, Risk);
    public static readonly FindingKind DiskSpace = Add("disk_space", Writes, Risk);
    public static readonly FindingKind OldDataKept = Add("old_data_kept", Failover, Setup);
    public static readonly FindingKind DiskFull = Add("disk_full", Writes, Risk);
    public static readonly FindingKind CertificateExpired = Add("certificate_expired", Failover, Risk);
    public static readonly FindingKind CertificateExpiring = Add("certificate_expiring", Security);
    public static readonly FindingKind CertificateNotLoaded = Add("certificate_not_loaded", Security);
    public static readonly FindingKind PrePromoteUnusable = Add("pre_promote_unusable", Failover);
    public static readonly FindingKind FencingOff = Add("fencing_off", Failover, Setup);
    public static readonly FindingKind EventJournal = Add("event_journal", Failover);
    public static readonly FindingKind ApiOpen = Add("api_open", Security, Setup);
    public static readonly FindingKind TrustAuthentication = Add("trust_authentication", Security, Setup);
    public static readonly FindingKind TlsOff = Add("tls_off", Security, Setup);

    // The differences between the members.
    public static readonly FindingKind MemberDrift = Add("member_drift", Failover);
    public static readonly FindingKind ClockSkew = Add("clock_skew", Failover, Risk);

    /// <summary>All kinds. Findings that are equally urgent are listed in this order.</summary>
    public static IEnumerable<FindingKind> All => Kinds.Values;

    public static FindingKind? Find(string id) => Kinds.GetValueOrDefault(id);

    internal static int IndexOf(string id) => Kinds.IndexOf(id);

    private static FindingKind Add(string id, Question question, FindingTraits traits = None)
    {
        Kinds.Add(id, new FindingKind(id, question, traits));
        return Kinds[id];
    }
}

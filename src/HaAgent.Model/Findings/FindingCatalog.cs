using static HaAgent.Model.Findings.FindingTraits;
using static HaAgent.Model.Findings.Question;

namespace HaAgent.Model.Findings;

/// <summary>Every kind of finding.</summary>
/// <remarks>
/// An ID never changes, because operators silence findings and route alerts by it. docs/reference/findings.md is
/// generated from this file: a doc comment describes a finding, and a plain comment is the Markdown that opens a group.
/// </remarks>
public static class FindingCatalog
{
    private static readonly OrderedDictionary<string, FindingKind> Kinds = [];

    // ## Access by applications

    /// <summary>
    /// No member holds the leader lock, or the leader's server is not a running primary. See
    /// <see href="docs/diagnose/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes">The cluster has no
    /// leader</see>.
    /// </summary>
    public static readonly FindingKind NoPrimary = Add("no_primary", Writes, InTable);

    /// <summary>
    /// The primary's login with <c>haagent.client_authentication</c> at an address in <c>haagent.client_addresses</c>
    /// has failed, or the session is read-only. If a client has left a pooled connection read-only, run
    /// <c>RECONNECT</c> in PgBouncer.
    /// </summary>
    public static readonly FindingKind ClientLogin = Add("client_login", Writes);

    /// <summary>
    /// Neither PostgreSQL nor a pooler responds within 4 s at an address in <c>haagent.client_addresses</c>. List only
    /// addresses that every member can reach; <c>[]</c> turns the check off.
    /// </summary>
    public static readonly FindingKind ClientAddressDown = Add("client_address_down", Writes);

    /// <summary>
    /// A login at an address in <c>haagent.client_addresses</c> has reached a replica instead of the primary.
    /// </summary>
    public static readonly FindingKind ClientAddressReplica = Add("client_address_replica", Writes);

    /// <summary>
    /// A new login of the agent on its own server has failed or has taken more than 4 s. Open sessions may still work.
    /// </summary>
    public static readonly FindingKind ServerLogin = Add("server_login", Writes, Indirect);

    /// <summary>Nothing commits, and writes either wait in a lock queue or keep failing.</summary>
    public static readonly FindingKind WritesStopped = Add("writes_stopped", Writes);

    // ## The cluster

    /// <summary>
    /// No member would be promoted if the leader failed. <see href="docs/diagnose/why.md"><c>haagentctl why</c></see>
    /// shows the obstacle of each member.
    /// </summary>
    public static readonly FindingKind NoFailoverCandidate = Add("no_failover_candidate", Failover, Decisive);

    /// <summary>
    /// A member other than the leader runs as primary. See
    /// <see href="docs/diagnose/troubleshooting.md#two-servers-are-primary">Two servers are primary</see>.
    /// </summary>
    public static readonly FindingKind PrimaryWithoutLock = Add("primary_without_lock", Writes, Risk);

    /// <summary>A member's host neither accepts nor refuses connections to the REST API and to PostgreSQL.</summary>
    public static readonly FindingKind HostDown = Add("host_down", Failover);

    /// <summary>
    /// A member has a key in the DCS, but its agent does not respond within 2 s, its HA loop has stopped, or another
    /// member responds at its address.
    /// </summary>
    public static readonly FindingKind MemberUnreachable = Add("member_unreachable", Writes, Risk);

    /// <summary>
    /// A member's key has expired or was removed. The leader retains WAL for the member until <c>member_slots_ttl</c>
    /// has passed.
    /// </summary>
    public static readonly FindingKind MemberMissing = Add("member_missing", Failover);

    /// <summary>
    /// PostgreSQL is stopped, is starting, or does not respond to its agent. A bootstrap or the creation of a replica
    /// raises no alert.
    /// </summary>
    public static readonly FindingKind ServerDown = Add("server_down", Writes, InTable);

    /// <summary>WAL replay on a replica was paused, usually with <c>pg_wal_replay_pause()</c>.</summary>
    public static readonly FindingKind ReplayPaused = Add("replay_paused", Failover);

    /// <summary>A replica without the <c>nostream</c> tag receives no WAL.</summary>
    public static readonly FindingKind NotStreaming = Add("not_streaming", Failover);

    /// <summary>
    /// The <c>replicatefrom</c> tag of a replica leads back to that replica. It ignores the tag and follows the leader.
    /// </summary>
    public static readonly FindingKind CascadeCycle = Add("cascade_cycle", Failover);

    /// <summary>
    /// A replica has yet to receive more WAL than <c>maximum_lag_on_failover</c>, or has more than 16 MB to replay.
    /// </summary>
    public static readonly FindingKind ReplicationLag = Add("replication_lag", Failover);

    /// <summary>
    /// A member cannot be promoted, for example because a required watchdog is unusable. Intended causes, such as the
    /// <c>nofailover</c> tag, are not reported.
    /// </summary>
    public static readonly FindingKind NotCandidate = Add("not_candidate", Failover);

    /// <summary>The cluster is in maintenance mode, so there is no automatic failover.</summary>
    public static readonly FindingKind Paused = Add("paused", Failover, Decisive | InTable);

    /// <summary>The cluster has no replica.</summary>
    public static readonly FindingKind SingleMember = Add("single_member", Failover, Setup | Decisive);

    /// <summary>
    /// The latest <see href="docs/diagnose/troubleshooting.md#an-operation-fails-or-does-not-finish">operation has
    /// failed</see>. The finding lasts until you resume or abort it, or start another one.
    /// </summary>
    public static readonly FindingKind OperationFailed = Add("operation_failed", Failover);

    /// <summary>
    /// A changed parameter takes effect only after a restart. If the finding names the member to restart next, keep to
    /// that order: a replica cannot use a lower limit, such as <c>max_connections</c>, than the primary.
    /// </summary>
    public static readonly FindingKind PendingRestart = Add("pending_restart", Failover, InTable);

    /// <summary>A check <see href="docs/diagnose/doctor.md#what-cannot-be-checked">could not run</see>.</summary>
    public static readonly FindingKind NotChecked = Add("not_checked", Failover);

    // ## The state of a member

    /// <summary>
    /// The cluster has no leader, and this member may not take over. See
    /// <see href="docs/diagnose/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes">what to do</see>.
    /// </summary>
    public static readonly FindingKind ElectionBlocked = Add("election_blocked", Writes);

    /// <summary>
    /// A custom bootstrap has paused at its recovery target. To choose another target, stop the agent, change the
    /// target, and start the agent.
    /// </summary>
    public static readonly FindingKind BootstrapPaused = Add("bootstrap_paused", Writes);

    /// <summary>
    /// The server hangs, or its disk takes no writes. See
    /// <see href="docs/failures/failover.md#a-primary-that-is-alive-but-cannot-serve">A primary that is alive but
    /// cannot serve</see>.
    /// </summary>
    public static readonly FindingKind WriteFault = Add("write_fault", Writes);

    /// <summary>A promotion has taken more than 3 s, or keeps failing.</summary>
    public static readonly FindingKind PromotionDelayed = Add("promotion_delayed", Writes);

    /// <summary>
    /// The last start of PostgreSQL has failed, or has made no progress for 30 s, usually because it waits for WAL.
    /// </summary>
    public static readonly FindingKind StartFailed = Add("start_failed", Writes);

    /// <summary>
    /// An operation, a rewind or a replica creation
    /// <see href="docs/maintain/rollouts.md#work-that-makes-no-progress">shows no progress</see>.
    /// </summary>
    public static readonly FindingKind WorkStalled = Add("work_stalled", Failover);

    /// <summary>
    /// A synchronous standby confirms no WAL, or commits wait for one that is missing.
    /// </summary>
    public static readonly FindingKind CommitsBlocked = Add("commits_blocked", Writes, Shared);

    /// <summary>
    /// There are fewer synchronous standbys than <c>synchronous_node_count</c>, or a member cannot be one, because
    /// another replication connection uses its name as <c>application_name</c>, or because that name is not
    /// <see href="docs/reference/settings.md#cluster-and-member">one that PostgreSQL keeps</see>.
    /// </summary>
    public static readonly FindingKind NoSyncStandby = Add("no_sync_standby", Failover, Shared);

    /// <summary>A WAL sender process on this member exists, but does not run.</summary>
    public static readonly FindingKind WalSenderFrozen = Add("wal_sender_frozen", Failover);

    /// <summary>
    /// The member may have commits that the leader lacks.
    /// <see href="docs/maintain/restore.md#a-node-has-newer-history-than-the-leader">Decide what to keep</see>.
    /// </summary>
    public static readonly FindingKind NewerHistory = Add("newer_history", Failover);

    /// <summary>
    /// The data directory is invalid or incomplete, its WAL is damaged, or it has diverged from the leader and cannot
    /// be rewound.
    /// </summary>
    public static readonly FindingKind DataUnusable = Add("data_unusable", Failover);

    /// <summary>
    /// The creation or the rewind of a replica keeps failing, or waits because it would destroy
    /// <see href="docs/diagnose/troubleshooting.md#a-former-primary-has-unarchived-wal">unarchived</see> or
    /// <see href="docs/failures/failover.md#when-the-diverged-wal-cannot-be-saved">diverged</see> WAL.
    /// </summary>
    public static readonly FindingKind RepairFailing = Add("repair_failing", Failover);

    /// <summary>
    /// The member uses an etcd that a recovery has replaced, so its PostgreSQL stays stopped.
    /// <see href="docs/failures/lost-quorum.md#return-to-three-members">Join it to the recovered cluster</see>.
    /// </summary>
    public static readonly FindingKind DcsAbandoned = Add("dcs_abandoned", Writes);

    /// <summary>
    /// The lease guard is not running. Unless the member has a watchdog device,
    /// <see href="docs/failures/guarantees.md#when-two-primaries-are-possible">nothing stops its primary</see> if the
    /// agent fails.
    /// </summary>
    public static readonly FindingKind GuardMissing = Add("guard_missing", Failover, Risk);

    /// <summary>
    /// The failover profile or a short <c>ttl</c> is not in force, because a member runs Patroni. Consul then also
    /// <see href="docs/configure/consul.md#timing">guarantees only half of <c>ttl</c></see>, so the primary can be
    /// fenced before <c>retry_timeout</c> has passed.
    /// </summary>
    public static readonly FindingKind TimingBlocked = Add("timing_blocked", Failover, Setup | Shared);

    /// <summary>
    /// <c>haagent.early_takeover</c> is <c>on</c>, but a failover would wait for the primary's lease. See the
    /// <see href="docs/failures/early-takeover.md#when-there-is-no-early-takeover">causes</see>.
    /// </summary>
    public static readonly FindingKind EarlyTakeover = Add("early_takeover", Failover, Shared);

    /// <summary>
    /// A dynamic setting <see href="docs/maintain/operations.md#correct-an-invalid-setting">is invalid</see>, and is
    /// not in force.
    /// </summary>
    public static readonly FindingKind SettingInvalid = Add("setting_invalid", Failover, InTable);

    /// <summary>The last reload of the agent's configuration file has failed.</summary>
    public static readonly FindingKind ReloadRejected = Add("reload_rejected", Failover);

    /// <summary>
    /// The agent runs with a <see href="docs/configure/configuration-files.md#mistakes">mistake</see> in its
    /// configuration file, such as a repeated key.
    /// </summary>
    public static readonly FindingKind AgentFileMistake = Add("agent_file_mistake", Failover, Setup | Risk);

    /// <summary>
    /// A former primary has <see href="docs/diagnose/troubleshooting.md#a-former-primary-has-unarchived-wal">unarchived
    /// WAL</see>.
    /// </summary>
    public static readonly FindingKind ArchiveIncomplete = Add("archive_incomplete", Restore);

    /// <summary>
    /// A <see href="docs/failures/replication-slots.md">permanent logical slot</see> is missing or unusable on this
    /// member, so a failover could lose it.
    /// </summary>
    public static readonly FindingKind SlotNotReady = Add("slot_not_ready", Failover);

    /// <summary>
    /// A logical slot is in use, and a candidate has no copy of it, so
    /// <see href="docs/failures/replication-slots.md#slots-that-a-leader-change-loses">a switchover is refused</see>.
    /// </summary>
    public static readonly FindingKind SlotNotPermanent = Add("slot_not_permanent", Failover, Setup | Shared);

    /// <summary>
    /// A permanent logical slot was lost in a leader change, so its consumer may have missed changes.
    /// </summary>
    public static readonly FindingKind SlotRecreated = Add("slot_recreated", Failover, Risk | InTable);

    /// <summary>
    /// In the last ten minutes, the agent has dropped
    /// <see href="docs/failures/replication-slots.md#which-slots-the-agent-drops">another program's slot</see> to keep
    /// PostgreSQL running.
    /// </summary>
    public static readonly FindingKind SlotDropped = Add("slot_dropped", Failover, Risk);

    // ## Messages in PostgreSQL's log
    // The agent reads PostgreSQL's log if it is in English and does not go only to `syslog`. A client can forge a
    // message, so these findings print no command.

    /// <summary>
    /// The upstream server no longer has the WAL that the replica needs, or the replica rejects it. Unless
    /// <c>restore_command</c> can supply that WAL, reinitialize the replica with <c>--from-leader</c>.
    /// </summary>
    public static readonly FindingKind WalUnusable = Add("wal_unusable", Failover);

    /// <summary>
    /// The WAL receiver or <c>restore_command</c> keeps failing, or the server is down and has logged an error.
    /// </summary>
    public static readonly FindingKind ServerError = Add("server_error", Failover);

    /// <summary>
    /// A server process has just crashed or been killed, which ended all sessions. Earlier crashes are recorded as
    /// <see href="docs/diagnose/events.md">events</see>.
    /// </summary>
    public static readonly FindingKind ServerCrashed = Add("server_crashed", Writes);

    /// <summary>The server has refused five logins in a minute for the same reason.</summary>
    public static readonly FindingKind LoginsRefused = Add("logins_refused", Writes);

    /// <summary>
    /// Statements keep failing, for example because of a read-only session, a timeout, a missing privilege or a corrupt
    /// data file.
    /// </summary>
    public static readonly FindingKind QueriesFailing = Add("queries_failing", Writes);

    // ## The DCS

    /// <summary>
    /// A member or <c>haagentctl</c> cannot read the DCS. Such a member is not promoted, and a primary is demoted
    /// unless failsafe mode is on.
    /// </summary>
    public static readonly FindingKind DcsUnreachable = Add("dcs_unreachable", Failover);

    /// <summary>
    /// The agents cannot parse a key in the DCS. On every DCS, the effect
    /// <see href="docs/configure/etcd.md#unreadable-records">depends on the key</see>.
    /// </summary>
    public static readonly FindingKind DcsRecordUnreadable = Add("dcs_record_unreadable", Failover, InTable);

    /// <summary>
    /// A later version of HaAgent has written a DCS key or a file, which
    /// <see href="docs/reference/versions.md#records-of-a-later-version">stops automatic failovers</see> to the member.
    /// </summary>
    public static readonly FindingKind RecordTooNew = Add("record_too_new", Failover);

    /// <summary>
    /// A DCS server responds, but no read that needs a quorum succeeds. See
    /// <see href="docs/failures/dcs-outages.md">DCS outages</see>. If most servers of etcd are lost for good,
    /// <see href="docs/failures/lost-quorum.md">recover the surviving member</see>.
    /// </summary>
    public static readonly FindingKind DcsNoQuorum = Add("dcs_no_quorum", Failover);

    /// <summary>
    /// No configured address of the DCS accepts the connection or the credentials of a member or of <c>haagentctl</c>.
    /// </summary>
    public static readonly FindingKind DcsConnection = Add("dcs_connection", Failover);

    /// <summary>
    /// The addresses of etcd lead to <see href="docs/configure/etcd.md#all-addresses-must-lead-to-one-etcd">separate
    /// clusters</see>, or a member sees another leader than <c>haagentctl doctor</c> does.
    /// </summary>
    public static readonly FindingKind DcsSplit = Add("dcs_split", Failover, Shared | Risk);

    /// <summary>
    /// A <see href="docs/maintain/restore.md#restore-etcd-on-one-host">single etcd server has replaced several</see>.
    /// If the others still have a quorum, their agents can elect another primary. A restart of the agent ends the
    /// finding, but not the danger.
    /// </summary>
    public static readonly FindingKind DcsReplaced = Add("dcs_replaced", Failover, Shared | Risk);

    /// <summary>
    /// etcd has an alarm and refuses writes, or its database exceeds 80% of the quota, which only etcd 3.6 and later
    /// report.
    /// </summary>
    public static readonly FindingKind DcsAlarm = Add("dcs_alarm", Failover, Shared);

    /// <summary>
    /// The DCS has a quorum, but a member cannot reach one of its servers. This is not checked behind an etcd proxy, in
    /// another Consul datacenter, or with a Consul token that lacks <c>node_prefix</c> read access.
    /// </summary>
    public static readonly FindingKind DcsServerDown = Add("dcs_server_down", Failover, Shared);

    /// <summary>
    /// A read from the DCS takes more than 10% of the time by which a lease renewal may be late. Longer delays can
    /// fence the primary.
    /// </summary>
    public static readonly FindingKind DcsLatency = Add("dcs_latency", Failover, Risk);

    /// <summary>The DCS has only one or two servers.</summary>
    public static readonly FindingKind DcsNoRedundancy = Add("dcs_no_redundancy", Failover, Setup | Shared);

    /// <summary>
    /// The DCS has an address other than loopback, and accepts writes without a user or a token. This is not tested if
    /// the member presents a client certificate.
    /// </summary>
    public static readonly FindingKind DcsOpen = Add("dcs_open", Security, Setup | Shared);

    // ## Settings, sessions, slots and the archive

    /// <summary>
    /// <c>default_transaction_read_only</c> is on. The setting of one role, or of one of several databases, is reported
    /// only while writes are refused.
    /// </summary>
    public static readonly FindingKind ReadOnly = Add("read_only", Writes, Indirect);

    /// <summary>
    /// Statements that began more than 5 s ago wait for a
    /// <see href="docs/failures/synchronous-replication.md">synchronous standby</see> to confirm their commit.
    /// </summary>
    public static readonly FindingKind CommitsWaiting = Add("commits_waiting", Writes);

    /// <summary>
    /// A statement waits for a lock behind a transaction that is older than 10 s. The suggested command ends the
    /// blocking sessions.
    /// </summary>
    public static readonly FindingKind LockQueue = Add("lock_queue", Writes, Risk);

    /// <summary>
    /// At least 95% of the unreserved connections are in use, a role or a database has reached its <c>CONNECTION
    /// LIMIT</c>, or a database has <c>ALLOW_CONNECTIONS false</c>.
    /// </summary>
    public static readonly FindingKind ConnectionsExhausted = Add("connections_exhausted", Writes, Indirect);

    /// <summary>
    /// A role that is in use lacks <c>LOGIN</c> or has an expired password, or the replication role lacks
    /// <c>REPLICATION</c>.
    /// </summary>
    public static readonly FindingKind RoleDisabled = Add("role_disabled", Writes, OfRole);

    /// <summary>
    /// A configuration file or <c>pg_hba.conf</c> has a line that PostgreSQL rejects, or a library to preload is
    /// missing. Correct it before the next restart. A syntax error or an unknown parameter also blocks every reload, so
    /// <b>a replica cannot follow a new leader, and commits can keep waiting for a lost standby</b>.
    /// </summary>
    public static readonly FindingKind ConfigFileError = Add("config_file_error", Writes);

    /// <summary>
    /// A database's oldest transaction or multixact ID has three times the age that forces a vacuum, or an age of 1.6
    /// billion.
    /// </summary>
    public static readonly FindingKind Wraparound = Add("wraparound", Writes);

    /// <summary>The member has read a page with a wrong checksum in the last 24 hours.</summary>
    public static readonly FindingKind ChecksumFailure = Add("checksum_failure", Writes, Risk);

    /// <summary>
    /// A slot <see href="docs/diagnose/troubleshooting.md#a-replication-slot-fills-the-disk">retains more WAL</see>
    /// than there is free space.
    /// </summary>
    public static readonly FindingKind SlotFillsDisk = Add("slot_fills_disk", Writes, Risk);

    /// <summary>
    /// A slot retains more than <c>max_wal_size</c> and more than 1 GB, or an unused slot retains WAL.
    /// </summary>
    public static readonly FindingKind SlotRetainsWal = Add("slot_retains_wal", Writes);

    /// <summary>
    /// PostgreSQL has invalidated a <see href="docs/failures/replication-slots.md">slot</see>, usually because of
    /// <c>max_slot_wal_keep_size</c>.
    /// </summary>
    public static readonly FindingKind SlotLost = Add("slot_lost", Failover);

    /// <summary>The primary has reached <c>max_wal_senders</c> or <c>max_replication_slots</c>.</summary>
    public static readonly FindingKind ReplicationLimit = Add("replication_limit", Failover, Shared);

    /// <summary>
    /// WAL replay on a standby waits for a transaction that is older than 5 s. In a conflict with vacuum, the finding
    /// can only guess the session: it names the oldest one with a snapshot.
    /// </summary>
    public static readonly FindingKind ReplayBlocked = Add("replay_blocked", Failover);

    /// <summary>
    /// A replica has <c>recovery_min_apply_delay</c>, but no <c>nofailover</c> tag. The finding also appears while a
    /// restarted delayed replica does not stream yet.
    /// </summary>
    public static readonly FindingKind ReplayDelayed = Add("replay_delayed", Failover);

    /// <summary>
    /// <c>ALTER SYSTEM</c> has set a parameter that the agent's configuration also sets, so <c>edit-config</c> has no
    /// effect on it.
    /// </summary>
    public static readonly FindingKind ParameterOverridden = Add("parameter_overridden", Failover);

    /// <summary>
    /// The last attempt to archive a file failed, files have waited for 60 s without progress, or
    /// <c>archive_command</c> is empty.
    /// </summary>
    public static readonly FindingKind ArchiveFailing = Add("archive_failing", Restore, Decisive);

    /// <summary>
    /// Archiving works, but a file has waited for more than 10 minutes, or a commit has waited that long because
    /// <c>archive_timeout</c> is 0.
    /// </summary>
    public static readonly FindingKind ArchiveLag = Add("archive_lag", Restore);

    /// <summary>
    /// <c>archive_mode</c> is off or <c>archive_command</c> is a placeholder such as <c>/bin/true</c>, and neither
    /// <c>pg_receivewal</c> nor Barman streams the WAL. See <see href="docs/maintain/backup.md">Backups</see>.
    /// </summary>
    public static readonly FindingKind ArchiveOff = Add("archive_off", Restore, Setup | Decisive);

    /// <summary>
    /// <c>haagent.suspend_archiving</c> is set, so WAL is discarded and no backups are taken. See
    /// <see href="docs/maintain/restore.md#create-a-copy-of-a-cluster">Create a copy of a cluster</see>.
    /// </summary>
    public static readonly FindingKind ArchiveSuspended = Add("archive_suspended", Restore, Shared | Decisive);

    /// <summary>
    /// In a synchronous cluster, <c>synchronous_commit</c> is <c>local</c> or <c>off</c> for the server, a database or
    /// a role. A failover can lose those commits. A session's own <c>SET</c> is not seen.
    /// </summary>
    public static readonly FindingKind LocalCommits = Add("commits_not_synchronous", Failover, Setup);

    /// <summary>
    /// A subscription in a synchronous cluster confirms changes before a standby has them, so a failover can lose them.
    /// Run <c>ALTER SUBSCRIPTION ... SET (synchronous_commit = on)</c>.
    /// </summary>
    public static readonly FindingKind LocalSubscription = Add("subscription_not_synchronous", Failover, Setup);

    /// <summary><c>fsync</c> or <c>full_page_writes</c> is off, so a power failure can corrupt the data.</summary>
    public static readonly FindingKind DurabilityOff = Add("durability_off", Restore, Setup);

    // ## Backups
    // The leader asks the backup tool, so backups that were started elsewhere count too.

    /// <summary>The cluster has never had a base backup.</summary>
    public static readonly FindingKind BackupMissing = Add("backup_missing", Restore, Setup | Shared | Decisive);

    /// <summary>
    /// The archive lacks a WAL segment or a timeline history file, so a recovery from the last usable backup would end
    /// too early. Or another server has archived a later timeline, which a recovery to <c>latest</c> would follow, and
    /// so miss the cluster's commits.
    /// </summary>
    public static readonly FindingKind ArchiveGap = Add("archive_gap", Restore, Shared);

    /// <summary>
    /// The last backup that an agent started has failed, or the latest backup is older than
    /// <c>haagent.backup.max_age</c>.
    /// </summary>
    public static readonly FindingKind BackupFailed = Add("backup_failed", Restore, Shared);

    /// <summary>
    /// The last <see href="docs/maintain/backup.md#test-a-restore">restore test</see> has failed, could not run, or is
    /// overdue. The finding lasts until a test succeeds.
    /// </summary>
    public static readonly FindingKind RestoreTestFailed = Add("restore_test_failed", Restore, Shared);

    /// <summary>
    /// The last backup has failed a <see href="docs/maintain/backup.md#what-the-agents-check">check</see>, so a restore
    /// would use an older one, if there is one. A backup with page checksum errors is reported too, but is still used.
    /// </summary>
    public static readonly FindingKind BackupUnusable = Add("backup_unusable", Restore, Shared);

    /// <summary>
    /// A member cannot list a repository or a backup. A replica with this fault could not archive after a promotion.
    /// </summary>
    public static readonly FindingKind RepositoryUnreadable = Add("repository_unreadable", Restore);

    /// <summary>
    /// The member that <see href="docs/maintain/point-in-time-restore.md"><c>haagentctl restore</c></see> would choose
    /// has no room for a second copy of the data.
    /// </summary>
    public static readonly FindingKind RestoreNoRoom = Add("restore_no_room", Restore, Setup);

    /// <summary>
    /// Another full backup would nearly fill the repository's file system, and archiving stops when it is full. Object
    /// storage and repository hosts are not checked.
    /// </summary>
    public static readonly FindingKind RepositoryFull = Add("repository_full", Restore, Shared);

    /// <summary>
    /// The <see href="docs/maintain/backup.md#when-backups-expire">expiry of backups</see> has been postponed for a day
    /// or for two full backups, so the repository keeps growing.
    /// </summary>
    public static readonly FindingKind ExpiryHeld = Add("expiry_held", Restore, Shared);

    /// <summary>The repository retains only one full backup. If that one is damaged, nothing can be restored.</summary>
    public static readonly FindingKind RetentionLow = Add("retention_low", Restore, Setup | Shared);

    // ## Connections between members
    // Each member connects to every member that could become its upstream, so a failed login appears in that member's
    // PostgreSQL log.

    /// <summary>
    /// A replica cannot connect to the server that it should stream from. If packets are dropped, PostgreSQL still
    /// reports <c>streaming</c> until <c>wal_receiver_timeout</c>.
    /// </summary>
    public static readonly FindingKind UpstreamUnreachable = Add("upstream_unreachable", Failover);

    /// <summary>
    /// The upstream server, or a member that could become the upstream, rejects new replication connections. An
    /// established connection works until it ends.
    /// </summary>
    public static readonly FindingKind ReplicationLogin = Add("replication_login", Failover);

    /// <summary>
    /// A member cannot reach the REST API or the server of another member. An election could overlook that member, and
    /// promote a replica that lacks commits.
    /// </summary>
    public static readonly FindingKind PeerUnreachable = Add("peer_unreachable", Failover);

    /// <summary>
    /// The rewind user cannot log in to another member, or may not execute a function that <c>pg_rewind</c> needs.
    /// </summary>
    public static readonly FindingKind RewindLogin = Add("rewind_login", Failover);

    /// <summary>
    /// <c>pg_rewind</c> is missing or turned off, or the server has neither data checksums nor <c>wal_log_hints</c>. A
    /// former primary may therefore need <c>haagentctl reinit</c> after a failover.
    /// </summary>
    public static readonly FindingKind RewindUnusable = Add("rewind_unusable", Failover, Setup);

    /// <summary>The lookup of a host name fails or is slow. The agent keeps using the last known addresses.</summary>
    public static readonly FindingKind DnsLookup = Add("dns_lookup", Failover);

    // ## Poolers, HAProxy and the floating IP address
    // The fault of one pooler or proxy is only a warning while another works, unless clients use the faulty one.

    /// <summary>A pooler or one of its databases is paused, suspended or disabled outside a handover.</summary>
    public static readonly FindingKind PoolerPaused = Add("pooler_paused", Writes, Indirect);

    /// <summary>
    /// A <see href="docs/clients/pgbouncer.md">PgBouncer</see> refuses the connection, or does not respond within 2 s,
    /// for example because it is suspended.
    /// </summary>
    public static readonly FindingKind PoolerDown = Add("pooler_down", Writes, Indirect);

    /// <summary>
    /// The agent cannot pause PgBouncer or point it to a new leader, because it has no admin login or cannot use
    /// <c>databases_file</c>.
    /// </summary>
    public static readonly FindingKind PoolerUnmanaged = Add("pooler_unmanaged", Failover);

    /// <summary>
    /// No database of a pooler points to the leader, or one that <c>haagent.pgbouncer.databases</c> names does not.
    /// </summary>
    public static readonly FindingKind PoolerNotFollowing = Add("pooler_not_following", Writes, Indirect);

    /// <summary>
    /// A pooler has reached <c>max_client_conn</c>, or a client has waited 5 s for a server connection. The suggested
    /// command ends sessions that hold the pool.
    /// </summary>
    public static readonly FindingKind PoolerFull = Add("pooler_full", Writes, Indirect);

    /// <summary>
    /// Clients wait in a pool that cannot reach PostgreSQL or log in to it. Only PgBouncer's log has the reason.
    /// </summary>
    public static readonly FindingKind PoolerNoServer = Add("pooler_no_server", Writes, Indirect);

    /// <summary>
    /// A setting of PgBouncer disturbs a change of the leader. <c>server_login_retry</c> above 2 s or a
    /// <c>min_pool_size</c> can reject clients afterward, and session pooling can abort a switchover.
    /// </summary>
    public static readonly FindingKind PoolerSetting = Add("pooler_setting", Failover, Setup);

    /// <summary>
    /// A socket in <c>haagent.haproxy.sockets</c> does not respond within 2 s, or is not an admin socket.
    /// </summary>
    public static readonly FindingKind HaProxyUnreachable = Add("haproxy_unreachable", Writes);

    /// <summary>The leader's server is down, draining or in maintenance in a backend for writes.</summary>
    public static readonly FindingKind HaProxyNoPrimary = Add("haproxy_no_primary", Writes, Indirect);

    /// <summary>A server other than the leader's is up in a backend for writes.</summary>
    public static readonly FindingKind HaProxyWrongServer = Add("haproxy_wrong_server", Writes);

    /// <summary>A TCP frontend, or a server of a configured backend, has reached its <c>maxconn</c>.</summary>
    public static readonly FindingKind HaProxyFull = Add("haproxy_full", Writes, Indirect);

    /// <summary>
    /// A configured backend does not exist, or has no checked server for this member, so
    /// <see href="docs/clients/haproxy.md#the-push">the push</see> has no effect.
    /// </summary>
    public static readonly FindingKind HaProxyPushIneffective = Add("haproxy_push_ineffective", Failover, Setup);

    /// <summary>
    /// The member cannot hold the floating IP address, or another host answers for it. See the
    /// <see href="docs/clients/floating-ip.md#monitor-the-address">causes</see>.
    /// </summary>
    public static readonly FindingKind FloatingIpMissing = Add("floating_ip_missing", Writes);

    /// <summary>
    /// Neither PostgreSQL nor a local pooler responds at the floating IP address, or a replica would not listen on it
    /// after a promotion.
    /// </summary>
    public static readonly FindingKind FloatingIpNotListening = Add("floating_ip_not_listening", Writes);

    /// <summary>The floating IP address is in no subnet of its interface.</summary>
    public static readonly FindingKind FloatingIpSubnet = Add("floating_ip_subnet", Writes, Setup);

    // ## Hosts and security

    /// <summary>A file system that PostgreSQL uses is mounted read-only, usually after an I/O error.</summary>
    public static readonly FindingKind DiskReadOnly = Add("disk_read_only", Writes);

    /// <summary>
    /// The data directory was exchanged or covered by a mount while the server ran. The server may overwrite the other
    /// data's <c>pg_control</c>, after which that data is not started. <c>RequiresMountsFor=</c> in the agent's unit
    /// prevents a late mount.
    /// </summary>
    public static readonly FindingKind DataDirectoryReplaced = Add("data_directory_replaced", Failover, Risk);

    /// <summary>
    /// A file system that PostgreSQL uses has less than 10% and less than 100 GB free, or less than 5% of its inodes.
    /// Never delete files in <c>pg_wal</c>.
    /// </summary>
    public static readonly FindingKind DiskSpace = Add("disk_space", Writes, Risk);

    /// <summary>
    /// The member keeps <see href="docs/maintain/operations.md#reinitialize-a-replica">the data from before a
    /// rebuild</see>, because no replacement has streamed yet.
    /// </summary>
    public static readonly FindingKind OldDataKept = Add("old_data_kept", Failover, Setup);

    /// <summary>Less than 48 MB or 10 inodes are free, so PostgreSQL has failed or is about to fail.</summary>
    public static readonly FindingKind DiskFull = Add("disk_full", Writes, Risk);

    /// <summary>
    /// A certificate of the REST API, <c>ctl</c>, the DCS, PostgreSQL, a database user or a pooler has expired. The
    /// certificate in use counts, even if its file has been renewed.
    /// </summary>
    public static readonly FindingKind CertificateExpired = Add("certificate_expired", Failover, Risk);

    /// <summary>
    /// A certificate that the cluster uses expires within 21 days. In a CA file, only the certificate that expires last
    /// counts.
    /// </summary>
    public static readonly FindingKind CertificateExpiring = Add("certificate_expiring", Security);

    /// <summary>A certificate file is unusable, or the agent or PostgreSQL still uses an earlier certificate.</summary>
    public static readonly FindingKind CertificateNotLoaded = Add("certificate_not_loaded", Security);

    /// <summary>
    /// The member's <c>pre_promote</c> script is missing or not executable, so its promotion would fail. The check does
    /// not run the script.
    /// </summary>
    public static readonly FindingKind PrePromoteUnusable = Add("pre_promote_unusable", Failover);

    /// <summary>
    /// <c>haagent.guard</c> is off and no watchdog replaces it, so the primary of a killed or frozen agent stays
    /// writable. Or a configured watchdog device is unusable.
    /// </summary>
    public static readonly FindingKind FencingOff = Add("fencing_off", Failover, Setup);

    /// <summary>
    /// The file of the <see href="docs/diagnose/events.md">event journal</see> cannot be read or written, or was
    /// corrupt.
    /// </summary>
    public static readonly FindingKind EventJournal = Add("event_journal", Failover);

    /// <summary>
    /// The REST API is <see href="docs/configure/security.md#rest-access-control">unprotected</see>, and listens on an
    /// address other than loopback.
    /// </summary>
    public static readonly FindingKind ApiOpen = Add("api_open", Security, Setup);

    /// <summary>A password is <c>change-me</c> or a variant from earlier examples. A new cluster refuses it.</summary>
    public static readonly FindingKind ExamplePassword = Add("example_password", Security, Setup);

    /// <summary>
    /// <c>pg_hba.conf</c> or PgBouncer admits other hosts without authentication. This is no audit of the rules: behind
    /// a proxy, for example, PostgreSQL sees only the proxy's address, so a rule that trusts the local host may admit
    /// every client.
    /// </summary>
    public static readonly FindingKind TrustAuthentication = Add("trust_authentication", Security, Setup);

    /// <summary>
    /// The REST API, the connection to the DCS or PostgreSQL uses no TLS, so passwords, queries or WAL cross the
    /// network unencrypted.
    /// </summary>
    public static readonly FindingKind TlsOff = Add("tls_off", Security, Setup);

    // ## Differences between members

    /// <summary>
    /// The members differ in the minor version of PostgreSQL, in a parameter, or in a <c>pg_hba.conf</c> that the agent
    /// does not manage. Only <c>doctor</c> compares parameters and rules.
    /// </summary>
    public static readonly FindingKind MemberDrift = Add("member_drift", Failover);

    /// <summary>
    /// A member's clock differs from the median clock by more than 1 s. Only <c>doctor</c> checks this.
    /// </summary>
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

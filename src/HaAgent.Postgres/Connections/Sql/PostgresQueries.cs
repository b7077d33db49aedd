using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>
/// The SQL statements that the agent sends, valid for PostgreSQL 13 to 19. All run with the
/// <see cref="SessionSettings"/>, which include <c>search_path = pg_catalog</c>.
/// </summary>
internal static class PostgresQueries
{
    /// <summary>Returns the start time of the postmaster in seconds since the epoch.</summary>
    public const string PostmasterStartEpoch =
        "SELECT pg_catalog.date_part('epoch', pg_catalog.pg_postmaster_start_time())::pg_catalog.int8";

    /// <summary>The application names of the agent's sessions, as a list of literals.</summary>
    public const string OwnApplicationNames =
        $"'{PostgresConnections.ApplicationName}', '{PostgresConnections.ProbeApplicationName}', "
        + $"'{PostgresConnections.RoutineApplicationName}'";

    /// <summary>Whether the session, its role or its database overrides the row <c>s</c> of pg_settings.</summary>
    private const string IsOverridden =
        "s.source IN ('global', 'database', 'user', 'database user', 'client', 'session')";

    /// <summary>The value that the configuration files have for the row <c>s</c> of pg_settings, or null.</summary>
    private const string FileValue = """
        (SELECT f.setting FROM pg_file_settings f
          WHERE lower(f.name) = lower(s.name) AND f.error IS NULL ORDER BY f.seqno DESC LIMIT 1)
        """;

    /// <summary>The server-wide value of the row <c>s</c> of pg_settings.</summary>
    public const string ServerValue =
        $"CASE WHEN {IsOverridden} THEN COALESCE({FileValue}, s.boot_val) ELSE s.setting END";

    /// <summary>
    /// The subscriptions that confirm changes to their publisher without waiting for a standby, which is the default.
    /// </summary>
    public const string FromLocalSubscriptions =
        "FROM pg_subscription WHERE subenabled AND lower(subsynccommit) IN ('local', 'off', 'false', 'no', '0')";

    /// <summary>What a row of pg_db_role_setting applies to, as in <c>ALTER ROLE app IN DATABASE shop</c>.</summary>
    public const string DefaultTarget = """
        COALESCE(NULLIF(concat_ws(' IN ', 'ROLE ' || quote_ident(pg_get_userbyid(NULLIF(setrole, 0))),
            (SELECT 'DATABASE ' || quote_ident(datname) FROM pg_database WHERE oid = setdatabase)), ''), 'ROLE ALL')
        """;

    private const string HasLocalSubscription = $"EXISTS (SELECT {FromLocalSubscriptions})";

    /// <summary>The sessions <c>a</c> for which WAL replay is waiting, the oldest transaction first.</summary>
    /// <remarks>
    /// PostgreSQL identifies them only for a lock. For the other conflicts, these are the sessions that could cause
    /// one. A transaction that has just begun is left out, because it will probably end by itself. See "Handling Query
    /// Conflicts" in the PostgreSQL manual. <c>pg_blocking_pids</c> returns nothing for the startup process.
    /// </remarks>
    public const string FromReplayBlockers = """
        FROM pg_stat_activity startup, pg_stat_activity a
        WHERE startup.backend_type = 'startup' AND a.backend_type = 'client backend' AND a.pid <> pg_backend_pid()
          AND (a.xact_start > now() - interval '0.5 s') IS NOT TRUE
          AND CASE WHEN startup.wait_event_type = 'Lock' THEN a.pid IN (
                       SELECT held.pid FROM pg_locks awaited JOIN pg_locks held USING (locktype, database, relation)
                        WHERE awaited.pid = startup.pid AND NOT awaited.granted AND held.granted)
                   WHEN startup.wait_event = 'RecoveryConflictTablespace' THEN a.xact_start IS NOT NULL
                   WHEN startup.wait_event IN ('RecoveryConflictSnapshot', 'BufferPin', 'BufferCleanup')
                   THEN a.backend_xmin IS NOT NULL END
        ORDER BY a.xact_start
        """;

    /// <summary>Identifies the session <c>a</c>, without any text that its client has chosen.</summary>
    public const string SessionName = "format('process %s (user %s, database %s)', a.pid, a.usename, a.datname)";

    /// <summary>
    /// The query of the session <c>a</c> up to its first string, which may be secret. It also ends before any
    /// character outside ASCII, because it has the encoding of its own database.
    /// </summary>
    public const string QueryStart = "regexp_replace(a.query, '(''|[$][^0-9]|[^[:ascii:]]).*', '...')";

    /// <summary>Describes each query that blocks WAL replay.</summary>
    public const string ReplayBlockers = $"""
        SELECT format('%s, application "%s", %s, transaction age %s: %s', {SessionName}, a.application_name, a.state,
                      date_trunc('second', now() - a.xact_start), {QueryStart})
        {FromReplayBlockers} LIMIT 10
        """;

    /// <summary>Ends the sessions that block WAL replay, and returns their names.</summary>
    /// <remarks>A cancel request ends neither an idle transaction nor one that has a savepoint.</remarks>
    public const string TerminateReplayBlockers =
        $"SELECT {SessionName}, pg_terminate_backend(a.pid) {FromReplayBlockers}";

    public const string TerminateStandbyClients = $"""
        SELECT pg_terminate_backend(pid) FROM pg_stat_activity
        WHERE pg_is_in_recovery() AND backend_type = 'client backend' AND client_addr IS NOT NULL
          AND application_name NOT IN ({OwnApplicationNames})
        """;

    /// <summary>Returns the server's complete status in one row, which <see cref="ProbeRow"/> parses.</summary>
    /// <remarks>
    /// <c>in_recovery</c> is evaluated once, and guards the functions that work only on a primary or only on a standby.
    /// A primary's timeline is taken from the name of its current WAL segment. All columns have built-in types, so
    /// Npgsql need not load types. If a role or a database has its own <c>synchronous_commit</c>, the server's value is
    /// taken from the configuration files. The agent's own replication connections are not reported as WAL senders.
    /// </remarks>
    public const string Probe = $"""
        SELECT r.in_recovery,
               CASE WHEN NOT r.in_recovery THEN substr(pg_walfile_name(pg_current_wal_flush_lsn()), 1, 8) END,
               CASE WHEN r.in_recovery THEN pg_last_wal_receive_lsn() ELSE pg_current_wal_flush_lsn() END::text,
               w.received_tli,
               c.timeline_id,
               m.min_recovery_end_timeline,
               CASE WHEN r.in_recovery THEN GREATEST(pg_last_wal_receive_lsn(), w.written_lsn)::text END,
               CASE WHEN r.in_recovery THEN pg_last_wal_replay_lsn()::text END,
               w.latest_end_lsn::text,
               EXTRACT(EPOCH FROM pg_last_xact_replay_timestamp())::float8,
               CASE WHEN r.in_recovery THEN pg_is_wal_replay_paused() ELSE false END,
               w.status,
               current_setting('restore_command'),
               EXTRACT(EPOCH FROM pg_postmaster_start_time())::float8,
               current_setting('server_version_num')::int4,
               CASE WHEN overrides.has_any
                    THEN (SELECT lower({ServerValue}) FROM pg_settings s WHERE name = 'synchronous_commit')
                    ELSE current_setting('synchronous_commit') END,
               current_setting('synchronous_standby_names'),
               checkpointer.is_idle,
               (SELECT json_agg(json_build_array(pid, usename, application_name, host(client_addr), state,
                       sync_state, sync_priority, flush_lsn::text, write_lsn::text, replay_lsn::text,
                       (SELECT min(slot_name::text) FROM pg_replication_slots WHERE active_pid = w.pid),
                       (SELECT datid IS NULL AND w.state <> 'startup' FROM pg_stat_get_activity(w.pid))))::text
                  FROM pg_stat_replication w
                 WHERE (state = 'startup' AND application_name IN ({OwnApplicationNames})) IS NOT TRUE),
               (SELECT json_agg(json_build_array(slot_name, slot_type, active, restart_lsn::text,
                       confirmed_flush_lsn::text, xmin IS NOT NULL, database, plugin, wal_status, catalog_xmin::text,
                       to_json(s)->'failover',
                       r.in_recovery AND to_json(s)->>'synced' = 'false'
                           AND current_setting('sync_replication_slots', true) = 'on',
                       r.in_recovery AND to_json(s)->>'synced' = 'true',
                       GREATEST(age(xmin), age(catalog_xmin), 0)))::text
                  FROM pg_replication_slots s WHERE NOT temporary),
               CASE WHEN r.in_recovery
                    THEN (SELECT wait_event FROM pg_stat_activity WHERE backend_type = 'startup') END,
               CASE WHEN NOT r.in_recovery THEN checkpointer.pid END,
               (w.status = 'streaming' AND now() - w.last_msg_receipt_time
                   > NULLIF(current_setting('wal_receiver_timeout'), '0')::interval) IS TRUE,
               CASE WHEN r.in_recovery THEN (SELECT {SessionName} {FromReplayBlockers} LIMIT 1) END,
               overrides.local_targets IS NOT NULL OR {HasLocalSubscription},
               current_setting('synchronized_standby_slots', true),
               current_setting('full_page_writes') = 'on'
                   AND (current_setting('wal_log_hints') = 'on' OR current_setting('data_checksums') = 'on'),
               NOT r.in_recovery AND EXISTS (SELECT FROM pg_stat_get_activity(NULL) WHERE wait_event = 'SyncRep'),
               overrides.local_targets
          FROM (SELECT pg_is_in_recovery() AS in_recovery) r
         CROSS JOIN pg_control_checkpoint() c
         CROSS JOIN pg_control_recovery() m
         CROSS JOIN (SELECT count(*) > 0 AS has_any,
                            (json_agg(json_build_array({DefaultTarget})) FILTER (
                                WHERE EXISTS (SELECT FROM unnest(setconfig) item
                                               WHERE item ~* '^synchronous_commit=(local|off|false|no|0)$')
                            ))::text AS local_targets
                       FROM pg_db_role_setting WHERE setconfig::text LIKE '%synchronous_commit=%') overrides
          LEFT JOIN pg_stat_get_wal_receiver() w ON true
          LEFT JOIN (SELECT pid, wait_event IN ('CheckpointerMain', 'CheckpointWriteDelay') AS is_idle
                       FROM pg_stat_activity
                      WHERE backend_type = 'checkpointer' AND current_setting('synchronous_standby_names') <> ''
                      LIMIT 1) checkpointer ON true
        """;

    /// <summary>
    /// Like <see cref="Probe"/>, but assumes an asynchronous subscription instead of reading <c>pg_subscription</c>.
    /// <c>DROP SUBSCRIPTION</c> can lock that shared catalog while it waits for a publisher.
    /// </summary>
    public static readonly string ProbeWithoutSubscriptions = Probe.Replace(
        HasLocalSubscription,
        "true",
        StringComparison.Ordinal
    );

    /// <summary>
    /// The flush LSN of a primary if any process waits for a lock that guards the WAL; otherwise NULL. The second
    /// column is whether a shutdown has begun, which an open session does not notice in smart mode.
    /// </summary>
    public const string WriteObstacles = """
        SELECT CASE WHEN NOT pg_is_in_recovery() AND EXISTS (
                   SELECT FROM pg_stat_get_activity(NULL)
                   WHERE wait_event_type = 'LWLock' AND wait_event IN ('WALWrite', 'WALInsert', 'WALBufMapping'))
               THEN pg_current_wal_flush_lsn()::text END,
               position(E'\nstopping'::bytea IN pg_read_binary_file('postmaster.pid', 0, 8192, true)) > 0
        """;

    public const string IsSuperuser = "SELECT current_setting('is_superuser') = 'on'";

    public const string VersionNumber = "SELECT current_setting('server_version_num')::int4";

    /// <summary>
    /// The names and values, with units, of the parameters that were set explicitly and of those that every agent
    /// configuration contains.
    /// </summary>
    public const string ConfiguredSettings = $"""
        SELECT name::text, CASE WHEN {IsOverridden} THEN {FileValue} ELSE current_setting(name) END
          FROM pg_settings s
         WHERE (context <> 'internal' AND source IN ('configuration file', 'command line', 'environment variable')
                AND category <> 'Write-Ahead Log / Recovery Target' AND setting <> '(disabled)')
           OR ({IsOverridden} AND {FileValue} IS NOT NULL)
           OR name IN ('data_directory', 'config_file', 'hba_file', 'ident_file', 'listen_addresses', 'port',
                       'cluster_name', 'wal_level', 'hot_standby', 'max_connections', 'max_wal_senders',
                       'max_replication_slots', 'max_prepared_transactions', 'max_locks_per_transaction',
                       'max_worker_processes', 'track_commit_timestamp', 'wal_log_hints', 'wal_keep_size')
        """;

    /// <summary>
    /// The usable slots, without those that PostgreSQL synchronizes itself or needs for a subscription's initial copy.
    /// </summary>
    public const string SlotsToKeep = """
        SELECT slot_name::text, database::text, plugin::text FROM pg_replication_slots s
         WHERE NOT temporary AND wal_status IS DISTINCT FROM 'lost' AND slot_name !~ '^pg_([0-9]+_sync_|conflict_)'
           AND to_json(s)->>'failover' IS DISTINCT FROM 'true'
         ORDER BY 1
        """;

    public const string ReplicationUsers = """
        SELECT rolname::text FROM pg_roles WHERE rolreplication AND rolcanlogin AND NOT rolsuper
        """;

    public const string Checkpoint = "CHECKPOINT";

    /// <summary>Also writes the pages of unlogged tables, which otherwise only a shutdown does.</summary>
    public const string CheckpointWithUnlogged = "CHECKPOINT (FLUSH_UNLOGGED)";

    /// <summary>
    /// Writes a commit record and nothing else, but only on a primary that has inserted WAL up to LSN $1 without
    /// flushing it. Otherwise returns no row and writes nothing.
    /// </summary>
    public const string WriteCommitRecordIfUnflushed = """
        SELECT txid_current()
         WHERE CASE WHEN NOT pg_is_in_recovery()
                    THEN pg_current_wal_flush_lsn() < ($1::text)::pg_lsn
                         AND pg_current_wal_insert_lsn() >= ($1::text)::pg_lsn END
        """;

    /// <summary>
    /// Writes and flushes a commit record without changing any data. The restore point is needed because a transaction
    /// that wrote no other WAL commits asynchronously, and is flushed up to <c>wal_writer_delay</c> later.
    /// </summary>
    public const string FlushCommitRecord =
        "SELECT set_config('synchronous_commit', 'local', true), txid_current(), pg_create_restore_point('haagent')::text";

    public const string CurrentSetting = "SELECT current_setting($1::text)";

    public const string ResumeReplay = "SELECT pg_wal_replay_resume()";

    /// <summary>
    /// Creates a physical slot that reserves WAL immediately, so that the WAL is not removed before the member
    /// connects.
    /// </summary>
    public const string CreatePhysicalSlot = "SELECT pg_create_physical_replication_slot(($1::text)::name, true)::text";

    public const string CreateLogicalSlot =
        "SELECT pg_create_logical_replication_slot(($1::text)::name, ($2::text)::name)::text";

    /// <summary>The slots named in the comma-separated list $1. Returns no rows on a standby.</summary>
    public const string LeaderSlotsByName = """
        SELECT slot_name::text, database::text, plugin::text, catalog_xmin::text, restart_lsn::text
          FROM pg_replication_slots WHERE NOT pg_is_in_recovery() AND slot_name = ANY (string_to_array($1, ','))
        """;

    /// <summary>
    /// The logical slots named in the comma-separated list $1, each with the content of its state file.
    /// </summary>
    public const string LeaderSlotFilesByName = """
        SELECT slot_name::text, database::text, plugin::text,
               pg_read_binary_file('pg_replslot/' || slot_name || '/state')
        FROM pg_replication_slots
        WHERE NOT pg_is_in_recovery() AND plugin IS NOT NULL AND slot_name = ANY (string_to_array($1, ','))
        """;

    /// <summary>Whether the slot named $1 exists, how many more slots can be created, and the replay LSN.</summary>
    public const string SlotCapacity = """
        SELECT EXISTS (SELECT 1 FROM pg_replication_slots WHERE slot_name = $1),
               current_setting('max_replication_slots')::int4 - (SELECT count(*) FROM pg_replication_slots)::int4,
               pg_last_wal_replay_lsn()::text,
               current_setting('effective_wal_level', true) -- NULL before PostgreSQL 19
        """;

    /// <summary>The permitted output plugins; NULL if the server is too old to restrict them.</summary>
    public const string OutputPluginLibraries = "SELECT current_setting('output_plugin_libraries', true)";

    /// <summary>The <c>restart_lsn</c> of a slot on a standby, and the replay LSN.</summary>
    public const string SlotRestartAndReplay = """
        SELECT restart_lsn::text, pg_last_wal_replay_lsn()::text FROM pg_replication_slots WHERE slot_name = $1
        """;

    /// <summary>The timeline of a primary (8 hexadecimal digits) and its WAL segment size in bytes.</summary>
    public const string WalLayout = """
        SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8), setting::int8
          FROM pg_settings WHERE name = 'wal_segment_size'
        """;

    /// <summary>The entries of directory $1, which is a path relative to the data directory.</summary>
    public const string ListDirectory = "SELECT pg_ls_dir($1::text, false, false)";

    /// <summary>At most $3 bytes of the file $1, from the offset $2. Fails if the file does not exist.</summary>
    public const string ReadFileChunk =
        "SELECT pg_read_binary_file($1::text, ($2::text)::bigint, ($3::text)::bigint, false)";

    public const string DropSlot = "SELECT pg_drop_replication_slot(($1::text)::name)::text";

    public const string AdvanceSlot = "SELECT pg_replication_slot_advance(($1::text)::name, ($2::text)::pg_lsn)::text";

    /// <summary>
    /// Advances a logical slot, but never moves it backward. PostgreSQL would reject a backward move with the same
    /// error code as for missing WAL.
    /// </summary>
    public const string AdvanceLogicalSlot = """
        SELECT pg_replication_slot_advance(slot_name, GREATEST(($2::text)::pg_lsn, confirmed_flush_lsn))::text
        FROM pg_replication_slots WHERE slot_name = ($1::text)::name
        """;

    /// <summary>The time at which this session's backend last read the configuration files.</summary>
    public const string ConfigurationLoadedAt = "SELECT EXTRACT(EPOCH FROM pg_conf_load_time())::float8";

    public const string ParameterDefinitions =
        "SELECT name, vartype, unit, min_val, max_val, array_to_string(enumvals, chr(10)), context FROM pg_settings";

    /// <summary>The version as <c>postgres --version</c> prints it after the product name.</summary>
    public const string Version = "SELECT current_setting('server_version')";

    /// <summary>The current content of the configuration files. The last entry for a name takes effect.</summary>
    /// <remarks>
    /// This query updates the session's <c>pending_restart</c> flags, so run <see cref="PendingRestart"/> afterwards.
    /// The <c>error</c> column is also set for a valid entry that requires a restart. The last column is true for
    /// entries in the <c>postgresql.conf</c> that the agent generates.
    /// </remarks>
    public const string FileSettings =
        "SELECT lower(name), setting, error, sourcefile, sourceline, sourcefile = current_setting('config_file') FROM pg_file_settings ORDER BY seqno";

    /// <summary>
    /// The parameters that need a restart, with their built-in defaults and whether the current value comes from the
    /// <c>postgresql.conf</c> that the agent generates.
    /// </summary>
    public const string PendingRestart = """
        SELECT name, setting, unit, vartype, boot_val, sourcefile = current_setting('config_file')
          FROM pg_settings WHERE pending_restart ORDER BY name
        """;

    /// <summary>
    /// The current lines of <c>pg_hba.conf</c>, and whether each would make the server reject the file.
    /// </summary>
    /// <remarks>
    /// A rule that can never match, such as <c>hostssl</c> without TLS, has an error but is accepted. Only rejected
    /// rules have a null <c>type</c>, so the query tests that column.
    /// </remarks>
    public const string HbaLines =
        "SELECT line_number, error, type IS NULL FROM pg_hba_file_rules ORDER BY line_number";

    /// <summary>The server-wide settings, without the read-only ones.</summary>
    public const string Settings = $"SELECT name, {ServerValue}, unit FROM pg_settings s WHERE context <> 'internal'";

    /// <summary>
    /// The server's system identifier and recovery state, its timeline (only on a primary), and its LSN.
    /// </summary>
    /// <remarks>
    /// This is plain SQL that the rewind user can run, so no replication connection has to be allowed. The
    /// <c>pg_control_*</c> functions need no special privileges.
    /// </remarks>
    public const string LeaderFacts = """
        SELECT (SELECT system_identifier::text FROM pg_control_system()),
               r.in_recovery,
               CASE WHEN NOT r.in_recovery THEN substr(pg_walfile_name(pg_current_wal_flush_lsn()), 1, 8) END,
               CASE WHEN r.in_recovery THEN GREATEST(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
                    ELSE pg_current_wal_flush_lsn() END::text
          FROM (SELECT pg_is_in_recovery() AS in_recovery) r
        """;

    /// <summary>The name of the WAL segment with the lowest LSN, and the segment size.</summary>
    public const string OldestWalSegment = """
        SELECT name, (SELECT bytes_per_wal_segment FROM pg_control_init())
          FROM pg_ls_dir('pg_wal', true, false) AS name
         WHERE name ~ '^[0-9A-F]{24}$' ORDER BY substr(name, 9) COLLATE "C" LIMIT 1
        """;

    /// <summary>Whether the server is a primary whose last checkpoint predates its promotion.</summary>
    public const string LacksCheckpointSincePromotion = """
        SELECT CASE WHEN pg_is_in_recovery() THEN false
                    ELSE substr(pg_walfile_name(pg_current_wal_flush_lsn()), 1, 8)
                        <> upper(lpad(to_hex(timeline_id), 8, '0')) END
          FROM pg_control_checkpoint()
        """;

    public const string ReadHistoryFile = "SELECT pg_read_binary_file($1::text)";

    /// <summary>Reads the dynamic configuration that HaAgent or Patroni has saved; null if there is none.</summary>
    public const string ReadDynamicConfiguration =
        "SELECT pg_read_binary_file('patroni.dynamic.json', 0, 2000000, true)";

    /// <summary>
    /// Reads $2 bytes of a primary's WAL on timeline $4 (eight hexadecimal digits). The range starts one byte before
    /// LSN $1 and ends at LSN $3. Returns the segment name, the offset, the bytes, and whether the primary has flushed
    /// up to $3. The bytes are null if the range is not flushed yet or the segment was removed.
    /// </summary>
    /// <remarks>
    /// $1 is one byte past the start because <c>pg_walfile_name_offset</c> may return the previous segment for an LSN
    /// at a segment boundary.
    /// </remarks>
    public const string ReadWal = """
        SELECT w.name, w.place,
               CASE WHEN pg_current_wal_flush_lsn() >= ($3::text)::pg_lsn
                    THEN pg_read_binary_file('pg_wal/' || w.name, w.place, ($2::text)::bigint, true) END,
               pg_current_wal_flush_lsn() >= ($3::text)::pg_lsn
          FROM (SELECT $4::text || substr(file_name, 9) AS name, file_offset - 1 AS place
                  FROM pg_walfile_name_offset(($1::text)::pg_lsn)) w
        """;

    /// <summary>The local server's replay LSN, or its flush LSN if it is a primary.</summary>
    public const string LocalPosition = """
        SELECT r.in_recovery,
               CASE WHEN r.in_recovery THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END::text
          FROM (SELECT pg_is_in_recovery() AS in_recovery) r
        """;

    public const string IsInRecovery = "SELECT pg_is_in_recovery()";

    /// <summary>The names in the configuration files that PostgreSQL does not know.</summary>
    public const string UnknownFileSettings =
        "SELECT lower(name) FROM pg_file_settings WHERE error = 'unrecognized configuration parameter'";

    public const string HasDataChecksums = "SELECT current_setting('data_checksums') <> 'off'";

    public const string Tablespaces =
        "SELECT oid::text, pg_tablespace_location(oid) FROM pg_tablespace WHERE spcname NOT IN ('pg_default', 'pg_global') ORDER BY oid";

    public const string ControlSystemIdentifier = "SELECT system_identifier::text FROM pg_control_system()";

    /// <summary>Whether the path <c>$1</c> exists in the data directory.</summary>
    public const string PathExists = "SELECT size IS NOT NULL FROM pg_stat_file($1::text, true)";

    /// <summary>
    /// Like <see cref="Tablespaces"/>, plus the entries of each tablespace directory, separated by slashes.
    /// </summary>
    public const string TablespacesToRewind = """
        SELECT oid::text, pg_tablespace_location(oid),
               (SELECT string_agg(name, '/') FROM pg_ls_dir('pg_tblspc/' || oid, true, false) AS name)
          FROM pg_tablespace WHERE spcname NOT IN ('pg_default', 'pg_global') ORDER BY oid
        """;

    /// <summary>
    /// The files that <c>pg_rewind</c> copies in full, excluding those in PostgreSQL's own subdirectories, and the
    /// server's sockets. The query reads one byte of each file other than a socket, so it fails if one is unreadable.
    /// </summary>
    public const string FilesToRewind = """
        WITH RECURSIVE files (path, isdir) AS (
          SELECT name, (pg_stat_file(name, true)).isdir FROM pg_ls_dir('.', true, false) AS name
          UNION ALL
          SELECT path || '/' || name, (pg_stat_file(path || '/' || name, true)).isdir
          FROM files, pg_ls_dir(path, true, false) AS name
          WHERE isdir AND path !~ '^(base|global)$|/pgsql_tmp' AND (path !~ '^pg_[^/]*$' OR name LIKE '.s.PGSQL.%'))
        SELECT path FROM files
        WHERE NOT isdir AND path NOT IN ('postmaster.pid', 'postmaster.opts')
            AND CASE WHEN path ~ '(^|/)[.]s[.]PGSQL[.]' THEN true
                     ELSE pg_read_binary_file(path, 0, 1, true) IS NOT NULL END
        """;

    /// <summary>Makes the server send text without conversion.</summary>
    public const string DisableEncodingConversion = "SET client_encoding = 'SQL_ASCII'";

    /// <summary>A replication command. Its second column is the timeline that the server writes or replays.</summary>
    public const string IdentifySystem = "IDENTIFY_SYSTEM";

    public const string RolePassword = "SELECT rolpassword FROM pg_authid WHERE rolname = ($1::text)::name";

    /// <summary>Settings for sessions whose statements contain passwords. No statement is logged.</summary>
    public static readonly string[] PasswordSessionSettings =
    [
        "SET log_statement = none",
        "SET log_min_duration_statement = -1",
        "SET log_min_error_statement = panic",
        "SET log_min_duration_sample = -1",
        "SET log_duration = off",
        "SET pg_stat_statements.track_utility = off",
        "SET pgaudit.log = none",
    ];

    public static readonly string[] FunctionsUsedByRewind =
    [
        "pg_catalog.pg_ls_dir(text, boolean, boolean)",
        "pg_catalog.pg_stat_file(text, boolean)",
        "pg_catalog.pg_read_binary_file(text)",
        "pg_catalog.pg_read_binary_file(text, bigint, bigint, boolean)",
    ];

    /// <summary>
    /// Creates or alters a role. Utility statements take no parameters, so names and passwords are quoted here.
    /// </summary>
    public static string CreateOrAlterRole(bool exists, UserCredentials user, string attributes)
    {
        var password = user.Password is { } secret ? $" PASSWORD {QuoteLiteral(secret)}" : "";
        return $"{(exists ? "ALTER" : "CREATE")} ROLE {QuoteIdentifier(user.Username!)} WITH {attributes}{password}";
    }

    /// <summary>
    /// Creates or alters a role in one statement, for a single-user backend whose results the agent cannot read.
    /// </summary>
    public static string EnsureRole(UserCredentials user, string attributes) =>
        $"DO $haagent$BEGIN IF EXISTS (SELECT FROM pg_catalog.pg_roles WHERE rolname = {QuoteLiteral(user.Username!)}) "
        + $"THEN {CreateOrAlterRole(exists: true, user, attributes)}; ELSE {CreateOrAlterRole(exists: false, user, attributes)}; END IF; END$haagent$";

    public static string GrantExecute(string function, string role) =>
        $"GRANT EXECUTE ON FUNCTION {function} TO {QuoteIdentifier(role)}";

    public static string QuoteIdentifier(string name) =>
        "\"" + name.Replace("\"", "\"\"", StringComparison.Ordinal) + "\"";

    /// <summary>
    /// Returns a statement that loads a library, and so fails if the library is not installed on the server.
    /// </summary>
    public static string LoadLibrary(string library) => "LOAD " + QuoteLiteral(library);

    /// <summary>
    /// Quotes a string literal. With <c>standard_conforming_strings</c> on, only single quotes need escaping.
    /// </summary>
    public static string QuoteLiteral(string text) => "'" + text.Replace("'", "''", StringComparison.Ordinal) + "'";
}

using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Health.Server;

/// <summary>Finds the limits and the sessions that keep applications, WAL replay or vacuum from working.</summary>
internal static class SessionChecks
{
    private const string RollbackAdvice =
        "Ask the transaction manager for the outcome, and use COMMIT PREPARED if it has committed. Otherwise roll the transaction back, which discards its changes.";

    /// <summary>The evidence, the cure and the detail for the session <c>a</c>.</summary>
    private const string SessionColumns = $"""
        format('%s, transaction age %s', a.state, COALESCE(date_trunc('second', now() - a.xact_start), '0')),
        format('SELECT pg_terminate_backend(%s)', a.pid),
        format('application "%s": %s', a.application_name, left({PostgresQueries.QueryStart}, 200))
        """;

    /// <summary>The sessions of applications. Ending one that waits for a standby would expose its commit.</summary>
    public const string ClientSessions =
        $"pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() AND wait_event IS DISTINCT FROM 'SyncRep' AND application_name NOT IN ({PostgresQueries.OwnApplicationNames})";

    /// <summary>The locks for which data changes wait, as opposed to queries and schema changes.</summary>
    private const string AwaitedByWrites = """
        pg_locks WHERE NOT granted AND (locktype IN ('transactionid', 'tuple')
                                        OR mode IN ('RowShareLock', 'RowExclusiveLock'))
        """;

    /// <summary>
    /// Returns the newest of the last 100 transaction IDs that has committed, or null; and whether
    /// <see cref="Connections"/>, <see cref="LockQueue"/> or <see cref="WaitingCommits"/> could find anything.
    /// </summary>
    public const string Summary = """
        SELECT (SELECT next_id - n FROM txid_snapshot_xmax(txid_current_snapshot()) next_id, generate_series(1, 100) n
                 WHERE txid_status(next_id - n) = 'committed' ORDER BY n LIMIT 1),
               bool_or((wait_event_type = 'Lock' OR wait_event = 'SyncRep') AND query_start < now() - interval '2 s')
               OR count(*) >= 0.9 * (current_setting('max_connections')::int
                                     - current_setting('superuser_reserved_connections')::int
                                     - COALESCE(current_setting('reserved_connections', true)::int, 0))
          FROM pg_stat_get_activity(NULL)
        """;

    public const string AreWritesBlocked = $"SELECT EXISTS (SELECT FROM {AwaitedByWrites})";

    public static readonly SqlCheck Connections = SqlCheck.FromRows(
        FindingCatalog.ConnectionsExhausted,
        "The command ends the sessions of that user in that state, and rolls back their transactions. Then reduce the applications' pools, or raise max_connections.",
        $"""
        SELECT used >= usable,
               format('%s connections that max_connections allows are in use',
                      CASE WHEN used >= usable THEN 'all' ELSE 'almost all' END),
               format('%s of %s; user %s has %s that are %s', used, usable, usename, sessions, state),
               format($${AdviceCommands.SafeSearchPath} $$
                   || $$SELECT count(pg_terminate_backend(pid)) FROM {ClientSessions} $$
                      || $$AND usename = %L AND state = %L AND state_change < now() - interval '1 s'$$, usename, state),
               client,
               (SELECT string_agg(pid::text, ' ') FROM {ClientSessions}
                   AND used >= current_setting('max_connections')::int
                   AND (usename, state) = (largest.usename, largest.state))
          FROM (SELECT usename, state, count(*) AS sessions, sum(count(*)) OVER () AS used,
                       mode() WITHIN GROUP (ORDER BY format('application "%s" on %s', application_name,
                                                            COALESCE(host(client_addr), 'this host'))) AS client
                  FROM pg_stat_activity WHERE backend_type = 'client backend'
                 GROUP BY 1, 2 ORDER BY 3 DESC LIMIT 1) largest,
               (SELECT current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
                       - COALESCE(current_setting('reserved_connections', true)::int, 0) AS usable) limits
         WHERE used >= usable * 0.95
        """,
        (finding, row, member) =>
            // If the reserved connections are in use too, no statement can be run.
            row[5] is string pids
                ? (finding with { Command = AdviceCommands.Signal("TERM", pids) }).HideCommand(member.Commands)
                : finding
    );

    public static readonly SqlCheck ConnectionLimits = SqlCheck.FromRows(
        FindingCatalog.ConnectionLimit,
        "Lift the limit unless it is intended, or end the sessions that are not needed.",
        """
        SELECT false, format('the %s %s has reached its CONNECTION LIMIT', lower(kind), name),
               format('%s of %s, of which %s are idle', count(pid), allowed, count(*) FILTER (WHERE state ~ '^idle')),
               format('ALTER %s %I CONNECTION LIMIT -1', kind, name)
          FROM (SELECT 'ROLE', oid, rolname, rolconnlimit FROM pg_authid WHERE rolcanlogin AND NOT rolsuper
                UNION ALL SELECT 'DATABASE', oid, datname, datconnlimit FROM pg_database WHERE NOT datistemplate
               ) limits (kind, id, name, allowed)
          LEFT JOIN pg_stat_get_activity(NULL)
                 ON backend_type = 'client backend' AND id = CASE kind WHEN 'ROLE' THEN usesysid ELSE datid END
         WHERE allowed >= 0 GROUP BY kind, name, allowed HAVING count(pid) >= allowed
        UNION ALL
        SELECT false, format('the database %s accepts no connections', datname), 'ALLOW_CONNECTIONS is false',
               format('ALTER DATABASE %I ALLOW_CONNECTIONS true', datname)
          FROM pg_database WHERE NOT datallowconn AND NOT datistemplate
         ORDER BY 2
        """
    );

    /// <remarks>
    /// Only one queue is followed to its head, because <c>pg_blocking_pids</c> locks the whole lock table. A head that
    /// has just run a statement may only have waited its turn for a hot row. PID 0 is a prepared transaction.
    /// Outside a transaction, a session can only hold an advisory lock, for which a few clients may wait by design.
    /// </remarks>
    public static readonly SqlCheck LockQueue = SqlCheck.FromRows(
        FindingCatalog.LockQueue,
        "Let the blocking sessions finish, or end them, which rolls back their transactions.",
        $"""
        WITH RECURSIVE waiting AS (
                 SELECT pid, wait_event, query_start FROM pg_stat_get_activity(NULL)
                  WHERE wait_event_type = 'Lock' AND wait_event NOT IN ('extend', 'virtualxid')
                    AND query_start < now() - interval '2 s'),
             queue (pid) AS (
                 (SELECT pid FROM waiting ORDER BY wait_event = 'advisory', query_start LIMIT 1)
                 UNION SELECT unnest(pg_blocking_pids(pid)) FROM queue),
             head (since, name, evidence, cure, detail, database) AS (
                 SELECT COALESCE(xact_start, state_change), {PostgresQueries.SessionName}, {SessionColumns}, NULL
                   FROM queue JOIN pg_stat_activity a USING (pid)
                  WHERE wait_event_type IS DISTINCT FROM 'Lock'
                    AND (state_change < now() - interval '5 s' OR xact_start < now() - interval '1 min')
                    AND (xact_start IS NOT NULL OR (SELECT count(*) >= 5 FROM waiting))
                 UNION ALL
                 SELECT '-infinity', 'a prepared transaction', 'only COMMIT PREPARED or ROLLBACK PREPARED ends it',
                        NULL, quote_literal(gid), x.database::text
                   FROM pg_prepared_xacts x JOIN pg_locks own ON own.transactionid = x.transaction AND own.granted
                   JOIN pg_locks held ON held.virtualtransaction = own.virtualtransaction AND held.pid IS NULL
                   JOIN pg_locks wanted ON NOT wanted.granted AND wanted.pid IN (TABLE queue)
                    AND (wanted.database, wanted.relation, wanted.transactionid, wanted.objid)
                        IS NOT DISTINCT FROM (held.database, held.relation, held.transactionid, held.objid)
                  WHERE 0 IN (TABLE queue))
        SELECT (SELECT count(*) >= 5 FROM waiting WHERE wait_event <> 'advisory')
               OR EXISTS (SELECT FROM waiting WHERE wait_event = 'relation' AND query_start < now() - interval '30 s'
                                                AND pid IN (SELECT pid FROM {AwaitedByWrites})),
               format('%s holds a lock that blocks other sessions', name),
               (SELECT format('%s; %s waiting, lock type %s', evidence, count(*), string_agg(DISTINCT wait_event, ', '))
                  FROM waiting),
               string_agg(cure, '; ') OVER (), detail, database, min(detail) OVER same = max(detail) OVER same
          FROM head WHERE since < now() - interval '10 s' WINDOW same AS (PARTITION BY name) ORDER BY since LIMIT 1
        """,
        AdviseRollback
    );

    /// <remarks>The start of the wait is unknown, and a single long statement may just have begun to commit.</remarks>
    public static readonly SqlCheck WaitingCommits = SqlCheck.FromRows(
        FindingCatalog.CommitsWaiting,
        "Check that the standbys in synchronous_standby_names exist, are connected, and keep up.",
        """
        SELECT true, 'commits wait for a synchronous standby',
               format('%s waiting for up to %s; synchronous_standby_names is %L', count(*),
                      date_trunc('second', now() - min(query_start)), current_setting('synchronous_standby_names')),
               NULL, (SELECT string_agg(format('%s is %s and %s', application_name, state, sync_state), ', ')
                        FROM pg_stat_replication),
               current_setting('synchronous_standby_names'),
               (SELECT sourcefile FROM pg_settings WHERE name = 'synchronous_standby_names'
                   AND NOT EXISTS (SELECT FROM pg_stat_replication WHERE sync_priority > 0))
          FROM pg_stat_get_activity(NULL) WHERE wait_event = 'SyncRep' AND query_start < now() - interval '5 s'
        HAVING count(*) > 1 OR (count(*) = 1 AND NOT EXISTS (
                   SELECT FROM pg_stat_get_wal_senders()
                    WHERE sync_state IN ('sync', 'quorum') AND reply_time > now() - interval '2 s'))
        """,
        AdviseOnStandbyNames
    );

    public static readonly SqlCheck BlockedReplay = SqlCheck.FromRows(
        FindingCatalog.ReplayBlocked,
        "End the session, whose query then fails. To limit such delays, lower max_standby_streaming_delay.",
        $"""
        SELECT false, format('a query of %s blocks WAL replay', {PostgresQueries.SessionName}), {SessionColumns}
          FROM (SELECT a.* {PostgresQueries.FromReplayBlockers} LIMIT 1) a
         WHERE (a.xact_start > now() - interval '5 s') IS NOT TRUE
        """
    );

    public static readonly SqlCheck DelayedReplay = SqlCheck.FromRows(
        FindingCatalog.ReplayDelayed,
        "Wait. This is normal after a restart of a delayed replica.",
        """
        SELECT false, 'the delayed replica streams again only when it has replayed its local WAL',
               'recovery_min_apply_delay is ' || current_setting('recovery_min_apply_delay'), NULL
          FROM pg_stat_get_activity(NULL)
        HAVING bool_or(wait_event = 'RecoveryApplyDelay') AND NOT bool_or(backend_type = 'walreceiver')
           AND current_setting('primary_conninfo') <> ''
        """
    );

    /// <remarks>The first connection of a parallel pg_dump is idle for as long as the dump takes.</remarks>
    public static readonly SqlCheck IdleTransaction = SqlCheck.FromRows(
        FindingCatalog.IdleTransaction,
        "End the session, which rolls back its transaction. Then set idle_in_transaction_session_timeout.",
        $"""
        SELECT false, format('%s has left a transaction open, which holds back vacuum', {PostgresQueries.SessionName}),
               {SessionColumns}
          FROM pg_stat_activity a, GREATEST(age(backend_xid), age(backend_xmin)) AS xids
         WHERE state = 'idle in transaction' AND backend_type = 'client backend' AND application_name <> 'pg_dump'
           AND now() - state_change > CASE WHEN xids > 1000 THEN interval '1 min' WHEN xids >= 0 THEN '5 min' END
         ORDER BY xact_start LIMIT 1
        """
    );

    public static readonly SqlCheck PreparedTransactions = SqlCheck.FromRows(
        FindingCatalog.PreparedTransaction,
        RollbackAdvice,
        """
        SELECT false, format('a prepared transaction in the database %s keeps its locks and delays vacuum', database),
               format('user %s, age %s', owner, date_trunc('second', now() - prepared)),
               NULL, quote_literal(gid), database::text, true
          FROM pg_prepared_xacts WHERE prepared < now() - interval '1 min' ORDER BY prepared LIMIT 1
        """,
        AdviseRollback
    );

    public static readonly SqlCheck XminHorizon = SqlCheck.FromRows(
        FindingCatalog.XminHorizon,
        "End the session, which rolls back its transaction. With hot_standby_feedback, it may run on a standby.",
        $"""
        SELECT false, format('%s keeps vacuum from removing dead rows', holder),
               format('its xmin is %s transactions old', xids), cure, NULL, slot, active
          FROM (SELECT {PostgresQueries.SessionName}, GREATEST(age(backend_xid), age(backend_xmin)),
                       CASE backend_type WHEN 'client backend' THEN format('SELECT pg_terminate_backend(%s)', pid) END,
                       xact_start, NULL, NULL
                  FROM pg_stat_activity a WHERE pid <> pg_backend_pid() AND query !~* '^(auto)?vacuum'
                UNION ALL
                SELECT 'the slot ' || slot_name, GREATEST(age(xmin), age(catalog_xmin)),
                       NULL, NULL, slot_name::text, active
                  FROM pg_replication_slots) holders (holder, xids, cure, since, slot, active)
         WHERE xids > current_setting('autovacuum_freeze_max_age')::int / 4 ORDER BY xids DESC, since LIMIT 1
        """,
        AdviseOnSlot
    );

    private static Finding AdviseOnSlot(Finding finding, object?[] row, CheckedMember member)
    {
        if (row[5] is not string slot)
        {
            return finding;
        }

        var (advice, command) = StorageChecks.AdviseOnSlot(slot, isActive: row[6] is true, member);
        return finding.WithRemedy(advice, command);
    }

    /// <remarks>The detail is the quoted identifier of the prepared transaction, which a client has chosen.</remarks>
    private static Finding AdviseRollback(Finding finding, object?[] row, CheckedMember member)
    {
        if (row[5] is not string database)
        {
            return finding;
        }

        var isOnlySuspect = row[6] is true;
        var command = member.Commands.QueryIn(database, $"ROLLBACK PREPARED {finding.Detail}");
        return isOnlySuspect
            ? finding.WithRemedy(RollbackAdvice, command).HideCommand(member.Commands)
            : finding.WithRemedy(RollbackAdvice, command: null);
    }

    /// <summary>Advises giving up synchronous commits only if no member could confirm them.</summary>
    private static Finding AdviseOnStandbyNames(Finding finding, object?[] row, CheckedMember member)
    {
        const string Parameter = "synchronous_standby_names";
        var names = $"{row[5]}".Split([' ', ',', '(', ')', '"'], StringSplitOptions.RemoveEmptyEntries);
        var mayNameMember = names.Any(name =>
            name == "*" || member.MemberSlots.Contains(new NodeName(name).ToSlotName())
        );
        if (mayNameMember || member.IsSyncModeOn || row[6] is not string file)
        {
            return finding;
        }

        return finding.WithRemedy(
            "The setting names no member. Start that standby if it exists. Otherwise remove the setting, after which a failover can lose the latest commits.",
            SettingChecks.Undo(member, Parameter, file).Command
        );
    }
}

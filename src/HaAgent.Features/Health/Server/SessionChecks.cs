using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Health.Server;

/// <summary>Finds the limits and the sessions that keep applications or WAL replay from working.</summary>
internal static class SessionChecks
{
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

    /// <remarks>If the reserved connections are in use too, no statement can be run, so none is advised.</remarks>
    public static readonly SqlCheck Connections = SqlCheck.FromRows(
        FindingCatalog.ConnectionsExhausted,
        "End the sessions of that user in that state, which rolls back their transactions. Then reduce the applications' pools, or raise max_connections.",
        $"""
        SELECT used >= usable,
               format('%s connections that max_connections allows are in use',
                      CASE WHEN used >= usable THEN 'all' ELSE 'almost all' END),
               format('%s of %s; user %s has %s that are %s', used, usable, usename, sessions, state),
               CASE WHEN used < current_setting('max_connections')::int THEN
                   format($${AdviceCommands.SafeSearchPath} $$
                       || $$SELECT count(pg_terminate_backend(pid)) FROM {ClientSessions} $$
                       || $$AND usename = %L AND state = %L AND state_change < now() - interval '1 s'$$, usename, state)
               END,
               client
          FROM (SELECT usename, state, count(*) AS sessions, sum(count(*)) OVER () AS used,
                       mode() WITHIN GROUP (ORDER BY format('application "%s" on %s', application_name,
                                                            COALESCE(host(client_addr), 'this host'))) AS client
                  FROM pg_stat_activity WHERE backend_type = 'client backend'
                 GROUP BY 1, 2 ORDER BY 3 DESC LIMIT 1) largest,
               (SELECT current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
                       - COALESCE(current_setting('reserved_connections', true)::int, 0) AS usable) limits
         WHERE used >= usable * 0.95
        """
    );

    public static readonly SqlCheck ConnectionLimits = SqlCheck.FromRows(
        FindingCatalog.ConnectionsExhausted,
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
        "Let the blocking sessions finish, or end them, which rolls back their transactions. For a prepared transaction, ask the transaction manager for the outcome.",
        $"""
        WITH RECURSIVE waiting AS (
                 SELECT pid, wait_event, query_start FROM pg_stat_get_activity(NULL)
                  WHERE wait_event_type = 'Lock' AND wait_event NOT IN ('extend', 'virtualxid')
                    AND query_start < now() - interval '2 s'),
             queue (pid) AS (
                 (SELECT pid FROM waiting ORDER BY wait_event = 'advisory', query_start LIMIT 1)
                 UNION SELECT unnest(pg_blocking_pids(pid)) FROM queue),
             head (since, name, evidence, cure, detail) AS (
                 SELECT COALESCE(xact_start, state_change), {PostgresQueries.SessionName}, {SessionColumns}
                   FROM queue JOIN pg_stat_activity a USING (pid)
                  WHERE wait_event_type IS DISTINCT FROM 'Lock'
                    AND (state_change < now() - interval '5 s' OR xact_start < now() - interval '1 min')
                    AND (xact_start IS NOT NULL OR (SELECT count(*) >= 5 FROM waiting))
                 UNION ALL
                 SELECT '-infinity', 'a prepared transaction',
                        format('only COMMIT PREPARED or ROLLBACK PREPARED in the database %s ends it', x.database),
                        NULL, quote_literal(gid)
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
               string_agg(cure, '; ') OVER (), detail
          FROM head WHERE since < now() - interval '10 s' ORDER BY since LIMIT 1
        """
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

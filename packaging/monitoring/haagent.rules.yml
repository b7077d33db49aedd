# Prometheus alert rules for HaAgent. They apply to any number of clusters, which the label "scope" distinguishes.
# Each runbook_url is relative to /usr/share/doc/haagent. docs/operate/monitoring.md shows how to make it a link.
groups:
  - name: haagent
    rules:
      - alert: HaAgentNoPrimary
        expr: sum by (scope) ((patroni_primary + patroni_standby_leader) * patroni_postgres_running) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'Cluster {{ $labels.scope }} has no running primary.'
          runbook_url: docs/operate/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes

      - alert: HaAgentClusterUnreachable
        expr: count by (scope) (last_over_time(patroni_version[1h])) unless count by (scope) (patroni_version)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No agent of cluster {{ $labels.scope }} responds.'
          runbook_url: docs/operate/troubleshooting.md#the-agent-does-not-start

      - alert: HaAgentMultiplePrimaries
        expr: sum by (scope) (patroni_primary * patroni_postgres_running) > 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'Cluster {{ $labels.scope }} has more than one running primary.'
          runbook_url: docs/operate/troubleshooting.md#two-servers-are-primary

      - alert: HaAgentCommitsBlocked
        expr: haagent_commits_delayed == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'Commits on {{ $labels.scope }}/{{ $labels.name }} wait, because no synchronous standby is available.'
          runbook_url: docs/operate/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes

      - alert: HaAgentWriteFault
        expr: haagent_write_fault == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'PostgreSQL on {{ $labels.scope }}/{{ $labels.name }} cannot take writes ({{ $labels.fault }}).'
          runbook_url: docs/operate/troubleshooting.md#the-primary-was-stopped-or-the-leader-changed-unexpectedly

      - alert: HaAgentDcsUnavailable
        expr: timestamp(patroni_dcs_last_seen) - patroni_dcs_last_seen > haagent_ttl_seconds
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.scope }}/{{ $labels.name }} has not reached the DCS for longer than ttl.'
          runbook_url: docs/operate/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes

      - alert: HaAgentPoolerDown
        expr: haagent_pgbouncer_up == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: 'PgBouncer on {{ $labels.scope }}/{{ $labels.name }} does not respond.'
          runbook_url: docs/operate/troubleshooting.md#clients-cannot-connect

      - alert: HaAgentPoolerNotFollowing
        expr: haagent_pgbouncer_follows_leader == 0 and haagent_pgbouncer_up == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'PgBouncer on {{ $labels.scope }}/{{ $labels.name }} does not point to the leader.'
          runbook_url: docs/operate/troubleshooting.md#clients-cannot-connect

      - alert: HaAgentFloatingIpMissing
        # No member of a standby cluster holds the address.
        expr: sum by (scope) (haagent_floating_ip_held) == 0 unless on (scope) patroni_standby_leader == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No member of cluster {{ $labels.scope }} has the floating IP address.'
          runbook_url: docs/operate/troubleshooting.md#clients-cannot-connect

      - alert: HaAgentDown
        expr: up{job="haagent"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The agent at {{ $labels.instance }} does not respond.'
          runbook_url: docs/operate/troubleshooting.md#the-agent-does-not-start

      - alert: HaAgentPostgresDown
        expr: patroni_postgres_running == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'PostgreSQL on {{ $labels.scope }}/{{ $labels.name }} is not running.'
          runbook_url: docs/operate/troubleshooting.md#a-member-does-not-join

      - alert: HaAgentNoFailoverCandidate
        expr: sum by (scope) (patroni_replica * patroni_postgres_running * (patroni_failover_priority > bool 0)) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Cluster {{ $labels.scope }} has no running replica that may become leader.'
          runbook_url: docs/operate/troubleshooting.md#a-replica-does-not-replicate

      - alert: HaAgentLeaderChanged
        expr: >-
          max by (scope) (patroni_postgres_timeline)
          > (max by (scope) (max_over_time(patroni_postgres_timeline[10m] offset 5m)) > 0)
        labels:
          severity: info
        annotations:
          summary: 'Cluster {{ $labels.scope }} has promoted a server in the last five minutes.'
          runbook_url: docs/operate/troubleshooting.md#the-primary-was-stopped-or-the-leader-changed-unexpectedly

      - alert: HaAgentReplicaNotStreaming
        expr: patroni_postgres_streaming == 0 and patroni_replica == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The replica {{ $labels.scope }}/{{ $labels.name }} is not streaming.'
          runbook_url: docs/operate/troubleshooting.md#a-replica-does-not-replicate

      - alert: HaAgentReplicationLag
        expr: haagent_replication_lag_seconds > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'The replica {{ $labels.scope }}/{{ $labels.name }} is more than a minute behind.'
          runbook_url: docs/operate/troubleshooting.md#a-replica-lags

      - alert: HaAgentStartupStalled
        expr: haagent_startup_stalled == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'PostgreSQL on {{ $labels.scope }}/{{ $labels.name }} is starting but makes no progress.'
          runbook_url: docs/operate/troubleshooting.md#a-replica-does-not-replicate

      - alert: HaAgentSlotRetainsWal
        expr: haagent_slot_kept_bytes > 10 * 1024 ^ 3
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The slot {{ $labels.slot }} on {{ $labels.scope }}/{{ $labels.name }} retains more than 10 GiB of WAL.'
          runbook_url: docs/operate/troubleshooting.md#a-replication-slot-fills-the-disk

      - alert: HaAgentLogicalSlotLost
        expr: max by (scope, slot) (haagent_logical_slot_recreated) == 1
        labels:
          severity: warning
        annotations:
          summary: 'The logical slot {{ $labels.slot }} of cluster {{ $labels.scope }} was lost.'
          runbook_url: docs/operate/troubleshooting.md#a-logical-slot-was-lost

      - alert: HaAgentUnarchivedWal
        expr: haagent_unarchived_wal_files > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.scope }}/{{ $labels.name }} has WAL that the archive lacks.'
          runbook_url: docs/operate/troubleshooting.md#a-former-primary-has-unarchived-wal

      - alert: HaAgentProblem
        expr: haagent_has_problem == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.scope }}/{{ $labels.name }} needs an operator. "haagentctl list" shows the problem.'
          runbook_url: docs/operate/troubleshooting.md#troubleshooting

      - alert: HaAgentPaused
        expr: max by (scope) (patroni_is_paused) == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'Automatic failover of cluster {{ $labels.scope }} has been paused for an hour.'
          runbook_url: docs/operate/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes

      - alert: HaAgentPendingRestart
        expr: patroni_pending_restart == 1
        for: 1h
        labels:
          severity: info
        annotations:
          summary: 'A changed parameter on {{ $labels.scope }}/{{ $labels.name }} requires a restart.'
          runbook_url: docs/operate/troubleshooting.md#a-setting-has-no-effect

      - alert: HaAgentInvalidSetting
        expr: max by (scope) (haagent_invalid_settings) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The dynamic configuration of cluster {{ $labels.scope }} has an invalid setting.'
          runbook_url: docs/operate/troubleshooting.md#a-setting-has-no-effect

      - alert: HaAgentUnreadableRecord
        expr: max by (scope) (haagent_unreadable_records) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: 'A DCS key of cluster {{ $labels.scope }} is unreadable.'
          runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected

      - alert: HaAgentGuardMissing
        expr: haagent_guard_state > 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The lease guard of {{ $labels.scope }}/{{ $labels.name }} is missing or has fired.'
          runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected

      - alert: HaAgentWatchdogUnusable
        expr: haagent_watchdog_state == 2
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The required watchdog of {{ $labels.scope }}/{{ $labels.name }} is not usable.'
          runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected

      - alert: HaAgentTimingMarginSmall
        expr: increase(haagent_timing_margin_warnings_total[1h]) > 3
        labels:
          severity: warning
        annotations:
          summary: 'Repeated delays ({{ $labels.cause }}) put the lease of {{ $labels.scope }}/{{ $labels.name }} at risk.'
          runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected

      - alert: HaAgentFailoverProfileBlocked
        expr: haagent_short_timing_blocked == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The configured failover profile is not in force on {{ $labels.scope }}/{{ $labels.name }}.'
          runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected

      - alert: HaAgentInternalError
        expr: increase(haagent_internal_errors_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'The agent of {{ $labels.scope }}/{{ $labels.name }} has hit a bug. Log event 1030 has the stack trace.'
          runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected

      - alert: HaAgentLogRecordsLost
        expr: increase(haagent_log_records_lost_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'The agent of {{ $labels.scope }}/{{ $labels.name }} is losing log records.'
          runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected

      - alert: HaAgentCertificateExpiring
        expr: haagent_restapi_certificate_expiry - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: 'The REST API certificate of {{ $labels.scope }}/{{ $labels.name }} expires within 14 days.'
          runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected

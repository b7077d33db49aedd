# Unit tests of the alert rules, for "promtool test rules". Each alert has a case in which it fires, followed by a
# similar case in which it must not.
rule_files:
  - ../../../packaging/monitoring/haagent.rules.yml

tests:
  - name: HaAgentNoPrimary fires
    interval: 1m
    input_series:
      - { series: 'patroni_primary{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_standby_leader{scope="demo",name="a"}', values: '0x20' }
      - { series: 'patroni_postgres_running{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentNoPrimary
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo }
            exp_annotations:
              summary: 'Cluster demo has no running primary.'
              runbook_url: docs/operate/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes
  - name: HaAgentNoPrimary does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_primary{scope="demo",name="a"}', values: '0x20' }
      - { series: 'patroni_standby_leader{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_postgres_running{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentNoPrimary
        eval_time: 15m

  - name: HaAgentClusterUnreachable fires
    interval: 1m
    input_series:
      - { series: 'patroni_version{scope="demo",name="a"}', values: '1x5 stale' }
    alert_rule_test:
      - alertname: HaAgentClusterUnreachable
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo }
            exp_annotations:
              summary: 'No agent of cluster demo responds.'
              runbook_url: docs/operate/troubleshooting.md#the-agent-does-not-start
  - name: HaAgentClusterUnreachable does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_version{scope="demo",name="a"}', values: '1x5 stale' }
      - { series: 'patroni_version{scope="demo",name="b"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentClusterUnreachable
        eval_time: 15m

  - name: HaAgentMultiplePrimaries fires
    interval: 1m
    input_series:
      - { series: 'patroni_primary{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_primary{scope="demo",name="b"}', values: '1x20' }
      - { series: 'patroni_postgres_running{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_postgres_running{scope="demo",name="b"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentMultiplePrimaries
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo }
            exp_annotations:
              summary: 'Cluster demo has more than one running primary.'
              runbook_url: docs/operate/troubleshooting.md#two-servers-are-primary
  - name: HaAgentMultiplePrimaries does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_primary{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_primary{scope="demo",name="b"}', values: '1x20' }
      - { series: 'patroni_postgres_running{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_postgres_running{scope="demo",name="b"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentMultiplePrimaries
        eval_time: 15m

  - name: HaAgentCommitsBlocked fires
    interval: 1m
    input_series:
      - { series: 'haagent_commits_delayed{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentCommitsBlocked
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo, name: a }
            exp_annotations:
              summary: 'Commits on demo/a wait, because no synchronous standby is available.'
              runbook_url: docs/operate/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes
  - name: HaAgentCommitsBlocked does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_commits_delayed{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentCommitsBlocked
        eval_time: 15m

  - name: HaAgentWriteFault fires
    interval: 1m
    input_series:
      - { series: 'haagent_write_fault{scope="demo",name="a",fault="disk_full"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentWriteFault
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo, name: a, fault: disk_full }
            exp_annotations:
              summary: 'PostgreSQL on demo/a cannot take writes (disk_full).'
              runbook_url: docs/operate/troubleshooting.md#the-primary-was-stopped-or-the-leader-changed-unexpectedly
  - name: HaAgentWriteFault does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_write_fault{scope="demo",name="a",fault="disk_full"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentWriteFault
        eval_time: 15m

  - name: HaAgentDcsUnavailable fires
    interval: 1m
    input_series:
      - { series: 'patroni_dcs_last_seen{scope="demo",name="a"}', values: '0x20' }
      - { series: 'haagent_ttl_seconds{scope="demo",name="a"}', values: '30x20' }
    alert_rule_test:
      - alertname: HaAgentDcsUnavailable
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo, name: a }
            exp_annotations:
              summary: 'demo/a has not reached the DCS for longer than ttl.'
              runbook_url: docs/operate/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes
  - name: HaAgentDcsUnavailable does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_dcs_last_seen{scope="demo",name="a"}', values: '-10+60x20' }
      - { series: 'haagent_ttl_seconds{scope="demo",name="a"}', values: '30x20' }
    alert_rule_test:
      - alertname: HaAgentDcsUnavailable
        eval_time: 15m

  - name: HaAgentPoolerDown fires
    interval: 1m
    input_series:
      - { series: 'haagent_pgbouncer_up{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentPoolerDown
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo, name: a }
            exp_annotations:
              summary: 'PgBouncer on demo/a does not respond.'
              runbook_url: docs/operate/troubleshooting.md#clients-cannot-connect
  - name: HaAgentPoolerDown does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_pgbouncer_up{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentPoolerDown
        eval_time: 15m

  - name: HaAgentPoolerNotFollowing fires
    interval: 1m
    input_series:
      - { series: 'haagent_pgbouncer_follows_leader{scope="demo",name="a"}', values: '0x20' }
      - { series: 'haagent_pgbouncer_up{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentPoolerNotFollowing
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo, name: a }
            exp_annotations:
              summary: 'PgBouncer on demo/a does not point to the leader.'
              runbook_url: docs/operate/troubleshooting.md#clients-cannot-connect
  - name: HaAgentPoolerNotFollowing does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_pgbouncer_follows_leader{scope="demo",name="a"}', values: '0x20' }
      - { series: 'haagent_pgbouncer_up{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentPoolerNotFollowing
        eval_time: 15m

  - name: HaAgentFloatingIpMissing fires
    interval: 1m
    input_series:
      - { series: 'haagent_floating_ip_held{scope="demo",name="a"}', values: '0x20' }
      - { series: 'patroni_standby_leader{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentFloatingIpMissing
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo }
            exp_annotations:
              summary: 'No member of cluster demo has the floating IP address.'
              runbook_url: docs/operate/troubleshooting.md#clients-cannot-connect
  - name: HaAgentFloatingIpMissing does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_floating_ip_held{scope="demo",name="a"}', values: '0x20' }
      - { series: 'haagent_floating_ip_held{scope="demo",name="b"}', values: '1x20' }
      - { series: 'haagent_floating_ip_held{scope="standby",name="a"}', values: '0x20' }
      - { series: 'patroni_standby_leader{scope="standby",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentFloatingIpMissing
        eval_time: 15m

  - name: HaAgentDown fires
    interval: 1m
    input_series:
      - { series: 'up{job="haagent",instance="a:8008"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentDown
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: haagent, instance: 'a:8008' }
            exp_annotations:
              summary: 'The agent at a:8008 does not respond.'
              runbook_url: docs/operate/troubleshooting.md#the-agent-does-not-start
  - name: HaAgentDown does not fire
    interval: 1m
    input_series:
      - { series: 'up{job="haagent",instance="a:8008"}', values: '1x20' }
      - { series: 'up{job="node",instance="a:9100"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentDown
        eval_time: 15m

  - name: HaAgentPostgresDown fires
    interval: 1m
    input_series:
      - { series: 'patroni_postgres_running{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentPostgresDown
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'PostgreSQL on demo/a is not running.'
              runbook_url: docs/operate/troubleshooting.md#a-member-does-not-join
  - name: HaAgentPostgresDown does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_postgres_running{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentPostgresDown
        eval_time: 15m

  - name: HaAgentNoFailoverCandidate fires
    interval: 1m
    input_series:
      - { series: 'patroni_replica{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_postgres_running{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_failover_priority{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentNoFailoverCandidate
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo }
            exp_annotations:
              summary: 'Cluster demo has no running replica that may become leader.'
              runbook_url: docs/operate/troubleshooting.md#a-replica-does-not-replicate
  - name: HaAgentNoFailoverCandidate does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_replica{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_postgres_running{scope="demo",name="a"}', values: '1x20' }
      - { series: 'patroni_failover_priority{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentNoFailoverCandidate
        eval_time: 15m

  - name: HaAgentLeaderChanged fires
    interval: 1m
    input_series:
      - { series: 'patroni_postgres_timeline{scope="demo",name="a"}', values: '3x11 0 4x8' }
    alert_rule_test:
      - alertname: HaAgentLeaderChanged
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: info, scope: demo }
            exp_annotations:
              summary: 'Cluster demo has promoted a server in the last five minutes.'
              runbook_url: docs/operate/troubleshooting.md#the-primary-was-stopped-or-the-leader-changed-unexpectedly
  - name: HaAgentLeaderChanged does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_postgres_timeline{scope="demo",name="a"}', values: '3x8 0 0 3x10' }
    alert_rule_test:
      - alertname: HaAgentLeaderChanged
        eval_time: 15m

  - name: HaAgentReplicaNotStreaming fires
    interval: 1m
    input_series:
      - { series: 'patroni_postgres_streaming{scope="demo",name="a"}', values: '0x20' }
      - { series: 'patroni_replica{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentReplicaNotStreaming
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'The replica demo/a is not streaming.'
              runbook_url: docs/operate/troubleshooting.md#a-replica-does-not-replicate
  - name: HaAgentReplicaNotStreaming does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_postgres_streaming{scope="demo",name="a"}', values: '0x20' }
      - { series: 'patroni_replica{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentReplicaNotStreaming
        eval_time: 15m

  - name: HaAgentReplicationLag fires
    interval: 1m
    input_series:
      - { series: 'haagent_replication_lag_seconds{scope="demo",name="a"}', values: '90x20' }
    alert_rule_test:
      - alertname: HaAgentReplicationLag
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'The replica demo/a is more than a minute behind.'
              runbook_url: docs/operate/troubleshooting.md#a-replica-lags
  - name: HaAgentReplicationLag does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_replication_lag_seconds{scope="demo",name="a"}', values: '30x20' }
    alert_rule_test:
      - alertname: HaAgentReplicationLag
        eval_time: 15m

  - name: HaAgentStartupStalled fires
    interval: 1m
    input_series:
      - { series: 'haagent_startup_stalled{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentStartupStalled
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'PostgreSQL on demo/a is starting but makes no progress.'
              runbook_url: docs/operate/troubleshooting.md#a-replica-does-not-replicate
  - name: HaAgentStartupStalled does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_startup_stalled{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentStartupStalled
        eval_time: 15m

  - name: HaAgentSlotRetainsWal fires
    interval: 1m
    input_series:
      - { series: 'haagent_slot_kept_bytes{scope="demo",name="a",slot="cdc"}', values: '11000000000x20' }
    alert_rule_test:
      - alertname: HaAgentSlotRetainsWal
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a, slot: cdc }
            exp_annotations:
              summary: 'The slot cdc on demo/a retains more than 10 GiB of WAL.'
              runbook_url: docs/operate/troubleshooting.md#a-replication-slot-fills-the-disk
  - name: HaAgentSlotRetainsWal does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_slot_kept_bytes{scope="demo",name="a",slot="cdc"}', values: '10000000000x20' }
    alert_rule_test:
      - alertname: HaAgentSlotRetainsWal
        eval_time: 15m

  - name: HaAgentLogicalSlotLost fires
    interval: 1m
    input_series:
      - { series: 'haagent_logical_slot_recreated{scope="demo",name="a",slot="cdc"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentLogicalSlotLost
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, slot: cdc }
            exp_annotations:
              summary: 'The logical slot cdc of cluster demo was lost.'
              runbook_url: docs/operate/troubleshooting.md#a-logical-slot-was-lost
  - name: HaAgentLogicalSlotLost does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_logical_slot_recreated{scope="demo",name="a",slot="cdc"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentLogicalSlotLost
        eval_time: 15m

  - name: HaAgentUnarchivedWal fires
    interval: 1m
    input_series:
      - { series: 'haagent_unarchived_wal_files{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentUnarchivedWal
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, scope: demo, name: a }
            exp_annotations:
              summary: 'demo/a has WAL that the archive lacks.'
              runbook_url: docs/operate/troubleshooting.md#a-former-primary-has-unarchived-wal
  - name: HaAgentUnarchivedWal does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_unarchived_wal_files{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentUnarchivedWal
        eval_time: 15m

  - name: HaAgentProblem fires
    interval: 1m
    input_series:
      - { series: 'haagent_has_problem{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentProblem
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'demo/a needs an operator. "haagentctl list" shows the problem.'
              runbook_url: docs/operate/troubleshooting.md#troubleshooting
  - name: HaAgentProblem does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_has_problem{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentProblem
        eval_time: 15m

  - name: HaAgentPaused fires
    interval: 1m
    input_series:
      - { series: 'patroni_is_paused{scope="demo",name="a"}', values: '1x70' }
    alert_rule_test:
      - alertname: HaAgentPaused
        eval_time: 65m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo }
            exp_annotations:
              summary: 'Automatic failover of cluster demo has been paused for an hour.'
              runbook_url: docs/operate/troubleshooting.md#the-cluster-has-no-leader-or-accepts-no-writes
  - name: HaAgentPaused does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_is_paused{scope="demo",name="a"}', values: '0x30 1x40' }
    alert_rule_test:
      - alertname: HaAgentPaused
        eval_time: 65m

  - name: HaAgentPendingRestart fires
    interval: 1m
    input_series:
      - { series: 'patroni_pending_restart{scope="demo",name="a"}', values: '1x70' }
    alert_rule_test:
      - alertname: HaAgentPendingRestart
        eval_time: 65m
        exp_alerts:
          - exp_labels: { severity: info, scope: demo, name: a }
            exp_annotations:
              summary: 'A changed parameter on demo/a requires a restart.'
              runbook_url: docs/operate/troubleshooting.md#a-setting-has-no-effect
  - name: HaAgentPendingRestart does not fire
    interval: 1m
    input_series:
      - { series: 'patroni_pending_restart{scope="demo",name="a"}', values: '0x70' }
    alert_rule_test:
      - alertname: HaAgentPendingRestart
        eval_time: 65m

  - name: HaAgentInvalidSetting fires
    interval: 1m
    input_series:
      - { series: 'haagent_invalid_settings{scope="demo",name="a"}', values: '2x20' }
    alert_rule_test:
      - alertname: HaAgentInvalidSetting
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo }
            exp_annotations:
              summary: 'The dynamic configuration of cluster demo has an invalid setting.'
              runbook_url: docs/operate/troubleshooting.md#a-setting-has-no-effect
  - name: HaAgentInvalidSetting does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_invalid_settings{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentInvalidSetting
        eval_time: 15m

  - name: HaAgentUnreadableRecord fires
    interval: 1m
    input_series:
      - { series: 'haagent_unreadable_records{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentUnreadableRecord
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo }
            exp_annotations:
              summary: 'A DCS key of cluster demo is unreadable.'
              runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected
  - name: HaAgentUnreadableRecord does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_unreadable_records{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentUnreadableRecord
        eval_time: 15m

  - name: HaAgentGuardMissing fires
    interval: 1m
    input_series:
      - { series: 'haagent_guard_state{scope="demo",name="a"}', values: '2x20' }
    alert_rule_test:
      - alertname: HaAgentGuardMissing
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'The lease guard of demo/a is missing or has fired.'
              runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected
  - name: HaAgentGuardMissing does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_guard_state{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentGuardMissing
        eval_time: 15m

  - name: HaAgentWatchdogUnusable fires
    interval: 1m
    input_series:
      - { series: 'haagent_watchdog_state{scope="demo",name="a"}', values: '2x20' }
    alert_rule_test:
      - alertname: HaAgentWatchdogUnusable
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'The required watchdog of demo/a is not usable.'
              runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected
  - name: HaAgentWatchdogUnusable does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_watchdog_state{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentWatchdogUnusable
        eval_time: 15m

  - name: HaAgentTimingMarginSmall fires
    interval: 1m
    input_series:
      - { series: 'haagent_timing_margin_warnings_total{scope="demo",name="a",cause="dcs"}', values: '0+1x20' }
    alert_rule_test:
      - alertname: HaAgentTimingMarginSmall
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a, cause: dcs }
            exp_annotations:
              summary: 'Repeated delays (dcs) put the lease of demo/a at risk.'
              runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected
  - name: HaAgentTimingMarginSmall does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_timing_margin_warnings_total{scope="demo",name="a",cause="dcs"}', values: '9x10 10x10' }
    alert_rule_test:
      - alertname: HaAgentTimingMarginSmall
        eval_time: 15m

  - name: HaAgentFailoverProfileBlocked fires
    interval: 1m
    input_series:
      - { series: 'haagent_short_timing_blocked{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentFailoverProfileBlocked
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'The configured failover profile is not in force on demo/a.'
              runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected
  - name: HaAgentFailoverProfileBlocked does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_short_timing_blocked{scope="demo",name="a"}', values: '0x20' }
    alert_rule_test:
      - alertname: HaAgentFailoverProfileBlocked
        eval_time: 15m

  - name: HaAgentInternalError fires
    interval: 1m
    input_series:
      - { series: 'haagent_internal_errors_total{scope="demo",name="a"}', values: '0x10 1x10' }
    alert_rule_test:
      - alertname: HaAgentInternalError
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'The agent of demo/a has hit a bug. Log event 1030 has the stack trace.'
              runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected
  - name: HaAgentInternalError does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_internal_errors_total{scope="demo",name="a"}', values: '1x20' }
    alert_rule_test:
      - alertname: HaAgentInternalError
        eval_time: 15m

  - name: HaAgentLogRecordsLost fires
    interval: 1m
    input_series:
      - { series: 'haagent_log_records_lost_total{scope="demo",name="a"}', values: '0+5x20' }
    alert_rule_test:
      - alertname: HaAgentLogRecordsLost
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'The agent of demo/a is losing log records.'
              runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected
  - name: HaAgentLogRecordsLost does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_log_records_lost_total{scope="demo",name="a"}', values: '5x20' }
    alert_rule_test:
      - alertname: HaAgentLogRecordsLost
        eval_time: 15m

  - name: HaAgentCertificateExpiring fires
    interval: 1m
    input_series:
      - { series: 'haagent_restapi_certificate_expiry{scope="demo",name="a"}', values: '1000000x20' }
    alert_rule_test:
      - alertname: HaAgentCertificateExpiring
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, scope: demo, name: a }
            exp_annotations:
              summary: 'The REST API certificate of demo/a expires within 14 days.'
              runbook_url: docs/operate/troubleshooting.md#an-agent-is-slow-or-unprotected
  - name: HaAgentCertificateExpiring does not fire
    interval: 1m
    input_series:
      - { series: 'haagent_restapi_certificate_expiry{scope="demo",name="a"}', values: '2000000x20' }
    alert_rule_test:
      - alertname: HaAgentCertificateExpiring
        eval_time: 15m

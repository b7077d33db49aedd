# The same file on all database hosts. haagent.env has the name and the addresses of each host.
scope: demo
namespace: /db/

restapi:
  listen: 0.0.0.0:8008
  authentication:
    username: operator
    password_file: /etc/haagent/operator-password

# The agent accepts this name from older guides, but uses the v3 API. In a new file, write etcd3.
etcd:
  hosts: 10.0.0.11:2379,10.0.0.12:2379,10.0.0.13:2379
  protocol: https
  cacert: /etc/ssl/demo/ca.crt
  cert: /etc/ssl/demo/host.crt
  key: /etc/ssl/demo/host.key

bootstrap:
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    maximum_lag_on_failover: 1048576
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      use_slots: true
      parameters:
        wal_level: hot_standby    # the old name of "replica"
        hot_standby: "on"
        wal_keep_segments: 8      # converted to wal_keep_size
        max_wal_senders: 10
        max_replication_slots: 10
        wal_log_hints: "on"
        archive_mode: "on"
        archive_timeout: 1800s
        # A file that is already in the archive is never overwritten, and is accepted only if it is identical.
        archive_command: >-
          test ! -f /var/lib/postgresql/archive/%f && cp %p /var/lib/postgresql/archive/%f
          || cmp %p /var/lib/postgresql/archive/%f
  pg_hba:
    - host replication replicator 10.0.0.0/24 scram-sha-256
    - host all all 10.0.0.0/24 scram-sha-256
  # This section is ignored with a warning, as in Patroni 4. post_bootstrap creates the role instead.
  users:
    app:
      options: [createdb]
  initdb:
    - encoding: UTF8
    - data-checksums
    - auth-local: peer
    - auth-host: scram-sha-256
  post_bootstrap: psql --set ON_ERROR_STOP=1 --file /etc/haagent/bootstrap.sql --dbname

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /var/lib/postgresql/15/demo
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser:
      username: postgres
      password_file: /etc/haagent/superuser-password
    replication:
      username: replicator
      password_file: /etc/haagent/replication-password

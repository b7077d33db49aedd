# The same file on all database hosts. haagent.env has the name and the addresses of each host.
scope: demo

restapi:
  listen: 0.0.0.0:8008
  authentication:
    username: operator
    password_file: /etc/haagent/operator-password

etcd3:
  hosts: [10.0.0.11:2379, 10.0.0.12:2379, 10.0.0.13:2379]
  protocol: https
  cacert: /etc/ssl/demo/ca.crt
  cert: /etc/ssl/demo/host.crt
  key: /etc/ssl/demo/host.key

bootstrap:
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    synchronous_mode: true
    maximum_lag_on_failover: 1048576
    postgresql:
      use_pg_rewind: true
      pg_hba:
        - local all postgres peer
        - host replication replicator 10.0.0.0/24 scram-sha-256
        - host all all 10.0.0.0/24 scram-sha-256
        - host all all 127.0.0.1/32 scram-sha-256
  initdb:
    - encoding: UTF8
    - data-checksums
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
  parameters:
    archive_mode: "on"
    archive_command: pgbackrest --stanza=demo archive-push %p
  recovery_conf:
    restore_command: pgbackrest --stanza=demo archive-get %f "%p"
  # Until the first backup exists, the first method fails and the second one is used.
  create_replica_methods: [pgbackrest, basebackup]
  pgbackrest:
    command: pgbackrest --stanza=demo --delta restore
    keep_data: true
    no_params: true
  basebackup:
    - checkpoint: fast

tags:
  nofailover: false
  noloadbalance: false
  clonefrom: false
  nosync: false

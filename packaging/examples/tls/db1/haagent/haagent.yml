# The files of the three hosts differ only in name, the two connect_address settings and tags.
scope: demo
name: db1

restapi:
  listen: 0.0.0.0:8008
  connect_address: db1:8008
  certfile: /etc/ssl/demo/host.crt
  keyfile: /etc/ssl/demo/host.key
  cafile: /etc/ssl/demo/ca.crt
  verify_client: optional     # only requests that change something need a client certificate

ctl:
  cacert: /etc/ssl/demo/ca.crt
  certfile: /etc/ssl/demo/host.crt
  keyfile: /etc/ssl/demo/host.key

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
    maximum_lag_on_failover: 1048576
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
  initdb:
    - encoding: UTF8
    - data-checksums
  post_bootstrap: psql --set ON_ERROR_STOP=1 --file /etc/haagent/bootstrap.sql --dbname

postgresql:
  listen: 0.0.0.0:5432
  connect_address: db1:5432
  data_dir: /var/lib/postgresql/18/demo
  bin_dir: /usr/lib/postgresql/18/bin
  use_unix_socket: true
  authentication:
    superuser:
      username: postgres
      password_file: /etc/haagent/superuser-password
      sslmode: verify-full
      sslrootcert: /etc/ssl/demo/ca.crt
    replication:
      username: replicator
      password_file: /etc/haagent/replication-password
      sslmode: verify-full
      sslrootcert: /etc/ssl/demo/ca.crt
  basebackup:
    - checkpoint: fast
  parameters:
    unix_socket_directories: /run/postgresql
    ssl: "on"
    ssl_cert_file: /etc/ssl/demo/host.crt
    ssl_key_file: /etc/ssl/demo/host.key
  pg_hba:
    - local all postgres peer
    - hostssl replication replicator 10.0.0.0/24 scram-sha-256
    - hostssl all all 10.0.0.0/24 scram-sha-256

tags:
  failover_priority: 3
  sync_priority: 3
  clonefrom: false

# The same file on all database hosts. haagent.env has the name and the addresses of each host.
scope: demo

restapi:
  listen: 0.0.0.0:8008
  authentication:
    username: operator
    password_file: /etc/haagent/operator-password

consul:
  url: https://localhost:8501
  cacert: /etc/ssl/demo/ca.crt
  cert: /etc/ssl/demo/host.crt
  key: /etc/ssl/demo/host.key
  register_service: true      # primary.demo.service.consul resolves to the primary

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

haagent:
  pgbouncer:
    poolers: [10.0.0.21:6432, 10.0.0.22:6432]
    authentication:
      username: haagent
      password_file: /etc/haagent/pgbouncer-password
  floating_ip:
    address: 10.0.0.100
    interface: eth0
  # haagentctl doctor checks that the applications reach the primary here.
  client_addresses: [10.0.0.21:6432, 10.0.0.22:6432]

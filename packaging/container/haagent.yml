# The default configuration of the image. Environment variables supply the node's name and addresses, the addresses of
# etcd, and the passwords. See docs/start/containers.md.
scope: demo

restapi:
  listen: 0.0.0.0:8008

bootstrap:
  dcs:                        # used only at bootstrap; change it later with haagentctl edit-config
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
      pg_hba:
        - local all all peer
        - host replication replicator all scram-sha-256
        - host all all all scram-sha-256
  initdb:
    - encoding: UTF8
    - data-checksums

postgresql:
  listen: 0.0.0.0:5432
  data_dir: /var/lib/postgresql/data
  bin_dir: /usr/lib/postgresql/bin
  pgpass: /run/haagent/pgpass
  authentication:
    superuser:
      username: postgres
    replication:
      username: replicator

watchdog:
  mode: off

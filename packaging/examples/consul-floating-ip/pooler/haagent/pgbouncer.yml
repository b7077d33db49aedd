# The configuration of haagent-pgbouncer.service, which points the PgBouncer on this host to the leader.
scope: demo

consul:
  host: 127.0.0.1:8500

haagent:
  pgbouncer:
    address: 127.0.0.1:6432
    databases_file: /etc/pgbouncer/leader/databases.ini
    authentication:
      username: haagent
      password: change-me-pgbouncer

# The configuration of haagent-pgbouncer.service, which points the PgBouncer on this host to the leader.
scope: demo

consul:
  url: https://localhost:8501
  cacert: /etc/ssl/demo/ca.crt
  cert: /etc/ssl/demo/host.crt
  key: /etc/ssl/demo/host.key

haagent:
  pgbouncer:
    address: 127.0.0.1:6432
    databases_file: /etc/pgbouncer/leader/databases.ini
    authentication:
      username: haagent
      password_file: /etc/haagent/pgbouncer-password


# Points the PgBouncer on this host to the leader, and holds the clients of all poolers during a switchover.
haagent:
  pgbouncer:
    address: 127.0.0.1:6432
    databases_file: /etc/pgbouncer/leader/databases.ini
    authentication:
      username: haagent
      password_file: /etc/haagent/pgbouncer-password
  # haagentctl doctor checks that the applications reach the primary here.
  client_addresses: [10.0.0.100:5000]

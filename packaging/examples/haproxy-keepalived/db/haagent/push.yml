
# Notifies both HAProxy instances of a new primary, so that they need not wait for their health checks.
haagent:
  haproxy:
    sockets: [10.0.0.21:9999, 10.0.0.22:9999]
    backends: {primary: /primary}
  # haagentctl doctor checks that the applications reach the primary here.
  client_addresses: [10.0.0.100:5000]

data_dir             = "/var/lib/consul"
retry_join           = ["10.0.0.31", "10.0.0.32", "10.0.0.33"]
retry_interval       = "2s"
disable_update_check = true

# Use the host's own address, never the floating IP address.
bind_addr = "{{ GetPrivateInterfaces | exclude \"address\" \"^10.0.0.100\" | attr \"address\" }}"

# Consul destroys the sessions of an agent that leaves, so a restart of Consul would otherwise fence the primary.
leave_on_terminate      = false
skip_leave_on_interrupt = true

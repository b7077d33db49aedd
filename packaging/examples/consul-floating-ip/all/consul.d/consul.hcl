data_dir             = "/var/lib/consul"
retry_join           = ["10.0.0.31", "10.0.0.32", "10.0.0.33"]
retry_interval       = "2s"
disable_update_check = true

# Use the host's own address, never the floating IP address.
bind_addr = "{{ GetPrivateInterfaces | exclude \"address\" \"^10.0.0.100\" | attr \"address\" }}"

# Consul destroys the sessions of an agent that leaves, so a restart of Consul would otherwise fence the primary.
leave_on_terminate      = false
skip_leave_on_interrupt = true

# Write access to Consul controls the cluster, so its API and its servers require a certificate from the CA.
ca_file         = "/etc/ssl/demo/ca.crt"
cert_file       = "/etc/ssl/demo/host.crt"
key_file        = "/etc/ssl/demo/host.key"
verify_incoming = true
verify_outgoing = true

ports {
  http  = -1
  https = 8501
}

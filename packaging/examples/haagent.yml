# Configuration of one node in a three-node cluster. This file also works with Patroni.
# Replace each password, for example with the output of "openssl rand -hex 16".
scope: demo
namespace: /service/
name: node1

restapi:
  listen: 10.0.0.1:8008
  connect_address: 10.0.0.1:8008
  authentication:
    username: operator
    password: '#FIXME'

# Write access to etcd controls the cluster, so etcd must require a certificate. See docs/start/manual-setup.md.
etcd3:
  hosts: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.3:2379]
  protocol: https
  cacert: /etc/ssl/demo/ca.crt
  cert: /etc/ssl/demo/host.crt
  key: /etc/ssl/demo/host.key

# To use Consul, replace the etcd3 section with this one.
#consul:
#  host: 127.0.0.1:8500
#  token_file: /etc/haagent/consul-token
#  register_service: true    # primary.SCOPE.service.consul resolves to the primary

bootstrap:
  dcs:                        # used only at bootstrap; change it later with haagentctl edit-config
    ttl: 30
    loop_wait: 10
    retry_timeout: 10         # loop_wait + 2 * retry_timeout <= ttl
    synchronous_mode: true    # with false, a failover can lose acknowledged commits
    maximum_lag_on_failover: 1048576
    postgresql:
      use_pg_rewind: true
      use_slots: true
      parameters:
        max_connections: 200
  initdb:
    - encoding: UTF8
    - data-checksums

postgresql:
  listen: 10.0.0.1:5432
  connect_address: 10.0.0.1:5432
  data_dir: /var/lib/postgresql/demo/data
  bin_dir: /usr/lib/postgresql/17/bin
  authentication:
    superuser:
      username: postgres
      password: '#FIXME'
    replication:
      username: replicator
      password: '#FIXME'
    rewind:
      username: rewind_user
      password: '#FIXME'
  parameters:
    unix_socket_directories: /run/postgresql
  pg_hba:
    - local all all peer
    - host replication replicator 10.0.0.0/24 scram-sha-256
    - host all all 10.0.0.0/24 scram-sha-256

tags:
  nofailover: false
  noloadbalance: false
  clonefrom: false

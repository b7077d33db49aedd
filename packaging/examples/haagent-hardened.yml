# One node of a three-node cluster, with TLS on every connection and no passwords in this file. See
# docs/configure/security.md.
scope: demo
namespace: /service/
name: node1

haagent:
  commands_from_dcs: false    # write access to etcd must not be enough to run commands

restapi:
  listen: 10.0.0.1:8008
  connect_address: 10.0.0.1:8008
  certfile: /etc/haagent/tls/node.crt
  keyfile: /etc/haagent/tls/node.key
  cafile: /etc/haagent/tls/ca.crt
  verify_client: optional     # only requests that change something need a client certificate
  allowlist: [10.0.0.0/24]
  authentication:
    username: operator
    password_credential: rest-password

ctl:
  cacert: /etc/haagent/tls/ca.crt
  certfile: /etc/haagent/tls/node.crt
  keyfile: /etc/haagent/tls/node.key

etcd3:
  hosts: [10.0.0.1:2379, 10.0.0.2:2379, 10.0.0.3:2379]
  protocol: https
  cacert: /etc/haagent/tls/ca.crt
  cert: /etc/haagent/tls/node.crt
  key: /etc/haagent/tls/node.key
  username: demo
  password_credential: etcd-password

bootstrap:
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    synchronous_mode: true
    postgresql:
      use_pg_rewind: true
  initdb:
    - encoding: UTF8
    - data-checksums

postgresql:
  listen: 10.0.0.1:5432
  connect_address: 10.0.0.1:5432
  data_dir: /var/lib/postgresql/demo/data
  bin_dir: /usr/lib/postgresql/17/bin
  use_unix_socket: true
  authentication:
    superuser:
      username: postgres
      password_credential: superuser-password
    replication:
      username: replicator
      password_credential: replication-password
      sslmode: verify-full
      sslrootcert: /etc/haagent/tls/ca.crt
    rewind:
      username: rewind_user
      password_credential: rewind-password
      sslmode: verify-full
      sslrootcert: /etc/haagent/tls/ca.crt
  parameters:
    unix_socket_directories: /run/postgresql
    password_encryption: scram-sha-256
    ssl: "on"
    ssl_cert_file: /etc/haagent/tls/node.crt
    ssl_key_file: /etc/haagent/tls/node.key
  pg_hba:                     # set here, so that the dynamic configuration cannot replace it
    - local all postgres scram-sha-256
    - hostssl replication replicator 10.0.0.0/24 scram-sha-256
    - hostssl all all 10.0.0.0/24 scram-sha-256

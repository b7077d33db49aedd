# Three database nodes, three etcd members and HAProxy on one host. See docs/start/containers.md.

x-build: &build
  context: ../..
  dockerfile: packaging/container/Containerfile
  args:
    BASE: ${BASE:-docker.io/library/debian:trixie-slim}

x-certificate: &certificate ./secrets/etcd:/etc/ssl/etcd:ro,z

x-etcd: &etcd
  build:
    <<: *build
    target: etcd
  restart: unless-stopped

x-etcd-environment: &etcd-environment
  ETCD_DATA_DIR: /var/lib/etcd/data
  ETCD_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: etcd1=https://etcd1:2380,etcd2=https://etcd2:2380,etcd3=https://etcd3:2380
  ETCD_AUTO_COMPACTION_RETENTION: 1h
  # Every user of this host can reach the containers, so clients and peers need the certificate of make-secrets.sh.
  ETCD_CLIENT_CERT_AUTH: "true"
  ETCD_TRUSTED_CA_FILE: /etc/ssl/etcd/tls.crt
  ETCD_CERT_FILE: /etc/ssl/etcd/tls.crt
  ETCD_KEY_FILE: /etc/ssl/etcd/tls.key
  ETCD_PEER_CLIENT_CERT_AUTH: "true"
  ETCD_PEER_TRUSTED_CA_FILE: /etc/ssl/etcd/tls.crt
  ETCD_PEER_CERT_FILE: /etc/ssl/etcd/tls.crt
  ETCD_PEER_KEY_FILE: /etc/ssl/etcd/tls.key
  # The address of a container changes, and the certificate has only names.
  ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION: "true"

x-node: &node
  build:
    <<: *build
    target: haagent
  restart: unless-stopped
  # The nodes stop before etcd does, so that the leader can release its lock.
  depends_on: [etcd1, etcd2, etcd3]
  # The default of 10 s can be too short for the shutdown checkpoint.
  stop_grace_period: 2m
  shm_size: 256m

x-node-environment: &node-environment
  PATRONI_ETCD3_HOSTS: etcd1:2379,etcd2:2379,etcd3:2379
  PATRONI_ETCD3_PROTOCOL: https
  PATRONI_ETCD3_CACERT: /etc/ssl/etcd/tls.crt
  PATRONI_ETCD3_CERT: /etc/ssl/etcd/tls.crt
  PATRONI_ETCD3_KEY: /etc/ssl/etcd/tls.key
  PATRONI_SUPERUSER_PASSWORD: ${SUPERUSER_PASSWORD:?must be set in the environment or in .env}
  PATRONI_REPLICATION_PASSWORD: ${REPLICATION_PASSWORD:?must be set in the environment or in .env}
  PATRONI_RESTAPI_USERNAME: operator
  PATRONI_RESTAPI_PASSWORD: ${RESTAPI_PASSWORD:?must be set in the environment or in .env}

services:
  etcd1:
    <<: *etcd
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd1
      ETCD_ADVERTISE_CLIENT_URLS: https://etcd1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd1:2380
    volumes: ["etcd1:/var/lib/etcd", *certificate]

  etcd2:
    <<: *etcd
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd2
      ETCD_ADVERTISE_CLIENT_URLS: https://etcd2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd2:2380
    volumes: ["etcd2:/var/lib/etcd", *certificate]

  etcd3:
    <<: *etcd
    environment:
      <<: *etcd-environment
      ETCD_NAME: etcd3
      ETCD_ADVERTISE_CLIENT_URLS: https://etcd3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://etcd3:2380
    volumes: ["etcd3:/var/lib/etcd", *certificate]

  node1:
    <<: *node
    environment:
      <<: *node-environment
      PATRONI_NAME: node1
      PATRONI_RESTAPI_CONNECT_ADDRESS: node1:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: node1:5432
    volumes: ["node1:/var/lib/postgresql", *certificate]

  node2:
    <<: *node
    environment:
      <<: *node-environment
      PATRONI_NAME: node2
      PATRONI_RESTAPI_CONNECT_ADDRESS: node2:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: node2:5432
    volumes: ["node2:/var/lib/postgresql", *certificate]

  node3:
    <<: *node
    environment:
      <<: *node-environment
      PATRONI_NAME: node3
      PATRONI_RESTAPI_CONNECT_ADDRESS: node3:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: node3:5432
    volumes: ["node3:/var/lib/postgresql", *certificate]

  haproxy:
    build:
      <<: *build
      target: haproxy
    restart: unless-stopped
    ports:
      - 127.0.0.1:${WRITE_PORT:-5000}:5000
      - 127.0.0.1:${READ_PORT:-5001}:5001
      - 127.0.0.1:${STATS_PORT:-7000}:7000

volumes:
  etcd1:
  etcd2:
  etcd3:
  node1:
  node2:
  node3:

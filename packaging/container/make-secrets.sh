#!/bin/sh
# Creates the secrets of compose.yaml: the passwords in .env, and the certificate that admits a client or a peer to
# etcd. A second run keeps them.
set -eu
umask 077
cd "$(dirname "$0")"

if [ ! -f .env ]; then
  for name in SUPERUSER REPLICATION RESTAPI; do
    echo "${name}_PASSWORD=$(openssl rand -hex 16)"
  done >.env
fi

# The containers have other user IDs and mount only secrets/etcd. Its parent keeps the users of this host out.
mkdir -p secrets/etcd
if [ ! -f secrets/etcd/tls.crt ]; then
  openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc -days 3650 \
    -subj /CN=demo -keyout secrets/etcd/tls.key -out secrets/etcd/tls.crt \
    -addext 'basicConstraints=critical,CA:TRUE' -addext 'subjectAltName=DNS:etcd1,DNS:etcd2,DNS:etcd3'
fi
chmod -R a+rX secrets/etcd

#!/bin/sh
# Creates a certificate authority (CA), and a certificate for each host in the file "hosts". Run it in your copy of an
# example. The files are written to HOST/ssl/demo. Each argument is a further DNS name for all certificates, such as the
# name that clients connect to.
#
# A second run keeps the CA and replaces the certificates. Keep ca.key away from the hosts.
set -eu

[ -f hosts ] || { echo "$0: the current directory has no file \"hosts\"" >&2; exit 1; }

shared_names=
for name; do
  shared_names="$shared_names,DNS:$name"
done

new_certificate() {
  openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -noenc "$@"
}

if [ ! -f ca.key ]; then
  new_certificate -days 3650 -subj '/CN=demo CA' -keyout ca.key -out ca.crt \
    -addext 'basicConstraints=critical,CA:TRUE' -addext 'keyUsage=critical,keyCertSign'
fi

grep -v -e '^#' -e '^$' hosts | while read -r address host _; do
  directory=$host/ssl/demo
  mkdir -p "$directory"
  cp ca.crt "$directory"
  # Before version 15, libpq looks for an IP address only among the DNS names.
  names=DNS:$host,DNS:$address,IP:$address$shared_names
  new_certificate -days 825 -subj "/CN=$host" -CA ca.crt -CAkey ca.key \
    -keyout "$directory/host.key" -out "$directory/host.crt" \
    -addext "subjectAltName=$names" -addext 'extendedKeyUsage=serverAuth,clientAuth'
done

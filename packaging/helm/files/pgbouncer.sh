#!/bin/bash
# Runs PgBouncer, and reloads it when Kubernetes has updated its password or its certificate.
shopt -s nullglob

list_secrets() { sha256sum /etc/passwords/* /etc/tls/*; }

load_secrets() {
  loaded=$(list_secrets)
  printf '"pgbouncer_auth" "%s"\n' "$(sed 's/"/""/g' /etc/passwords/pgbouncer)" >/tmp/userlist.new
  mv /tmp/userlist.new /tmp/userlist.txt
}

load_secrets
while sleep 5; do
  [[ $(list_secrets) == "$loaded" ]] || { load_secrets && kill -HUP $$; }
done &
exec pgbouncer /etc/pgbouncer/pgbouncer.ini

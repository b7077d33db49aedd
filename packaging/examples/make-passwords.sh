#!/bin/sh
# Creates random passwords in the directory "passwords", and adds them to the files of the hosts that need them. Run it
# in your copy of an example. A second run keeps the passwords.
set -eu
umask 077

[ -f hosts ] || { echo "$0: the current directory has no file \"hosts\"" >&2; exit 1; }

mkdir -p passwords
for name in app gossip operator pgbouncer replication superuser; do
  [ -s "passwords/$name" ] || openssl rand -base64 32 >"passwords/$name"
  for directory in */haagent; do
    if grep -rq "/etc/haagent/$name-password" "$directory"; then
      cp "passwords/$name" "$directory/$name-password"
    fi
  done
done

for directory in */pgbouncer all/consul.d; do
  [ -d "$directory" ] || continue
  case $directory in
    */pgbouncer)
      printf '"app" "%s"\n"haagent" "%s"\n' "$(cat passwords/app)" "$(cat passwords/pgbouncer)" \
        >"$directory/userlist.txt"
      ;;
    *) printf 'encrypt = "%s"\n' "$(cat passwords/gossip)" >"$directory/gossip.hcl" ;;
  esac
done

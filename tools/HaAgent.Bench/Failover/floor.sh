#!/usr/bin/env bash
# Usage: floor.sh start|switchover|crash|rejoin PRIMARY CANDIDATE THIRD
#
# Changes the primary with no agent, no DCS, no fencing and no checks, to show how much of a write gap is PostgreSQL's.
# The arguments are the directories of the nodes. PATH must include PostgreSQL's programs.
set -euo pipefail
action=$1 old=$2 new=$3 third=$4

sql() { psql -XAtq --host "$1/run" --port "$(<"$1/port")" --command "$2" postgres postgres; }

configure() {
  echo "port = $(<"$1/port")
unix_socket_directories = '$1/run'
hba_file = '$1/data/pg_hba.conf'
ident_file = '$1/data/pg_ident.conf'
primary_conninfo = 'host=127.0.0.1 port=$(<"$2/port") user=replicator application_name=${1##*/}'
primary_slot_name = ''
wal_keep_size = 1GB
wal_retrieve_retry_interval = 20ms" >>"$1/data/postgresql.auto.conf"
}

start() { pg_ctl start --pgdata "$1/data" --log "$1/server.log" >/dev/null; }

# pg_ctl would poll only every 100 ms.
stop_primary() {
  read -r pid <"$old/data/postmaster.pid"
  kill -INT "$pid"
  while [[ -e $old/data/postmaster.pid ]]; do sleep 0.002; done
}

promote() {
  pg_ctl promote --no-wait --pgdata "$new/data"
  configure "$third" "$new"
  pg_ctl reload --pgdata "$third/data"
}

case $action in
  start)
    for node in "$old" "$new" "$third"; do
      rm -rf "$node"/data/{postmaster.pid,pg_replslot/*} "$node"/run/.s.*
      configure "$node" "$old"
      start "$node"
    done
    ;;
  switchover)
    sql "$old" 'CHECKPOINT; CHECKPOINT'
    stop_primary
    promote
    ;;
  crash)
    position="SELECT pg_last_wal_receive_lsn() - '0/0'"
    if (($(sql "$third" "$position") > $(sql "$new" "$position"))); then new=$4 third=$3; fi
    promote
    ;;
  rejoin)
    sql "$new" CHECKPOINT
    rm -f "$old/data/postmaster.pid" "$old"/run/.s.*
    pg_rewind --target-pgdata "$old/data" --source-server "host=$new/run port=$(<"$new/port") user=postgres"
    touch "$old/data/standby.signal"
    configure "$old" "$new"
    start "$old"
    ;;
esac

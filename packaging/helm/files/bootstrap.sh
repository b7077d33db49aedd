#!/bin/bash
# Usage: bootstrap.sh DATABASE CONNECTION_STRING
#
# Runs once on the first primary, whose data is new or from a backup. It also prepares PgBouncer's login, so that the
# pooler can be enabled later.
set -euo pipefail

psql=(psql --no-psqlrc --quiet --set ON_ERROR_STOP=1 --set VERBOSITY=terse --set "name=$1")

"${psql[@]}" "$2" <<'SQL'
SET log_statement = none;
SET log_min_duration_statement = -1;
SET log_min_error_statement = panic;
SET pg_stat_statements.track = none;
SELECT format('CREATE ROLE %I', name) FROM unnest(ARRAY[:'name', 'pgbouncer_auth']) name
    WHERE name NOT IN (SELECT rolname FROM pg_roles) \gexec
\set password `cat /etc/passwords/app`
ALTER ROLE :"name" LOGIN PASSWORD :'password';
\set password `cat /etc/passwords/pgbouncer`
ALTER ROLE pgbouncer_auth LOGIN PASSWORD :'password';
SQL

# An application cannot restore a dump with this schema, but PgBouncer before 1.20 needs it in every database.
databases=(postgres)
[[ $(pgbouncer --version) != 'PgBouncer 1.1'[0-9].* ]] || databases+=(template1)

for database in "${databases[@]}"; do
  "${psql[@]}" "$2 dbname=$database" <<'SQL'
CREATE SCHEMA IF NOT EXISTS pgbouncer;
CREATE OR REPLACE FUNCTION pgbouncer.get_auth(text) RETURNS TABLE (username name, password text)
    LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
    AS 'SELECT usename, passwd FROM pg_shadow
        WHERE usename = $1 AND NOT usesuper AND NOT userepl AND passwd IS NOT NULL
            AND coalesce(valuntil > now(), true)';
REVOKE ALL ON FUNCTION pgbouncer.get_auth FROM PUBLIC;
GRANT USAGE ON SCHEMA pgbouncer TO pgbouncer_auth;
GRANT EXECUTE ON FUNCTION pgbouncer.get_auth TO pgbouncer_auth;
SQL
done

"${psql[@]}" "$2" <<'SQL'
SELECT format('CREATE DATABASE %1$I OWNER %1$I', :'name') WHERE :'name' NOT IN (SELECT datname FROM pg_database) \gexec
SQL

# shellcheck shell=bash
# The functions of prepare.sh and update.sh. The first argument of both scripts is the name of the release.
set -euo pipefail

readonly release=$1 account=/var/run/secrets/kubernetes.io/serviceaccount
namespace=$(<$account/namespace)

# The leader of a standby cluster streams, or reads an archive.
readonly working_leader='(.Role | test("Leader")) and (.State | test("^(running|streaming|in archive recovery)$"))'
readonly working="(.State == \"streaming\" or ($working_leader) or (.Tags.nostream and .State == \"in archive recovery\"))"

die() {
  echo "Error: $*" >&2
  exit 1
}

# Usage: call_api PATH [CURL_OPTION...]
call_api() {
  curl --fail --no-progress-meter --retry 5 --cacert $account/ca.crt \
    --header @<(printf 'Authorization: Bearer %s' "$(<$account/token)") \
    "https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT/$1" "${@:2}"
}

# Usage: wait_for SECONDS COMMAND...
wait_for() {
  local deadline=$((SECONDS + $1))
  until "${@:2}"; do
    ((SECONDS < deadline)) || return 1
    sleep 1
  done
}

# Usage: retry COMMAND... Tries the command up to three times, so it must be safe to repeat. A request of haagentctl to
# the API server times out after five seconds, and one such timeout must not fail the installation or the upgrade.
retry() { "$@" || "$@" || "$@"; }

# Usage: list_members JQ_CONDITION [JQ_OUTPUT]
list_members() { retry haagentctl list --extended --format json | jq --raw-output ".[] | select($1) | ${2:-.Member}"; }
find_leader() { list_members "$working_leader"; }

# The record of a lost member says "streaming" until it expires, so each member must also respond. The request has no
# credentials, and the response no content that is used.
list_working() {
  local name host scheme=http
  [[ ! -e /etc/tls/ca.crt ]] || scheme=https
  list_members "$working" '"\(.Member) \(.Host)"' | while read -r name host; do
    ! curl --fail --silent --insecure --max-time 5 --output /dev/null "$scheme://${host%:*}:8008/health" || echo "$name"
  done
}

# Usage: list_names COUNT. Prints the names of the first COUNT members, sorted for comm.
list_names() { seq --format "$release-%g" 0 $(($1 - 1)) | sort; }

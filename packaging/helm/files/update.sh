#!/bin/bash
# Usage: update.sh RELEASE TIMEOUT_SECONDS [backup]
#
# Runs after each installation, upgrade and rollback. It applies dynamicConfig, replaces the outdated Pods with the
# leader's last, and restarts the members that need it. A setting with which a member does not start is undone.
set -euo pipefail

readonly release=$1 timeout=$2 account=/var/run/secrets/kubernetes.io/serviceaccount
namespace=$(<$account/namespace)
readonly pods=api/v1/namespaces/$namespace/pods

# How long to wait for all members if no Pod has to be replaced. It is less than Helm's default timeout.
readonly start_timeout=180

# The leader of a standby cluster streams, or reads an archive.
readonly working_leader='(.Role | test("Leader")) and (.State | test("^(running|streaming|in archive recovery)$"))'
readonly stalled_replica='.Role == "Replica" and (.State | test("^(starting|running|in archive recovery)$"))'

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

read_statefulset() {
  statefulset=$(call_api "apis/apps/v1/namespaces/$namespace/statefulsets/$release") &&
    jq --exit-status '.status.observedGeneration == .metadata.generation' <<<"$statefulset" >/dev/null
}

# Usage: list_outdated [JQ_CONDITION]. Prints the Pods that have an earlier template, and that are not being deleted.
list_outdated() {
  local selector="app.kubernetes.io/name=haagent,cluster-name=$release,controller-revision-hash!=$revision"
  call_api "$pods" --get --data-urlencode "labelSelector=$selector" |
    jq --raw-output ".items[] | select(.metadata.deletionTimestamp == null and (${1:-true})) | .metadata.name"
}

# Usage: list_members JQ_CONDITION
list_members() { haagentctl list --extended --format json | jq --raw-output ".[] | select($1) | .Member"; }
find_leader() { list_members "$working_leader"; }
list_working() { list_members ".State == \"streaming\" or ($working_leader)"; }

is_healthy() { [[ -n $(find_leader) ]] && (($(list_working | wc -l) == replicas)); }
has_configuration() { previous=$(haagentctl show-config 2>/dev/null); }
get_postgresql_section() { sed --quiet '/^postgresql:/,/^[a-z]/p' <<<"$1"; }
has_changed_postgresql() { [[ $(get_postgresql_section "$written") != "$(get_postgresql_section "$previous")" ]]; }

undo_and_fail() {
  if [[ $written != "$previous" && $(haagentctl show-config) == "$written" ]]; then
    haagentctl edit-config --replace - --force --quiet --reason Helm <<<"$previous"
    die "$* The change of dynamicConfig is undone."
  fi
  die "$*"
}

# Usage: is_ready_with_new_template POD
is_ready_with_new_template() {
  [[ -z $(list_members ".Member == \"$1\" and .State == \"start failed\"") ]] ||
    undo_and_fail "PostgreSQL does not start in $1. See 'kubectl logs $1'."
  call_api "$pods/$1" 2>/dev/null | jq --exit-status --arg revision "$revision" '
    .metadata.labels["controller-revision-hash"] == $revision
    and any(.status.conditions[]?; .type == "Ready" and .status == "True")' >/dev/null
}

is_replaced() { is_ready_with_new_template "$1" && is_healthy; }

delete_pod() {
  echo "Replacing $1"
  call_api "$pods/$1" --request DELETE --output /dev/null
}

# Usage: replace_pod POD CONDITION
replace_pod() {
  delete_pod "$1"
  wait_for "$timeout" "$2" "$1" || undo_and_fail "$1 has not returned. See 'kubectl describe pod $1'."
}

# If the agent or PostgreSQL does not start in a Pod, the earlier template may be the cause, and must not hold up its
# correction. A member in any other state may be in an election, a base backup or a restore, and is left alone.
replace_failed_pods() {
  local pod failed
  failed=$(list_members '.State == "start failed"' 2>/dev/null) || true # The cluster may not exist yet.
  for pod in $(list_outdated); do
    ! grep --quiet --line-regexp --fixed-strings "$pod" <<<"$failed" || delete_pod "$pod"
  done
  for pod in $(list_outdated 'any(.status.containerStatuses[]?; .name == "postgresql" and .started) | not'); do
    delete_pod "$pod"
  done
}

repair_and_check() {
  is_healthy && return
  replace_failed_pods
  return 1
}

# Replaces the outdated Pods of replicas that are not streaming, because the old Pod template may be the cause. A member
# that is listed as a synchronous standby is left alone. The others may still serve reads, so only one is replaced at a
# time.
replace_stalled_replicas() {
  local pod
  for pod in $(list_outdated); do
    [[ -n $(find_leader) && -n $(list_members ".Member == \"$pod\" and $stalled_replica") ]] || continue
    replace_pod "$pod" is_ready_with_new_template
  done
}

replace_pods() {
  local outdated pod
  while outdated=$(list_outdated) || exit 1; [[ -n $outdated ]]; do
    wait_for 30 repair_and_check || replace_stalled_replicas
    wait_for "$timeout" repair_and_check ||
      undo_and_fail 'No Pod is replaced while a member is down. Repair it or delete its Pod, and upgrade again.'
    outdated=$(list_outdated)
    [[ -n $outdated ]] || break
    pod=$(grep --invert-match --line-regexp --fixed-strings "$(find_leader)" <<<"$outdated" | tail -n 1) || true
    if [[ -z $pod ]] && ((replicas > 1)); then
      # A replica that has just started needs a moment to become the synchronous standby.
      wait_for 60 haagentctl switchover --force --reason Helm || undo_and_fail 'The leader could not hand over.'
      continue
    fi
    replace_pod "${pod:-$outdated}" is_replaced
  done
}

restart_members() {
  local output pending
  output=$(haagentctl rollout --force --reason Helm 2>&1) && echo "$output" && return
  echo "$output"
  ! grep --quiet --line-regexp Checks: <<<"$output" || undo_and_fail 'The rollout has failed.'

  # A pause or a member that is down prevents a rollout, but most settings need only a reload.
  sleep 20
  pending=$(list_members 'has("Pending restart")')
  [[ -z $pending ]] || die "The settings are saved, but these members need a restart: ${pending//$'\n'/ }."
}

wait_for 60 read_statefulset || die "The StatefulSet $release has not been updated."
revision=$(jq --raw-output .status.updateRevision <<<"$statefulset")
replicas=$(jq .spec.replicas <<<"$statefulset")

# The first leader writes the configuration, which can take hours if it restores a backup.
if ! has_configuration; then
  ((replicas > 0)) || exit 0
  echo "Waiting for the first leader. See 'kubectl logs $release-0'."
  until has_configuration; do
    replace_failed_pods
    sleep 2
  done
fi

# The replacement of a Pod would stop its server, and a paused agent would not start it again.
outdated=$(list_outdated)
if [[ -n $outdated ]] && grep --quiet --line-regexp 'pause: true' <<<"$previous"; then
  die "The cluster is paused. Run 'haagentctl resume', and upgrade again."
fi

haagentctl edit-config --apply /etc/haagent/dynamic.yml --prune --force --quiet --reason Helm
written=$(haagentctl show-config)
((replicas > 0)) || exit 0

replace_pods
if ! wait_for $start_timeout is_healthy; then
  [[ -n $(find_leader) ]] || undo_and_fail "The cluster has no leader. Run 'haagentctl doctor' in a Pod."
  echo "Warning: Not all members are running. Run 'haagentctl doctor' in a Pod."
fi

if has_changed_postgresql || [[ -n $(list_members 'has("Pending restart")') ]]; then
  restart_members
fi

if [[ ${3:-} == backup ]]; then
  backups=$(haagentctl backup list --format json | jq length)
  ((backups == 0)) || exit 0
  haagentctl backup create --force --reason Helm ||
    die 'The first backup has failed. If the repository holds an earlier cluster of this name, set another repo1-path.'

  # The cluster works even if, for example, its volume has no room for the test.
  haagentctl backup verify --force --reason Helm ||
    echo "Warning: The first restore test has failed. Run 'haagentctl doctor' in a Pod."
fi

#!/bin/bash
# Usage: update.sh RELEASE TIMEOUT_SECONDS [backup]
#
# Runs after each installation, upgrade and rollback. It applies dynamicConfig, replaces the outdated Pods with the
# leader's last, and restarts the members that need it. A setting with which a member does not start is undone.
source "${0%/*}/common.sh"

readonly timeout=$2 pods=api/v1/namespaces/$namespace/pods
readonly member_labels=app.kubernetes.io/name=haagent,cluster-name=$release
readonly stalled_replica='.Role == "Replica" and (.State | test("^(starting|running|in archive recovery)$"))'

# How many seconds a known obstacle may last. Both are less than Helm's default timeout.
readonly obstacle_timeout=180 reinit_timeout=45
next_report=30

read_statefulset() {
  statefulset=$(call_api "apis/apps/v1/namespaces/$namespace/statefulsets/$release") &&
    jq --exit-status '.status.observedGeneration == .metadata.generation' <<<"$statefulset" >/dev/null
}

# Usage: list_outdated [JQ_CONDITION]. Prints the Pods that have an earlier template, and that are not being deleted.
list_outdated() {
  call_api "$pods" --get --data-urlencode "labelSelector=$member_labels,controller-revision-hash!=$revision" |
    jq --raw-output ".items[] | select(.metadata.deletionTimestamp == null and (${1:-true})) | .metadata.name"
}

list_missing() { comm -23 <(list_names "$replicas") <(list_working | sort); }
is_healthy() { [[ -z $(list_missing) && -n $(find_leader) ]]; }

# PostgreSQL also reports "streaming" for a moment during an attempt that fails.
stays_healthy() { is_healthy && sleep 2 && is_healthy; }

has_configuration() { previous=$(haagentctl show-config 2>/dev/null); }
is_paused() { grep --quiet --line-regexp 'pause: true' <<<"$previous"; }
get_postgresql_section() { sed --quiet '/^postgresql:/,/^[a-z]/p' <<<"$1"; }
has_changed_postgresql() { [[ $(get_postgresql_section "$written") != "$(get_postgresql_section "$previous")" ]]; }

# Restores the previous configuration. Fails if the current one cannot be read, or if someone else has changed it.
restore_previous() {
  case $(haagentctl show-config) in
    "$previous") true ;; # An earlier attempt may have succeeded although it timed out.
    "$written") haagentctl edit-config --replace - --force --quiet --reason Helm <<<"$previous" ;;
    *) false ;;
  esac
}

undo_and_fail() {
  [[ $written != "$previous" ]] || die "$*"
  ! retry restore_previous || die "$* The change of dynamicConfig is undone."
  die "$* The change of dynamicConfig may still be in force, because the configuration has been edited since or" \
    "could not be restored. Check it with 'haagentctl show-config'."
}

# A pending Pod is no obstacle, because an autoscaler may be adding a node.
list_pending() {
  call_api "$pods" --get --data-urlencode "labelSelector=$member_labels" | jq --raw-output '.items[]
    | .metadata.name as $name | .status.conditions[]? | select(.reason == "Unschedulable")
    | "\($name) is pending: \(.message) Each member needs a volume and its own node. For a trial with fewer nodes,"
      + " uninstall the release, and install it with antiAffinity.required=false."'
}

# Helm prints the Job's log if its own timeout expires first, so the log must name the cause by then.
report_wait() {
  ((SECONDS >= next_report)) || return 0
  next_report=$((SECONDS + 60))
  echo "Waiting for $(list_missing 2>/dev/null | xargs). See 'kubectl describe pod NAME' and 'kubectl logs NAME'."
  list_pending || true
}

# Prints why members do not work, as far as their agents know.
list_obstacles() {
  ! is_paused || echo "The cluster is paused, so no agent starts PostgreSQL. Run 'haagentctl resume'."
  list_members "($working | not) and (.Problem or (.State | test(\"^(running|in archive recovery)$\")))" \
    '"\(.Member) is \(.State), but does not stream. \(.Problem // "")"'

  # The agent names no command for a fault that it knows only from PostgreSQL's log.
  list_members "($working | not) and (.Problem // \"\" | contains(\"[wal_unusable]\"))" |
    sed "s/.*/To reinitialize &, run 'haagentctl reinit $release & --from-leader' in a Pod./"
}

# Usage: wait_for_members COMMAND... Waits while a base backup runs or a member catches up, and otherwise until a
# timeout. A member whose agent asks for a reinitialization will not recover by itself.
wait_for_members() {
  local since=$SECONDS limit obstacles name lag
  local -A least_lag=()
  local copying='.State == "creating replica" and (.Problem // "" | contains("[repair_failing]") | not)'
  until "$@"; do
    [[ -z $(list_members "$copying") ]] || since=$SECONDS least_lag=()
    while read -r name lag; do
      ((lag >= ${least_lag[$name]:-lag + 1})) || least_lag[$name]=$lag since=$SECONDS
    done < <(list_members "($working | not) and .\"Replay Lag\"" '"\(.Member) \(."Replay Lag")"')

    obstacles=$(list_obstacles) || obstacles= # A slow API server is no reason to stop waiting.
    case $obstacles in
      '') limit=$timeout ;;
      *'haagentctl reinit'*) limit=$reinit_timeout ;;
      *) limit=$obstacle_timeout ;;
    esac
    if ((SECONDS - since >= limit || SECONDS - since >= timeout)); then
      list_pending
      echo "$obstacles"
      return 1
    fi
    report_wait
    sleep 1
  done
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
  wait_for_members "$2" "$1" || undo_and_fail "$1 has not returned. See 'kubectl describe pod $1'."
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
  local outdated leader pod
  while outdated=$(list_outdated) || exit 1; [[ -n $outdated ]]; do
    wait_for 30 repair_and_check || replace_stalled_replicas
    wait_for_members repair_and_check ||
      undo_and_fail 'No Pod is replaced while a member is down. Repair it or delete its Pod, and upgrade again.'
    outdated=$(list_outdated)
    [[ -n $outdated ]] || break

    # If the leader is unknown, check the cluster again. Otherwise its Pod could be deleted without a switchover.
    leader=$(find_leader) || leader=
    [[ -n $leader ]] || continue
    pod=$(grep --invert-match --line-regexp --fixed-strings "$leader" <<<"$outdated" | tail -n 1) || true
    if [[ -z $pod ]] && ((replicas > 1)); then
      # A replica that has just started needs a moment to become the synchronous standby.
      wait_for 60 haagentctl switchover --force --reason Helm || undo_and_fail 'The leader could not hand over.'
      continue
    fi
    replace_pod "${pod:-$outdated}" is_replaced
  done
}

check_leader() {
  local leader
  leader=$(find_leader) # If the cluster cannot be read, the Job fails here without reverting the configuration.
  [[ -n $leader ]] || undo_and_fail 'The cluster has no leader. If you have lowered replicas, return to the' \
    "previous number. Otherwise run 'haagentctl doctor' in a Pod."
}

restart_members() {
  local output pending
  output=$(haagentctl rollout --force --reason Helm 2>&1) && echo "$output" && return
  echo "$output"
  ! grep --quiet --line-regexp Checks: <<<"$output" || undo_and_fail 'The rollout has failed.'

  # A pause prevents a rollout, but most settings need only a reload.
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
    report_wait
    sleep 2
  done
fi

# The replacement of a Pod would stop its server, and a paused agent would not start it again.
outdated=$(list_outdated)
if [[ -n $outdated ]] && is_paused; then
  die "The cluster is paused. Run 'haagentctl resume', and upgrade again."
fi

retry haagentctl edit-config --apply /etc/haagent/dynamic.yml --prune --force --quiet --reason Helm
written=$(retry haagentctl show-config)
((replicas > 0)) || exit 0

replace_pods
if [[ -z ${IS_UPGRADE:-} ]]; then
  # After a failed rollback, Helm refuses every upgrade, even one that would repair the member.
  wait_for $obstacle_timeout is_healthy || echo "Warning: These members do not stream: $(list_missing | xargs)."
  check_leader
elif ! wait_for_members stays_healthy; then
  check_leader
  ! has_changed_postgresql || [[ -z $(list_members '.State == "start failed"') ]] ||
    undo_and_fail 'PostgreSQL does not start in all members.'
  die "The settings are saved, but these members do not stream: $(list_missing | xargs)." \
    "Repair them as the lines above or 'haagentctl doctor' in a Pod advise, and upgrade again."
fi

awaiting_restart=$(list_members 'has("Pending restart")')
if has_changed_postgresql || [[ -n $awaiting_restart ]]; then
  restart_members
fi

if [[ ${3:-} == backup ]]; then
  backups=$(retry haagentctl backup list --format json | jq length)
  ((backups == 0)) || exit 0
  haagentctl backup create --force --reason Helm ||
    die 'The first backup has failed. If the repository holds an earlier cluster of this name, set another repo1-path.'

  # The cluster works even if, for example, its volume has no room for the test.
  haagentctl backup verify --force --reason Helm ||
    echo "Warning: The first restore test has failed. Run 'haagentctl doctor' in a Pod."
fi

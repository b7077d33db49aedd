#!/bin/bash
# Usage: prepare.sh RELEASE REPLICAS endpoints|configmaps passwords|"" DNS_NAMES|""
#
# Runs before each installation, upgrade and rollback. It refuses an unsafe removal of members, and creates the missing
# objects that must outlive the release. A template cannot do either, because a tool that only renders the chart shows it
# no existing object.
source "${0%/*}/common.sh"
umask 077
cd /tmp

readonly wanted=$2 core=api/v1/namespaces/$namespace

# Usage: find_object PATH NAME. Prints nothing if the object does not exist, and fails if that is unknown.
find_object() { call_api "$1?fieldSelector=metadata.name=$2" | jq '.items[]'; }

# Usage: extract SECRET_JSON KEY
extract() { jq --raw-output --arg key "$2" '.data[$key] // "" | @base64d' <<<"$1"; }

# Usage: encode FILE... Prints the field "data" of a Secret.
encode() { for file; do jq --raw-input --slurp --arg key "${file##*/}" '{($key): @base64}' "$file"; done | jq --slurp add; }

# Usage: create_secret SUFFIX TYPE FILE... The API server refuses to replace an existing Secret.
# The Secret has no label app.kubernetes.io/instance, because Argo CD prunes what has that label and is not rendered.
create_secret() {
  encode "${@:3}" | jq --arg release "$release" --arg name "$release-$1" --arg type "$2" '{type: $type, data: .,
      metadata: {name: $name, labels: {"app.kubernetes.io/name": "haagent", "cluster-name": $release}}}' |
    call_api "$core/secrets" --header 'Content-Type: application/json' --data @- --output /dev/null
  echo "Created the Secret $release-$1"
}

# Kubernetes may delete Endpoints that have no Service, and always deletes them together with their Service. These
# Services are therefore no part of the release: an uninstallation, a rollback or a pruning would erase the state.
protect_state() {
  local name service
  for name in "$release"-{config,sync,failover}; do
    service=$(find_object "$core/services" "$name")
    [[ -z $service ]] || continue
    # The members can do without it, so an exhausted quota must not prevent an upgrade.
    jq --null-input --arg release "$release" --arg name "$name" '{spec: {clusterIP: "None"},
        metadata: {name: $name, labels: {"app.kubernetes.io/name": "haagent", "cluster-name": $release}}}' |
      call_api "$core/services" --header 'Content-Type: application/json' --data @- --output /dev/null ||
      echo "Warning: could not create the Service $name. Check the namespace's quota of Services." >&2
  done
}

patch_certificate() {
  call_api "$core/secrets/$release-tls" --request PATCH --header 'Content-Type: application/merge-patch+json' \
    --data @- --output /dev/null
}

# Usage: has_leader_in NAMES
has_leader_in() {
  local leader
  leader=$(find_leader) && [[ -n $leader ]] && grep --quiet --line-regexp --fixed-strings "$leader" <<<"$1"
}

# Only working members count. One that is pending or down must not prevent the return to an earlier number.
check_removal() {
  local working_now kept removed down
  working_now=$(list_working | sort)
  kept=$(comm -12 <(list_names "$wanted") - <<<"$working_now")
  removed=$(comm -13 <(list_names "$wanted") - <<<"$working_now")
  down=$(comm -23 <(list_names "$wanted") - <<<"$working_now" | xargs)
  if [[ -z $removed ]]; then
    has_leader_in "$kept" || die 'No member is removed while no other member leads, because it may have the newest data.'
    return
  fi

  # Parallel management stops all surplus Pods at once, which could be the leader and its synchronous standby.
  (($(wc -w <<<"$removed") == 1)) || die "replicas cannot drop from $present to $wanted at once. Remove one member at a time."
  [[ -z $down ]] || (($(wc -w <<<"$kept") >= 2)) ||
    die "$removed is not removed while these members are down: $down. Repair them first."
  has_leader_in "$kept" && return
  wait_for 30 haagentctl switchover --leader "$removed" --force --reason Helm >/dev/null || true # The next line checks it.
  wait_for 10 has_leader_in "$kept" || die "$removed is not removed, because no other member has become the leader."
}

create_passwords() {
  local secret claim key
  secret=$(find_object "$core/secrets" "$release-passwords")
  [[ -z $secret ]] || return 0

  # "kubectl apply" creates the StatefulSet together with this Job, so only an older claim can hold data.
  claim=$(find_object "$core/persistentvolumeclaims" "data-$release-0" | jq --raw-output .metadata.creationTimestamp)
  if [[ -n $state || (-n $claim && $claim < $(jq --raw-output '.metadata.creationTimestamp // "9"' <<<"$members")) ]]; then
    die "The volumes or the state of $release exist, but the Secret $release-passwords does not, and new passwords" \
      'would not match the data. Restore the Secret, or set existingSecret.'
  fi
  mkdir passwords
  for key in superuser replication restapi pgbouncer app; do openssl rand -hex 16 | tr -d '\n' >passwords/$key; done
  create_secret passwords Opaque passwords/*
}

# Usage: generate DIRECTORY COMMON_NAME OPENSSL_OPTION...
generate() {
  openssl genpkey -quiet -algorithm RSA -out "$1/tls.key"
  openssl req -x509 -config /dev/null -days 3650 -key "$1/tls.key" -out "$1/tls.crt" -subj "/CN=$2" \
    -addext subjectKeyIdentifier=hash "${@:3}"
}

# Usage: issue_certificate DNS_NAMES
issue_certificate() {
  generate . "$release" -CA ca/tls.crt -CAkey ca/tls.key -addext "subjectAltName=DNS:${1//,/,DNS:}" \
    -addext basicConstraints=critical,CA:FALSE -addext keyUsage=critical,digitalSignature,keyEncipherment \
    -addext extendedKeyUsage=serverAuth,clientAuth -addext authorityKeyIdentifier=keyid
}

# Usage: create_certificate DNS_NAMES
create_certificate() {
  local ca certificate lacking
  ca=$(find_object "$core/secrets" "$release-ca")
  certificate=$(find_object "$core/secrets" "$release-tls")
  mkdir ca
  extract "$ca" tls.crt >ca/tls.crt
  extract "$ca" tls.key >ca/tls.key

  if [[ -n $certificate ]]; then
    extract "$certificate" tls.crt >present.crt
    lacking=$(comm -23 <(tr , '\n' <<<"$1" | sort -u) \
      <(openssl x509 -in present.crt -noout -ext subjectAltName | grep -oP 'DNS:\K[^,]+' | sort -u))
    [[ -n $lacking ]] || return 0
    openssl verify -no_check_time -trusted ca/tls.crt present.crt &>/dev/null ||
      die "The certificate in $release-tls lacks ${lacking//$'\n'/ }, and its CA is not in the Secret $release-ca."
    issue_certificate "$1"
    encode tls.crt tls.key | jq '{data: .}' | patch_certificate
    return
  fi

  if [[ -z $ca ]]; then
    (($(jq '.status.readyReplicas // 0' <<<"$members") == 0)) ||
      die "The Secret $release-ca is missing, and the running members and their clients would reject a new CA." \
        'Restore the Secret. For a new CA, uninstall the release, and install it again.'
    generate ca "$release CA" -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign
    create_secret ca kubernetes.io/tls ca/*
  fi
  issue_certificate "$1"
  cp ca/tls.crt ca.crt
  create_secret tls kubernetes.io/tls ca.crt tls.crt tls.key
}

members=$(find_object "apis/apps/v1/namespaces/$namespace/statefulsets" "$release" | jq --slurp '.[0]')
present=$(jq '.spec.replicas // 0' <<<"$members")

# The first member that initializes its data creates this object.
state=$(find_object "$core/$3" "$release-config")

[[ -z $state ]] || ((wanted == 0 || wanted >= present)) || check_removal
[[ $3 != endpoints ]] || protect_state
[[ -z $4 ]] || create_passwords
[[ -z $5 ]] || create_certificate "$5"

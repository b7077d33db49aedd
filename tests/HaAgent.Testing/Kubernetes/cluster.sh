#!/usr/bin/env bash
# Usage: cluster.sh DIRECTORY IMAGE_ARCHIVE...
#
# Runs a Kubernetes cluster with the nodes n1, n2 and n3 until it gets SIGTERM. It needs root, and the programs of
# Kubernetes, Helm and CoreDNS on the PATH. The cluster has its own namespaces, and no link to any other network.
# The file DIRECTORY/ready appears when it is usable. `DIRECTORY/enter COMMAND` runs a command beside the control plane,
# where `ip netns exec NODE` reaches the Services, and `ip link set NODE down` cuts a node off.
set -euo pipefail

readonly nodes=(1 2 3) controllers=(cpu cpuacct cpuset memory devices freezer blkio pids)

wait_for() {
  until "$@" &>/dev/null; do sleep 0.5; done
}

# Restarts a program when a test kills it. While the file NAME.off exists, the program stays down.
supervise() {
  while wait_for test ! -e "$1.off"; do
    "$@" >>"$1.log" 2>&1 || sleep 1
  done &
}

# Prints one new directory below each of this process's cgroups.
list_cgroups() {
  local hierarchy path
  while IFS=: read -r _ hierarchy path; do
    path=/sys/fs/cgroup/${hierarchy#name=}$path
    [[ ! -e $path/cgroup.procs ]] || echo "$path/${PWD##*/}-$1"
  done </proc/self/cgroup
}

write_credentials() {
  openssl genrsa -out account.key 2048
  openssl req -x509 -key account.key -out server.crt -subj /CN=kubernetes \
    -addext subjectAltName=IP:10.77.0.1,IP:10.96.0.1
  echo 'admin,admin,1,system:masters' >tokens.csv
  cat >kubeconfig <<END
{apiVersion: v1, kind: Config, current-context: test, users: [{name: admin, user: {token: admin}}],
 clusters: [{name: test, cluster: {server: "https://10.77.0.1:6443", certificate-authority: $PWD/server.crt}}],
 contexts: [{name: test, context: {cluster: test, user: admin}}]}
END
  sed -i '1i ---' kubeconfig
}

start_control_plane() {
  cat >audit.yaml <<END
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [ResponseStarted, ResponseComplete]
rules: [{level: Metadata, userGroups: ["system:serviceaccounts"]}]
END
  printf '.:53 {\n bind 10.77.0.1\n kubernetes cluster.local {\n kubeconfig %s test\n }\n}\n' "$KUBECONFIG" >Corefile
  supervise etcd --data-dir /run/etcd
  supervise kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=10.77.0.1 --advertise-address=10.77.0.1 \
    --tls-cert-file=server.crt --tls-private-key-file=account.key --token-auth-file=tokens.csv \
    --authorization-mode=RBAC --service-account-key-file=account.key --service-account-signing-key-file=account.key \
    --service-account-issuer=https://kubernetes.default.svc --service-cluster-ip-range=10.96.0.0/24 \
    --kubelet-preferred-address-types=InternalIP --audit-policy-file=audit.yaml --audit-log-path=audit.log
  wait_for kubectl get --raw /readyz
  supervise kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 \
    --flex-volume-plugin-dir=flex --root-ca-file=server.crt --service-account-private-key-file=account.key
  supervise kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
  supervise coredns
}

print_volumes() {
  cat <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
END
  local name
  for name in n{1..3}-{1..40}; do
    mkdir -p "volumes/$name"
    cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $name}
spec:
  {storageClassName: local, capacity: {storage: 100Gi}, accessModes: [ReadWriteOnce], local: {path: $PWD/volumes/$name},
   nodeAffinity: {required: {nodeSelectorTerms: [
     {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [${name%-*}]}]}]}}}
END
  done
}

start_node() {
  local node=n$1 other cgroup
  ip netns add "$node"
  ip link add "$node" master nodes up type veth peer eth0 netns "$node"
  ip -n "$node" -batch - <<<"link set lo up
    link set eth0 up
    address add 10.77.0.1$1/24 dev eth0
    route add default via 10.77.0.1"
  ip route add "10.244.$1.0/24" via "10.77.0.1$1"
  for other in "${nodes[@]}"; do
    ((other == $1)) || ip -n "$node" route add "10.244.$other.0/24" via "10.77.0.1$other"
  done
  for cgroup in $(list_cgroups "$node"); do
    mkdir -p "$cgroup"
    [[ $cgroup != */cpuset/* ]] || cp "$cgroup"/../cpuset.{cpus,mems} "$cgroup"
    echo 0 >"$cgroup/cgroup.procs"
  done
  mkdir -p "$node"/{lib,log,cni}
  cd "$node"
  exec nsenter --net="/run/netns/$node" unshare -Cmpuif --mount-proc --kill-child "$0" run_node "$@"
}

isolate_node() {
  local name setting version
  version=$(stat --file-system --format %T /sys/fs/cgroup)
  mount -t tmpfs tmpfs /run
  mount --bind lib /var/lib
  mount --bind log /var/log
  umount --recursive /sys
  mount -t sysfs sysfs /sys
  mount -o remount,bind,ro /sys
  [[ $version == tmpfs ]] || { echo 'The nodes need cgroup v1.' >&2 && exit 1; }
  mount -t tmpfs tmpfs /sys/fs/cgroup
  mount --mkdir -t cgroup -o none,name=systemd cgroup /sys/fs/cgroup/systemd
  for name in "${controllers[@]}"; do
    mount --mkdir -t cgroup -o "$name" cgroup "/sys/fs/cgroup/$name"
  done

  # The kubelet would change these settings for the whole host, so it gets private files instead.
  for name in vm kernel fs; do
    mount --bind -o ro "/proc/sys/$name" "/proc/sys/$name"
  done
  for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
    name=${setting%=*}
    echo "${setting#*=}" >"/run/${name#*/}"
    mount --bind "/run/${name#*/}" "/proc/sys/$name"
  done
  mount --make-rshared /
  echo 1 >/proc/sys/net/ipv4/ip_forward
}

run_node() {
  hostname "n$1"
  isolate_node
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:test"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni" }
END
  cat >cni/10.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
 "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "10.244.$1.0/24"}}]}
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
failSwapOn: false
oomScoreAdj: 0
makeIPTablesUtilChains: false
resolvConf: ""
clusterDNS: [10.77.0.1]
clusterDomain: cluster.local
volumePluginDir: $PWD/flex
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
END
  supervise containerd --config containerd.toml
  wait_for ctr version
  local image
  for image in "${@:2}"; do
    ctr --namespace k8s.io images import "$image"
  done
  supervise kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "10.77.0.1$1"
  supervise kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode=nftables --cluster-cidr=10.244.0.0/16 \
    --conntrack-max-per-core=0 --oom-score-adj=0
  wait
}

run_cluster() {
  mount -t tmpfs tmpfs /run
  ip link set lo up
  ip link add nodes address 02:00:00:00:00:01 up type bridge
  ip address add 10.77.0.1/24 dev nodes
  write_credentials
  local number
  for number in "${nodes[@]}"; do
    start_node "$number" "$@" &
  done
  start_control_plane
  print_volumes | kubectl create --validate=false --filename - >/dev/null
  wait_for kubectl wait --for condition=Ready "${nodes[@]/#/node/n}"
  touch ready
  wait
}

stop_cluster() {
  pkill -KILL --parent "$1" || true
  wait
  local number
  for number in "${nodes[@]}"; do
    list_cgroups "n$number" | xargs -I CGROUP find CGROUP -depth -type d -delete
  done
}

main() {
  cd "$1"
  export KUBECONFIG=$PWD/kubeconfig HOME=$PWD
  unshare -nmpuif --mount-proc --kill-child "$0" run_cluster "${@:2}" &
  trap 'stop_cluster $!' EXIT
  wait_for pgrep --parent $!
  printf '#!/bin/sh\nexec nsenter --target %s -n -m -p env --chdir "$PWD" HOME=%q KUBECONFIG=%q PATH=%q "$@"\n' \
    "$(pgrep --parent $!)" "$HOME" "$KUBECONFIG" "$PATH" >enter
  chmod +x enter
  wait
}

if [[ $1 == run_* ]]; then "$@"; else main "$@"; fi

# shellcheck shell=sh
# Lets root use etcdctl.
export ETCDCTL_ENDPOINTS=https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379
export ETCDCTL_CACERT=/etc/ssl/demo/ca.crt ETCDCTL_CERT=/etc/ssl/demo/host.crt ETCDCTL_KEY=/etc/ssl/demo/host.key

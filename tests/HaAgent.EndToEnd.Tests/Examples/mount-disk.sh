#!/bin/bash
# Mounts the root file system of a test host at DISK/root, and then executes a command. The host has the programs of
# this machine, but none of its data and none of its services. All changes stay in DISK, so they survive a power-off.
#
# Usage, as root and in a new mount namespace: mount-disk.sh DISK COMMAND...
set -euo pipefail
disk=$1
root=$disk/root
shift

install_system() {
  mkdir -p "$root"/{root,var/lib,var/log,var/spool,var/tmp}
  ln -s usr/bin usr/sbin usr/lib usr/lib64 "$root"
  ln -s ../run "$root/var/run"

  # The packages of the components have created these directories.
  local directory
  for directory in /var/lib/{etcd,haproxy,pgbackrest,postgresql} /var/{log,spool}/pgbackrest; do
    mkdir "$root$directory"
    chown --reference="$directory" "$root$directory"
    chmod --reference="$directory" "$root$directory"
  done

  rm -rf "${root:?}"/etc/{consul.d,fstab,haagent,hostname,hosts,machine-id,resolv.conf,systemd,tmpfiles.d} \
    "$root"/usr/lib/systemd/{system-generators,system/*.wants} "$root"/usr/local/{bin,sbin}
  find "$root/usr/lib/tmpfiles.d" -type f ! -name 'postgresql*' ! -name 'haproxy*' -delete

  local wanted=$root/etc/systemd/system/sysinit.target.wants
  mkdir -p "$root/etc/haagent" "$wanted"
  ln -s /usr/lib/systemd/system/systemd-{journald,tmpfiles-setup}.service "$wanted"
  systemd-id128 new >"$root/etc/machine-id"
  printf '%s\n' '[Journal]' Storage=volatile RuntimeMaxUse=4M ForwardToConsole=yes >"$root/etc/systemd/journald.conf"
}

umask 022
for layer in etc usr; do
  mkdir -p "$root/$layer" "$disk/$layer"/{upper,work}
  mount -t overlay overlay -o "lowerdir=/$layer,upperdir=$disk/$layer/upper,workdir=$disk/$layer/work" "$root/$layer"
done
[[ -d $root/var ]] || install_system
exec "$@"

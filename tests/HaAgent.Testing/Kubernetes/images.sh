#!/usr/bin/env bash
# Usage: images.sh DIRECTORY DEBIAN_ROOT PATRONI_ROOT [EARLIER_RELEASE]
#
# Builds the project's image from the programs in artifacts/publish, and the image of a Pod's sandbox. The archives are
# DIRECTORY/haagent.tar, DIRECTORY/upgrade.tar with two versions of PostgreSQL, and DIRECTORY/pause.tar. The base image
# also has Patroni, which runs instead of HaAgent in each Pod whose name matches the variable PODS_WITH_PATRONI.
# If EARLIER_RELEASE names the build context of an earlier release, its image becomes DIRECTORY/earlier.tar.
set -euo pipefail

readonly directory=$1 debian=$2 patroni=$3 earlier=${4:-}
repository=$(realpath "$(dirname "$0")/../../..")
base=localhost/base-$(sha256sum <"$0" | cut -c1-8)
export BUILDAH_ISOLATION=chroot
case $(<"$debian/etc/debian_version") in
  12.*) previous_suite=bullseye versions='13 15' ;;
  *) previous_suite=bookworm versions='15 17' ;;
esac

buildah() {
  command buildah --root "$directory/storage" --runroot "$directory/run" --storage-driver overlay "$@"
}

build_base() {
  local container
  container=$(buildah from scratch)
  buildah add "$container" "$debian" /
  buildah run "$container" sh -c \
    'apt-get update && apt-get install --yes --no-install-recommends curl patroni procps python3-etcd && apt-get clean
     rm -r /usr/lib/python3/dist-packages/patroni* /var/lib/apt/lists/*'
  buildah add "$container" "$patroni/usr" /usr

  # The previous release has the older of the two versions of PostgreSQL.
  buildah run "$container" sh -c "echo deb http://deb.debian.org/debian $previous_suite main >>/etc/apt/sources.list"
  cat >wrapper <<'END'
#!/bin/bash
[[ $HOSTNAME =~ ${PODS_WITH_PATRONI:-^$} ]] || exec /usr/bin/haagent "$@"
for name in ${!PATRONI_*}; do
  [[ $name != *_PASSWORD_FILE ]] || export "${name%_FILE}=$(<"${!name}")"
done
exec patroni "$@"
END
  buildah add --chmod 755 "$container" wrapper /usr/local/bin/haagent
  buildah commit --rm "$container" "$base"
}

build_pause() {
  local container
  gcc -static -x c -o pause - <<'END'
#include <signal.h>
#include <unistd.h>
int main(void) { signal(SIGCHLD, SIG_IGN); signal(SIGTERM, _exit); for (;;) pause(); }
END
  container=$(buildah from scratch)
  buildah add "$container" pause /pause
  buildah config --entrypoint '["/pause"]' "$container"
  buildah commit --rm "$container" docker-archive:pause.tar:localhost/pause:test
}

mkdir -p "$directory"
cd "$directory"
rm -f earlier.tar haagent.tar upgrade.tar pause.tar
buildah inspect --type image "$base" &>/dev/null || build_base
build_pause
buildah build --layers --build-arg "BASE=$base" --file "$repository/packaging/container/Containerfile" \
  --tag haagent "$repository"
buildah push haagent docker-archive:haagent.tar:localhost/haagent:test
buildah build --layers --build-arg "BASE=$base" --build-arg "POSTGRESQL_VERSIONS=$versions" \
  --file "$repository/packaging/container/Containerfile" --tag upgrade "$repository"
buildah push upgrade docker-archive:upgrade.tar:localhost/haagent:upgrade
if [[ -n $earlier ]]; then
  buildah build --layers --build-arg "BASE=$base" --file "$earlier/packaging/container/Containerfile" \
    --tag earlier "$earlier"
  buildah push earlier docker-archive:earlier.tar:localhost/haagent:earlier
fi
buildah rmi --prune

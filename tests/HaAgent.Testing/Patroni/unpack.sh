#!/usr/bin/env bash
# Usage: unpack.sh DIRECTORY PACKAGES
#
# Unpacks the Patroni package of two Debian suites into DIRECTORY, and creates the commands DIRECTORY/SUITE/patroni and
# DIRECTORY/SUITE/patronictl. The script installs nothing and does not need root. It caches the downloaded packages in
# the directory PACKAGES. If it fails, the last line of standard error gives the reason.
set -euo pipefail

readonly directory=$1 packages=$2 suites=(sid bookworm)
readonly modules=usr/lib/python3/dist-packages
readonly dependencies=(
  python3-{urllib3,psycopg2,yaml,click,prettytable,psutil,dateutil,etcd,consul,kazoo,cdiff,pkg-resources,six}
)

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

# Downloads Patroni and those of its Python dependencies that are not installed.
download() {
  # Use private package lists. The modules come from this system's sources, so that they match its Python.
  # Only Patroni comes from the given suites.
  mkdir -p "$directory/state/lists/partial" "$directory/cache/archives/partial"
  [[ ! -e /etc/apt/sources.list ]] || cat /etc/apt/sources.list >"$directory/sources.list"
  local suite source='deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian'
  for suite in "${suites[@]}"; do
    # This system's own suite is already among its sources, and must keep its priority.
    ! grep --quiet --line-regexp "VERSION_CODENAME=$suite" /etc/os-release || continue
    printf '\n%s %s main\n' "$source" "$suite" >>"$directory/sources.list"
    printf 'Package: *\nPin: release n=%s\nPin-Priority: 1\n\n' "$suite" >>"$directory/preferences"
  done
  cat >"$directory/apt.conf" <<CONF
Dir::Etc::sourcelist "$directory/sources.list";
Dir::Etc::preferences "$directory/preferences";
Dir::State "$directory/state";
Dir::State::status "/var/lib/dpkg/status";
Dir::Cache "$directory/cache";
Debug::NoLocking "1";
APT::Sandbox::User "root";
Acquire::Languages "none";
Acquire::IndexTargets::deb::DEP-11::DefaultEnabled "false";
CONF
  export APT_CONFIG=$directory/apt.conf
  cd -- "$directory/cache/archives"
  apt-get --quiet update || return
  apt-get --quiet --yes --no-install-recommends --download-only install "${dependencies[@]}" || return
  mkdir -p "$directory/download/modules"
  echo "${dependencies[*]}" >"$directory/download/dependencies"
  find . -name '*.deb' -exec mv --target-directory "$directory/download/modules" {} +
  for suite in "${suites[@]}"; do
    mkdir "$directory/download/$suite"
    (cd -- "$directory/download/$suite" && apt-get --quiet download "patroni/$suite") || return
  done
  rm -rf -- "$packages"
  mv -- "$directory/download" "$packages"
}

is_cached() {
  grep --quiet --no-messages --fixed-strings --line-regexp "${dependencies[*]}" "$packages/dependencies" || return
  local suite
  for suite in "${suites[@]}"; do
    compgen -G "$packages/$suite/patroni_*.deb" >/dev/null || return
  done
}

# unpack NAME: unpacks the packages in PACKAGES/NAME into DIRECTORY/NAME.
unpack() {
  mkdir -p "$directory/$1/$modules"
  find "$packages/$1" -name '*.deb' -exec dpkg-deb --extract {} "$directory/$1" ';'
  # Compile the modules as an installation would. Otherwise every start of Patroni would compile them.
  /usr/bin/python3 -m compileall -q "$directory/$1/$modules"
}

command -v apt-get >/dev/null || fail 'apt-get is not available on this system.'
[[ -x /usr/bin/python3 ]] || fail '/usr/bin/python3 does not exist.'
mkdir -p -- "$(dirname -- "$packages")"
is_cached || download >&2 || fail 'the Debian packages could not be downloaded.'

unpack modules
for suite in "${suites[@]}"; do
  unpack "$suite"
  path=$directory/$suite/$modules:$directory/modules/$modules
  for program in patroni patronictl; do
    script=$directory/$suite/usr/bin/$program
    printf '#!/bin/sh\nPYTHONPATH=%s exec /usr/bin/python3 %s "$@"\n' "${path@Q}" "${script@Q}" \
      >"$directory/$suite/$program"
    chmod 755 "$directory/$suite/$program"
  done
done
"$directory/${suites[0]}/patroni" --version >&2 || {
  rm -rf -- "$packages" # the next run downloads the packages again
  fail "the Debian package does not run with this system's Python."
}

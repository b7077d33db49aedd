#!/usr/bin/env bash
# Usage: patroni.sh DIRECTORY PACKAGES
#
# Unpacks Debian's newest Patroni into DIRECTORY for the benchmark, and creates the commands DIRECTORY/patroni and
# DIRECTORY/patronictl. The script installs nothing and does not need root. It caches the downloaded packages in the
# directory PACKAGES. If it fails, the last line of standard error gives the reason.
set -euo pipefail

readonly directory=$1 packages=$2
readonly modules=$directory/root/usr/lib/python3/dist-packages

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

# Downloads Patroni and those of its Python dependencies that are not installed.
download() {
  # Use private package lists. The modules come from this system's sources, so that they match its Python.
  # Only Patroni comes from Debian sid.
  mkdir -p "$directory/state/lists/partial" "$directory/cache/archives/partial"
  {
    [[ ! -e /etc/apt/sources.list ]] || cat /etc/apt/sources.list
    printf '\ndeb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian sid main\n'
  } >"$directory/sources.list"
  printf 'Package: *\nPin: release n=sid\nPin-Priority: 1\n' >"$directory/preferences"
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
  apt-get --quiet update &&
    apt-get --quiet --yes --no-install-recommends --download-only install \
      python3-{urllib3,psycopg2,yaml,click,prettytable,psutil,dateutil,etcd,cdiff} &&
    apt-get --quiet download patroni/sid &&
    mkdir -p "$packages" &&
    cp ./*.deb "$packages"
}

command -v apt-get >/dev/null || fail 'apt-get is not available on this system.'
[[ -x /usr/bin/python3 ]] || fail '/usr/bin/python3 does not exist.'
compgen -G "$packages/patroni_*.deb" >/dev/null || download >&2 || fail 'the Debian package could not be downloaded.'

mkdir -p "$directory/root"
for package in "$packages"/*.deb; do
  dpkg-deb --extract "$package" "$directory/root"
done
# Compile the modules as an installation would. Otherwise every start of Patroni would compile them.
/usr/bin/python3 -m compileall -q "$modules"

for program in patroni patronictl; do
  script=$directory/root/usr/bin/$program
  printf '#!/bin/sh\nPYTHONPATH=%s exec /usr/bin/python3 %s "$@"\n' "${modules@Q}" "${script@Q}" >"$directory/$program"
  chmod 755 "$directory/$program"
done
"$directory/patroni" --version >&2 || {
  rm -rf "$packages" # the next run downloads the packages again
  fail "the Debian package does not run with this system's Python."
}

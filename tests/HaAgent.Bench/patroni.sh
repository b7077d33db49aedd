#!/usr/bin/env bash
# patroni.sh FOLDER PACKAGES: Debian's newest Patroni as FOLDER/patroni and FOLDER/patronictl, to compare with. Nothing is installed, and no
# root is needed: the packages are unpacked in FOLDER. PACKAGES keeps them for the next time. The last line of a failure says why.
set -euo pipefail

readonly folder=$1 packages=$2
readonly modules=$folder/root/usr/lib/python3/dist-packages

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

# Patroni, and the Python modules that it needs and this system lacks.
download() {
  # Lists of our own: this system's sources, for modules that fit its Python, and sid for Patroni alone.
  mkdir -p "$folder/state/lists/partial" "$folder/cache/archives/partial"
  {
    [[ ! -e /etc/apt/sources.list ]] || cat /etc/apt/sources.list
    printf '\ndeb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian sid main\n'
  } >"$folder/sources.list"
  printf 'Package: *\nPin: release n=sid\nPin-Priority: 1\n' >"$folder/preferences"
  cat >"$folder/apt.conf" <<CONF
Dir::Etc::sourcelist "$folder/sources.list";
Dir::Etc::preferences "$folder/preferences";
Dir::State "$folder/state";
Dir::State::status "/var/lib/dpkg/status";
Dir::Cache "$folder/cache";
Debug::NoLocking "1";
APT::Sandbox::User "root";
Acquire::Languages "none";
Acquire::IndexTargets::deb::DEP-11::DefaultEnabled "false";
CONF
  export APT_CONFIG=$folder/apt.conf
  cd -- "$folder/cache/archives"
  apt-get --quiet update &&
    apt-get --quiet --yes --no-install-recommends --download-only install \
      python3-{urllib3,psycopg2,yaml,click,prettytable,psutil,dateutil,etcd,cdiff} &&
    apt-get --quiet download patroni/sid &&
    mkdir -p "$packages" &&
    cp ./*.deb "$packages"
}

command -v apt-get >/dev/null || fail 'this system does not install packages by apt-get.'
[[ -x /usr/bin/python3 ]] || fail 'there is no /usr/bin/python3.'
compgen -G "$packages/patroni_*.deb" >/dev/null || download >&2 || fail "Debian's package cannot be had here."

mkdir -p "$folder/root"
for package in "$packages"/*.deb; do
  dpkg-deb --extract "$package" "$folder/root"
done
/usr/bin/python3 -m compileall -q "$modules" # as an installation does: or every start would compile

for program in patroni patronictl; do
  script=$folder/root/usr/bin/$program
  printf '#!/bin/sh\nPYTHONPATH=%s exec /usr/bin/python3 %s "$@"\n' "${modules@Q}" "${script@Q}" >"$folder/$program"
  chmod 755 "$folder/$program"
done
"$folder/patroni" --version >&2 || {
  rm -rf "$packages" # the next time they are chosen anew
  fail "Debian's package does not run with this system's Python."
}

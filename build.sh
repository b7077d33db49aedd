#!/usr/bin/env bash
# The entry point for building and testing. "./build.sh help" lists the verbs.
#
# This script only finds the .NET SDK and installs the Debian packages that a verb needs. The verbs are implemented in
# eng/HaAgent.Build.
set -euo pipefail

root=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")" && pwd -P)
cd -- "$root"

# Debian keeps haproxy, dnsmasq and ip outside of an ordinary user's PATH.
PATH="${HAAGENT_TEST_ETCD:+$HAAGENT_TEST_ETCD:}$PATH:/usr/sbin:/sbin"

export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_CLI_UI_LANGUAGE=en
# No MSBuild process may outlive this script. The build program decides whether the compiler server does.
export MSBUILDDISABLENODEREUSE=1 DOTNET_CLI_USE_MSBUILD_SERVER=0 UseSharedCompilation=false
# The SDK then runs without libicu, whose package name differs in every release of a distribution.
export DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1
# Compilers and tests start faster without profiling and without write protection of generated code.
export DOTNET_TieredPGO=0 DOTNET_EnableWriteXorExecute=0
# Spinning threads would take CPU time from the servers under test.
export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
# A test whose server is missing fails instead of being skipped.
export HAAGENT_TEST_REQUIRE_SERVERS=1

missing=()

die() {
  printf 'build.sh: %s\n' "$*" >&2
  exit 1
}

# need PACKAGE PROGRAM_OR_FILE: adds the package to the missing ones unless that program or absolute path exists.
need() {
  [[ $2 == /* && -e $2 ]] || command -v -- "$2" >/dev/null || missing+=("$1")
}

need_postgresql() {
  local major
  [[ -z ${HAAGENT_TEST_PG_BIN:-} ]] || return 0
  for major in 13 14 15 16 17 18 19; do
    [[ ! -x /usr/lib/postgresql/$major/bin/postgres ]] || return 0
  done
  missing+=(postgresql)
}

need_linker() {
  need clang clang
  need zlib1g-dev /usr/include/zlib.h
  need zstd zstd
}

# Consul is downloaded from an older Debian release, whose signature apt verifies.
need_consul() {
  need debian-archive-keyring /usr/share/keyrings/debian-archive-keyring.gpg
}

need_zookeeper() {
  need default-jre-headless java
  need libzookeeper-java /usr/share/java/zookeeper.jar
}

need_quick_tier() {
  need_postgresql
  need etcd-server etcd
  need etcd-client etcdctl
  need haproxy haproxy
  need openssl openssl
}

need_cluster() {
  need_quick_tier
  need pgbouncer pgbouncer
  need_consul
}

# The options are those of the verb "demo".
need_demo() {
  need_postgresql
  need haproxy haproxy
  [[ $* == *consul* || $* == *zookeeper* ]] || need etcd-server etcd
  [[ "$* ${HAAGENT_TEST_DCS:-}" != *consul* ]] || need_consul
  [[ $* != *--switchover* ]] || need pgbouncer pgbouncer
  [[ $* != *--native* ]] || need_linker
}

need_test_tools() {
  need dnsmasq-base dnsmasq
  need faketime faketime
  need iproute2 ip
  need krb5-admin-server kadmin.local
  need krb5-kdc krb5kdc
  need mount mount
  need pgbackrest pgbackrest
  need systemd systemd-analyze
  need wrk wrk
}

# The options are those of the verb "package", which builds every architecture and format by default.
need_packaging_tools() {
  need_linker
  if [[ $* != *amd64* ]]; then
    need binutils-aarch64-linux-gnu aarch64-linux-gnu-objcopy
    need libc6-dev-arm64-cross /usr/aarch64-linux-gnu/lib/crt1.o
    compgen -G '/usr/lib/gcc-cross/aarch64-linux-gnu/*/libgcc.a' >/dev/null || missing+=(libgcc-12-dev-arm64-cross)
  fi
  [[ $* == *deb* || $* == *tar* ]] || need rpm rpmbuild
  [[ $* == *--format* && $* != *ansible* ]] || need ansible-core ansible-galaxy
}

need_release_tools() {
  need_packaging_tools
  need_documentation_tools
  need apt-utils apt-ftparchive
  need buildah buildah
  need createrepo-c createrepo_c
  need gpg gpg
  need gpg-agent gpg-agent
  need gpgv gpgv
}

need_systemd_host() {
  need debootstrap debootstrap
  need systemd-container systemd-nspawn
}

need_package_test_tools() {
  need_systemd_host
  need_release_tools
  need lintian lintian
  need patchelf patchelf
  need qemu-user-static qemu-aarch64-static
  need rpmlint rpmlint
}

need_ansible_tools() {
  need_systemd_host
  need ansible-core ansible-galaxy
  need dpkg-dev dpkg-scanpackages
  need gpg-agent gpg-agent
  need gpg gpg
  need iproute2 ip
}

need_kubernetes_tools() {
  need buildah buildah
  need containerd containerd
  need containernetworking-plugins /usr/lib/cni/bridge
  need debootstrap debootstrap
  need gcc gcc
  need iproute2 ip
  need jq jq
  need nftables nft
  need runc runc
}

need_deployment_tools() {
  need_systemd_host
  need_container_tools
  need keepalived keepalived
}

need_container_tools() {
  need aardvark-dns /usr/lib/podman/aardvark-dns
  need buildah buildah
  need iptables iptables
  need netavark /usr/lib/podman/netavark
  need podman podman
  need podman-compose podman-compose
  need runc runc
}

need_browser() {
  # Ubuntu offers Chromium only as a snap, under another name. The test of the web page is skipped there.
  grep -qsx ID=ubuntu /etc/os-release || need chromium chromium
}

need_virtual_machine() {
  need busybox-static busybox
  need cpio cpio
  need qemu-system-x86 qemu-system-x86_64
}

need_documentation_tools() {
  need mkdocs mkdocs
  need mkdocs-material /usr/share/doc/mkdocs-material/copyright
}

# Debian's Node.js is too old, so it is not among the packages that this script installs. The options are those of the
# verb "lint" or "test --all".
need_lint_tools() {
  [[ $* != *--part* || $* == *lint* ]] || return 0
  need shellcheck shellcheck
  local version
  version=$(node --version 2>/dev/null) || version=none
  if [[ ! $version =~ ^v([0-9]+) ]] || ((BASH_REMATCH[1] < 26)) || ! command -v npm >/dev/null; then
    die "the JavaScript checks need Node.js 26 or later, with npm (found: $version). See https://nodejs.org/en/download"
  fi
}

find_missing_packages() {
  need ca-certificates /etc/ssl/certs/ca-certificates.crt # for NuGet
  # The option --part implies --all, and the patterns below expect that option first.
  [[ $* != 'test '*--all* && $* != 'test '*--part* ]] || set -- test --all "${@:2}"
  # The terminator ";;&" continues with the next patterns, because most verbs need several groups of packages.
  case "$* " in
    *' --help '* | *' -h '*) ;;
    'test --all '* | 'e2e '* | 'integration '* | 'mutants '* | *zookeeper*) need_zookeeper ;;&
    'package '*) need_packaging_tools "$@" ;;
    'release '*) need_release_tools ;;
    'test-packages '*) need_cluster && need_package_test_tools ;;
    'test-deployments '*) need_linker && need_cluster && need_test_tools && need_deployment_tools ;;
    'test-ansible '* | 'test-setup '*) need_linker && need_cluster && need_ansible_tools ;;
    'test-kubernetes '*) need_linker && need_cluster && need_kubernetes_tools ;;
    'demo '*) need_demo "$@" ;;
    'screenshot '*) need_linker && need_cluster && need_browser && need pgbackrest pgbackrest ;;
    'test-newest '*) need_cluster && need_test_tools && need patchelf patchelf ;;
    'publish '* | 'sim '[1-9][0-9][0-9][0-9]*) need_linker ;;
    'test --all '* | 'e2e '* | 'postgres '* | 'soak '* | 'bench '*) need_linker && need_cluster && need_test_tools ;;&
    'test --all '* | 'e2e '* | 'soak compare '*) need nftables nft ;;&
    'bench chart '* | 'bench clients '* | 'bench takeover '*) need iputils-arping arping ;;&
    'test --all '* | 'e2e '*) need_browser && need prometheus promtool ;;&
    'test --all '* | 'e2e '* | 'postgres '*) need patchelf patchelf ;;&
    'test --all '* | 'lint '*) need_lint_tools "$@" ;;&
    'test --all '* | 'docs '*) need_documentation_tools ;;
    'soak watchdog '*) need_virtual_machine ;;
    'test '*--extended* | 'integration '* | 'etcd '* | 'coverage '* | 'mutants '*) need_cluster && need_test_tools ;;
    'unit '*--only*) unset HAAGENT_TEST_REQUIRE_SERVERS ;; # Most unit tests need no server.
    'test '* | 'unit '*) need_quick_tier ;;
  esac
}

# show_progress ACTIVITY: prints a line every ten seconds until its standard input is closed.
show_progress() {
  local start=$SECONDS
  # After a timeout, the exit code of "read" is above 128.
  while read -r -t 10 || (($? > 128)); do
    echo "  still $1 after $((SECONDS - start)) s" >&2
  done
}

# run_quietly ACTIVITY COMMAND...: shows the progress of a command, and the end of its output if it fails.
run_quietly() {
  local output
  { output=$("${@:2}" </dev/null 2>&1) || { tail -n 20 <<<"$output" >&2 && false; }; } | show_progress "$1"
}

apt_install() {
  # One unreachable source, such as an archived Debian release, must not prevent an installation from the others.
  apt-get update || true
  DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "$@"
}

# Runs in a subshell, so that the trap removes the temporary file as soon as the installation has ended.
install_packages() (
  # The tests start their own servers, so the packages must not start any.
  if [[ ! -e /usr/sbin/policy-rc.d ]]; then
    trap 'rm -f /usr/sbin/policy-rc.d' EXIT
    printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
    chmod 755 /usr/sbin/policy-rc.d
  fi
  run_quietly installing apt_install "$@" || die "could not install these packages: $*"
)

provide_packages() {
  find_missing_packages "$@"
  ((${#missing[@]} > 0)) || return 0
  command -v apt-get >/dev/null || die "install the equivalents of these Debian packages: ${missing[*]}"
  if ((EUID != 0)); then
    die "some packages are missing. Install them with:
  sudo apt-get update && sudo apt-get install --yes --no-install-recommends ${missing[*]}"
  fi
  echo "Installing ${missing[*]} ..."
  install_packages "${missing[@]}"
}

find_sdk() {
  # A service account may have no home directory, but the SDK and NuGet need one.
  [[ -n ${HOME:-} && -w $HOME ]] || export HOME="$root/artifacts/home"
  mkdir -p "$HOME"
  command -v dotnet >/dev/null || PATH="$PATH:${DOTNET_ROOT:-$HOME/.dotnet}:/usr/share/dotnet:/usr/lib/dotnet"
  # This also fails if no installed SDK matches global.json.
  dotnet --version >/dev/null 2>&1 ||
    die 'the .NET 11 SDK is missing. See https://learn.microsoft.com/dotnet/core/install/linux'
  # The compiled test programs find the runtime through this variable if it is not in a default location.
  local directory
  directory=$(dirname -- "$(readlink -f -- "$(command -v dotnet)")")
  [[ ! -d $directory/shared ]] || export DOTNET_ROOT=$directory
}

hash_build_program_sources() {
  find eng/HaAgent.Build ./Directory.*.props \( -name bin -o -name obj \) -prune -o -type f -exec cksum {} + | cksum
}

compile_build_program() {
  # MSBuild needs several seconds to find that nothing has changed.
  local stamp=artifacts/build/sources.cksum hash
  hash=$(hash_build_program_sources)
  [[ ! -f $stamp || $(<"$stamp") != "$hash" ]] || return 0
  echo 'Compiling the build program ...' >&2
  run_quietly compiling dotnet build eng/HaAgent.Build --configuration Release --verbosity quiet -terminalLogger:off \
    --artifacts-path artifacts/build || die 'could not compile eng/HaAgent.Build'
  echo "$hash" >"$stamp"
}

if [[ $* == clean ]]; then
  rm -rf artifacts node_modules {src,tests,tools,eng}/*/{bin,obj}
  exit
fi
find_sdk
provide_packages "$@"
# MinVer fails if git is missing or rejects the repository, for example because another user owns it.
git rev-parse HEAD >/dev/null 2>&1 || export MinVerSkip=true
compile_build_program
exec dotnet artifacts/build/bin/HaAgent.Build/release/HaAgent.Build.dll "$@"

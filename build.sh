#!/usr/bin/env bash
# The one entry script, the same on a desk and in CI. `./build.sh help` tells what it can do.
set -euo pipefail

root=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")" && pwd -P)
cd -- "$root"

readonly results="$root/artifacts/test-results"
readonly published="$root/artifacts/publish"
readonly fast_tests=(HaAgent.Core.Tests HaAgent.Configuration.Tests HaAgent.Ctl.Tests HaAgent.Tests HaAgent.Guard.Tests HaAgent.Architecture.Tests)
readonly integration_tests=(HaAgent.Dcs.Tests HaAgent.Postgres.Tests)
readonly end_to_end_tests=(HaAgent.EndToEnd.Tests)
readonly newest_postgres=18
# What a version of PostgreSQL may change in whole clusters.
readonly postgres_promises=(-class '*.A_diverged_primary' -class '*.A_subscription' -class '*.Replication_slots' -class '*.Standby_clusters' -class '*.Starting_a_cluster')
# What a version of etcd may change: the store's contract, TLS, users, and a lease whose leader stands still.
readonly etcd_promises=(-method '*.Tests.Etcd.*' -method '*.The_connection_to_etcd.*' -method '*.Let_a_renewal_succeed_within_the_lease_*')
# Runs a command with only what others leave of the processors. Linux may share them between sessions first, so the session gets a low priority too.
readonly when_idle=(sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec chrt --idle 0 "$@"' sh)

# No build server may outlive this script (see share_compiler), and nobody is there to read a banner.
export DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 MSBUILDDISABLENODEREUSE=1 UseSharedCompilation=false
export DOTNET_CLI_UI_LANGUAGE=en
# Compilers and tests end too soon to gain by measuring themselves. And a thread that spins while it waits takes the processor from the servers.
export DOTNET_TieredPGO=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0

[[ -z ${HAAGENT_TEST_ETCD:-} ]] || export PATH="$HAAGENT_TEST_ETCD:$PATH"

passed=0 failed=0 skipped=0
run_id='' run_folder='' children=() begun=()

usage() {
  cat <<'HELP'
./build.sh VERB

  demo [--failover]     a cluster of three on this machine: etcd, agents with PostgreSQL, HAProxy; Ctrl-C ends it.
                        --failover: unattended; kills the primary under a writing client and counts the rows
  test                  everything: build, publish, fast, integration and end-to-end tests

  check                 before every commit: formatting, build, fast tests, documents; under a minute when little is to be built
  integration [OPTS]    the clients of etcd and PostgreSQL against real servers
  etcd [OPTS]           the client of etcd against the newest etcd that Debian has; options as below.
                        HAAGENT_TEST_ETCD=FOLDER makes this and all other tests take etcd and etcdctl from there
  postgres [MAJOR...]   our code for PostgreSQL, and whole clusters, with each version from 13 to 18, or with those named; what is not installed
                        comes from conda-forge by micromamba
  e2e [OPTS]            whole clusters through crashes
      --only NAME       only tests whose class or name contains NAME (repeatable)
      --repeat N        N times over
  soak [renewals]       ten minutes of renewals while everything is held up: PostgreSQL, log, thread pool, processors, clients
  soak guard            the lease guard's figures: 200 freezes and kills past the deadline, 200 freezes up to it, 50 restarts,
                        20 slow switchovers, 30 minutes without idle time or memory; an hour and a half
  soak faults [N] [SEED]  synchronous replication on three hosts of one network: N (20) random faults of the leader in each mode, about half an
                        hour for both; needs root
  soak rejoins [N] [SEED]  how long a leader takes to come back as a replica after N (20) random faults; needs root
  soak copies           a replica of 5 GB by base backup and by pgBackRest: the time, and what a client notices; needs 25 GB in /tmp
  soak switchovers      how long clients wait in a switchover, with and without synchronous replication
  bench footprint       memory, processor time, calls to etcd, answers a second: of an idle cluster of three, with Patroni's beside it
      --ours            without Patroni
      --minutes N       leave the clusters alone for N minutes instead of 2
      --bin DIR         measure the programs in DIR, such as those of an older build, instead of artifacts/publish
  sim N                 N histories of whole clusters in virtual time; fails at a violation or when something was not covered
  sim --seed S          one of them again, to the same bytes, with its journal
  mutants [NAME...]     spoils one line of the product each, and demands that the simulator catches it within 1,000 histories
  publish               the release form into artifacts/publish: haagent, haagent-guard and haagentctl as native programs, runnable without an SDK
  decisions             write docs/decisions.md anew, after a change of the rules or of their examples
  man                   write packaging/man/haagentctl.1 anew, after a change of a command's words or of its help
  format                put all source files into the one format
  clean                 remove everything that was built
HELP
}

say() { printf '%s\n' "$*"; }

die() {
  printf 'build.sh: %s\n' "$*" >&2
  exit 1
}

now() { date +%s.%N; }

since() { awk -v from="$1" -v to="$(now)" 'BEGIN { printf "%.1f s", to - from }'; }

# --- what is needed -----------------------------------------------------------------------------------------------------

# need PROGRAM=PACKAGE...: installs the Debian packages of the programs that are not there; without root it says how to.
need() {
  local wanted missing=()
  for wanted in "$@"; do
    PATH="$PATH:/usr/sbin:/sbin" command -v -- "${wanted%%=*}" >/dev/null || missing+=("${wanted#*=}")
  done
  ((${#missing[@]})) || return 0
  if ((EUID != 0)) || ! command -v apt-get >/dev/null; then
    die "missing: ${missing[*]}. Install with: sudo apt-get update && sudo apt-get install --yes --no-install-recommends ${missing[*]}"
  fi
  say "Installing ${missing[*]}"
  install_packages "${missing[@]}"
}

install_packages() {
  local policy=/usr/sbin/policy-rc.d own_policy='' log
  log=$(mktemp)
  # The tests start servers of their own: what the packages would start must stay down.
  if [[ ! -e $policy ]]; then
    printf '#!/bin/sh\nexit 101\n' >"$policy"
    chmod 755 "$policy"
    own_policy=yes
  fi
  local ok=yes
  {
    DEBIAN_FRONTEND=noninteractive apt-get --quiet update &&
      DEBIAN_FRONTEND=noninteractive apt-get --quiet --yes --no-install-recommends install "$@"
  } </dev/null >"$log" 2>&1 || ok=''
  [[ -z $own_policy ]] || rm -f "$policy"
  if [[ -z $ok ]]; then
    tail -n 20 "$log" >&2
    die "installing failed: apt-get update && apt-get install --yes --no-install-recommends $*"
  fi
  rm -f "$log"
}

need_dotnet() {
  # A service account may have no home; the SDK and NuGet want one.
  [[ -n ${HOME:-} && -w ${HOME:-} ]] || export HOME="$root/artifacts/home"
  mkdir -p "$HOME"
  command -v dotnet >/dev/null || PATH="$PATH:${DOTNET_ROOT:-$HOME/.dotnet}:/usr/share/dotnet:/usr/lib/dotnet"
  command -v dotnet >/dev/null || die 'missing: the .NET SDK 10. See https://learn.microsoft.com/dotnet/core/install/linux'
}

# Native programs are linked by clang, with the system's zlib.
need_linker() {
  need clang=clang
  [[ -e /usr/include/zlib.h ]] || need 'zlib.h=zlib1g-dev' # a file and no program, so it is never found on the path
}

need_checkers() {
  need shellcheck=shellcheck systemd-analyze=systemd
}

need_servers() {
  need /usr/lib/postgresql/15/bin/postgres=postgresql-15 etcd=etcd-server etcdctl=etcd-client openssl=openssl \
    dnsmasq=dnsmasq-base setpriv=util-linux ip=iproute2 pgbackrest=pgbackrest
}

need_everything() {
  need_servers
  need haproxy=haproxy wrk=wrk
}

# --- build --------------------------------------------------------------------------------------------------------------

# From here on all projects share one process of the compiler, which ends with this shell. A new one spends most of its time on warming up.
share_compiler() {
  trap 'dotnet build-server shutdown --vbcscompiler </dev/null >/dev/null || say "The compiler could not be ended. It ends by itself when it is idle." >&2' EXIT
  export UseSharedCompilation=true
}

with_one_compiler() (
  share_compiler
  "$@"
)

# Runs a command of the SDK without a word, unless it fails.
quietly() {
  local log
  log=$(mktemp)
  if ! dotnet "$@" --configuration Release --verbosity quiet -nodeReuse:false -terminalLogger:off \
    </dev/null >"$log" 2>&1; then
    grep -E ': (error|warning) ' "$log" | sort -u >&2 || cat "$log" >&2
    rm -f "$log"
    exit 1
  fi
  # One warning is known: the trimmer's about the JSON formatter of Google.Protobuf, which nothing here calls.
  if grep ': warning ' "$log" | grep -v "IL2104: Assembly 'Google.Protobuf'" >&2; then
    rm -f "$log"
    die 'a warning is an error here.'
  fi
  rm -f "$log"
}

build() {
  local started
  started=$(now)
  with_one_compiler quietly build "${1:-HaAgent.sln}"
  say "built in $(since "$started")"
}

# compile_natively FOLDER PROJECT...
compile_natively() {
  local folder=$1 project
  shift
  for project in "$@"; do
    quietly publish "$project" --runtime linux-x64 --self-contained -p:PublishAot=true -p:IlcTreatWarningsAsErrors=false \
      -p:InvariantGlobalization=true -p:DebugType=none -p:StaticWebAssetsEnabled=false -p:RunAnalyzers=false \
      -p:NuGetLockFilePath=obj/publish.lock.json --output "$folder" # the compiler is not among the packages of a plain build
  done
}

publish() {
  need_dotnet
  need_linker
  if is_published; then
    return
  fi
  local started
  started=$(now)
  # In another folder first, so that nothing counts as published after a failure.
  rm -rf "$published" "$published.new"
  with_one_compiler compile_natively "$published.new" src/HaAgent src/HaAgent.GuardProgram src/HaAgent.Ctl
  mv "$published.new" "$published"
  say "published haagent, haagent-guard and haagentctl to artifacts/publish in $(since "$started")"
}

# Published since the last change of any source?
is_published() {
  [[ -x $published/haagent && -x $published/haagent-guard && -x $published/haagentctl ]] &&
    [[ -z $(find src Directory.Build.props Directory.Packages.props global.json -path '*/bin' -prune -o -path '*/obj' -prune \
      -o -type f -newer "$published/haagentctl" -print -quit) ]]
}

# --- a run: everything started in it can be found again, and is gone at its end ----------------------------------------

# With $in_memory: a file system in memory, if there is one with 4 GiB of room that lets programs run. It is for tests that measure no time, and that
# would spend most of theirs waiting for the disk.
place_for_run() {
  if [[ -n ${in_memory:-} && -w /dev/shm ]] && ! grep -q ' /dev/shm .*noexec' /proc/mounts && (($(df --output=avail -k /dev/shm | tail -n 1) > 4194304)); then
    say /dev/shm
  else
    say /tmp
  fi
}

begin_run() {
  run_id="$BASHPID-$(date +%s)"
  run_folder=$(mktemp -d "$(place_for_run)/haagent-XXXXXX")
  chmod 1777 "$run_folder"
  export HAAGENT_TEST_RUN=$run_id HAAGENT_TEST_ROOT=$run_folder
  shared_memory_before=$(unused_shared_memory)
  trap 'end_run' EXIT
  trap 'interrupt 130' INT
  trap 'interrupt 143' TERM HUP
}

# Processes of this run: by the marker in their environment, or because they work below its folder. PostgreSQL needs the
# second: its environment is cleaned, and its processes write their titles over it.
processes_of_run() (
  unset HAAGENT_TEST_RUN # or the search would find itself
  {
    grep -lsz -x -- "HAAGENT_TEST_RUN=$run_id" /proc/[0-9]*/environ || true
    find /proc -mindepth 2 -maxdepth 2 -name cwd -lname "$run_folder/*" 2>/dev/null || true
  } | cut -d/ -f3 | sort -un
)

# A killed PostgreSQL leaves a piece of shared memory behind, which its next start in the same data directory removes. Here the directory is deleted, and after some
# thousand pieces no PostgreSQL starts on this machine any more.
unused_shared_memory() { awk 'NR > 1 && $4 == 56 && $7 == 0 { print $2 }' /proc/sysvipc/shm | sort; }

remove_shared_memory() {
  local id
  for id in $(comm -13 <(printf '%s\n' "$shared_memory_before") <(unused_shared_memory)); do
    ipcrm --shmem-id "$id" 2>/dev/null || true # somebody else's, or gone
  done
}

# In a session of its own, so that Ctrl-C reaches this script alone, which then ends it in order.
run_child() {
  local code=0
  setsid "$@" </dev/null &
  children=($!)
  wait "${children[0]}" || code=$?
  children=()
  return "$code"
}

interrupt() {
  trap '' INT TERM HUP
  local child
  children+=("${begun[@]%% *}")
  for child in "${children[@]}"; do
    kill -TERM "$child" 2>/dev/null || true
  done
  for child in "${children[@]}"; do
    # It takes its servers down; what it leaves, end_run finds.
    timeout 30 tail --pid="$child" -f /dev/null || true
  done
  exit "$1"
}

end_run() {
  local code=$?
  trap '' INT TERM HUP
  ((${#begun[@]} == 0)) || kill -TERM "${begun[@]%% *}" 2>/dev/null || true
  # After an interruption it is no fault that something still runs; after an orderly end it is.
  if ! kill_leftovers && ((code == 0)); then
    code=1
  fi
  remove_shared_memory
  # A test that was killed may have left its volume mounted.
  grep -o " $run_folder/[^ ]*" /proc/mounts | xargs --no-run-if-empty umount --lazy || true
  [[ -n ${HAAGENT_TEST_KEEP:-} ]] || rm -rf "$run_folder"
  exit "$code"
}

# Kills what the run has left, and names it; fails when there was something.
kill_leftovers() {
  local pid leftovers=() clean=yes _
  # Who was told to end at the last moment may do so.
  for _ in $(seq 10); do
    [[ -n $(processes_of_run) ]] || return 0
    sleep 0.1
  done
  for _ in $(seq 200); do
    mapfile -t leftovers < <(processes_of_run)
    ((${#leftovers[@]})) || break
    if [[ -n $clean ]]; then
      clean=''
      say "left behind: ${#leftovers[@]} processes, the first of them:" >&2
      for pid in "${leftovers[@]:0:3}"; do
        say "  $pid $({ tr '\0' ' ' <"/proc/$pid/cmdline"; } 2>/dev/null | cut -c1-150)" >&2
      done
    fi
    for pid in "${leftovers[@]}"; do
      kill -KILL "$pid" 2>/dev/null || true
    done
    sleep 0.05
  done
  [[ -n $clean ]]
}

# Unpacks the newest etcd that Debian has into $run_folder/etcd, for this run alone.
unpack_newest_etcd() {
  local folder=$run_folder/etcd package options
  options=(-o "Dir::Etc::SourceList=$folder/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State=$folder/state" -o "Dir::Cache=$folder/cache")
  mkdir -p "$folder/state/lists/partial" "$folder/cache/archives/partial"
  printf 'deb http://deb.debian.org/debian sid main\n' >"$folder/sources.list"
  if ! (
    cd "$folder" &&
      apt-get "${options[@]}" update && apt-get "${options[@]}" download etcd-server etcd-client &&
      for package in ./*.deb; do dpkg-deb --extract "$package" .; done &&
      usr/bin/etcd --version
  ) >"$folder/log" 2>&1; then
    tail -n 5 "$folder/log" >&2
    return 1
  fi
}

# --- tests --------------------------------------------------------------------------------------------------------------

# run_tests PROJECT [xunit options]: one project, counted by the report that it writes, under the name $title if that is set. With $beside it gets only
# what others leave of the processors.
run_tests() {
  local project=$1 name=${title:-$1} started code=0
  shift
  local program=tests/$project/bin/Release/net10.0/$project report=$results/$name.xml log=$results/$name.log
  started=$(now)
  rm -rf "$report" "${results:?}/$name"
  # Tests that give up root's rights must still be able to load their files and to write their report.
  local open=''
  if ((EUID == 0)) && [[ $project == HaAgent.Postgres.Tests ]]; then
    open=$(mktemp -d /tmp/haagent-tests-XXXXXX)
    cp -r "tests/$project/bin/Release/net10.0" "$open/bin"
    chmod -R a+rX "$open"
    chmod 1777 "$open"
    program=$open/bin/$project
  fi
  local priority=()
  [[ -z ${beside:-} ]] || priority=("${when_idle[@]}")
  HAAGENT_TEST_LOGS="$results/$name" run_child "${priority[@]}" timeout --kill-after=10 "${time_limit:-900}" "$program" -noLogo -noColor \
    -parallel "${parallel:-none}" -maxThreads "${lanes:-default}" -reporter quiet -xml "${open:-$results}/$name.xml" "$@" >"$log" 2>&1 || code=$?
  if [[ -n $open ]]; then
    [[ ! -s $open/$name.xml ]] || cp "$open/$name.xml" "$report"
    rm -rf "$open"
  fi
  local p=0 f=0 s=0
  if [[ -s $report ]]; then
    read -r p f s < <(count "$report")
  fi
  if ((code != 0 && f == 0)); then
    f=1 # it did not get as far as a report, or failed outside of every test
  fi
  if ! kill_leftovers 2>>"$log"; then
    ((f += 1))
  fi
  ((passed += p, failed += f, skipped += s)) || true
  printf '  %-30s %4d passed  %3d failed  %3d skipped  %8s\n' "$name" "$p" "$f" "$s" "$(since "$started")"
  if ((f > 0)); then
    head -n 400 "$log" | sed 's/^/    /' >&2 # in this order: a pipe that is closed early would end the shell before it has counted
    say "    (exit code $code; whole output: ${log#"$root"/})" >&2
  fi
  if [[ -d $results/$name ]]; then
    find "$results/$name" \( -name 'measured*.txt' -o -name figures.txt \) -exec sed 's/^/    /' {} +
  fi
}

# Adds up the <assembly> elements of an xunit report; errors outside of tests count as failures.
count() {
  awk -v RS='>' '
    /<assembly / {
      n = split($0, words, " ")
      for (i = 1; i <= n; i++) {
        if (split(words[i], pair, "\"") < 2) continue
        if (pair[1] == "passed=") p += pair[2]
        if (pair[1] == "failed=") f += pair[2]
        if (pair[1] == "errors=") f += pair[2]
        if (pair[1] == "skipped=") s += pair[2]
      }
    }
    END { print p + 0, f + 0, s + 0 }' "$1"
}

# tier NAME PROJECT...: its projects one after the other, and the time they took.
tier() {
  local name=$1 started project
  shift
  started=$(now)
  say "$name"
  for project in "$@"; do
    run_tests "$project" "${filter[@]}"
  done
  say "  $name tests took $(since "$started")"
}

# begin TITLE COMMAND...: beside others, in a run of its own, until it is collected.
begin() {
  local title=$1
  shift
  (
    # shellcheck disable=SC2030,SC2031 # counted here, handed over in a file
    passed=0 failed=0 skipped=0 children=() begun=()
    begin_run
    "$@"
    printf '%s %s %s\n' "$passed" "$failed" "$skipped" >"$results/$title.count"
  ) >"$results/$title.out" 2>&1 &
  # shellcheck disable=SC2031
  begun+=("$! $title")
}

# collect [N]: waits for them, but for the first N that were begun, and counts.
collect() {
  local before=${1:-0} pid title p f s
  while ((${#begun[@]} > before)); do
    read -r pid title <<<"${begun[before]}"
    wait "$pid" || true
    begun=("${begun[@]:0:before}" "${begun[@]:before+1}")
    cat "$results/$title.out"
    p=0 f=1 s=0 # unless it got as far as to count
    [[ ! -s $results/$title.count ]] || read -r p f s <"$results/$title.count"
    # shellcheck disable=SC2031
    ((passed += p, failed += f, skipped += s)) || true
    rm -f "$results/$title.out" "$results/$title.count"
  done
}

# tier_side_by_side NAME PROJECT...: likewise, all at once. For tests that mostly wait.
tier_side_by_side() {
  local name=$1 started project before=${#begun[@]}
  shift
  started=$(now)
  say "$name"
  for project in "$@"; do
    begin "$project" run_tests "$project" "${filter[@]}"
  done
  collect "$before"
  say "  $name tests took $(since "$started")"
}

filter=()

# Once more at the end, which is all that some keep of a long output: the beginning of each failure, and where in the test it was.
name_failures() {
  awk 'FNR == 1 { failing = 0 } /\[FAIL\]/ { failing = FNR } failing && (FNR < failing + 12 || /Tests\/.*\.cs\([0-9]/) && shown++ < 60 { print substr($0, 1, 200) }' "$results"/*.log
}

verdict() {
  say "$passed passed, $failed failed, $skipped skipped"
  ((failed == 0))
}

# Four classes at a time for each processor, as many only wait. The runtime usually optimises nothing while new code still turns up, which in these tests
# is always. So it is told to begin at once, with the methods that are called most (the number is hexadecimal), and to spare the protection of its code pages.
fast() {
  DOTNET_TC_CallCountingDelayMs=0 DOTNET_TC_CallCountThreshold=400 DOTNET_EnableWriteXorExecute=0 \
    parallel=collections lanes=4x tier_side_by_side fast "$@"
}

integration() { in_memory=yes tier_side_by_side integration "${integration_tests[@]}"; }

newest_etcd() {
  unpack_newest_etcd || die 'the newest etcd that Debian has cannot be had, or does not run here.'
  test_newest_etcd "${filter[@]}"
}

test_newest_etcd() {
  local folder=$run_folder/etcd/usr/bin
  PATH="$folder:$PATH" title="etcd-$("$folder/etcd" --version | sed -n 's/^etcd Version: //p')" run_tests HaAgent.Dcs.Tests "$@"
}

# postgres_programs MAJOR: sets $programs to their folder: Debian's, else conda-forge's build, which is unpacked once and stays.
postgres_programs() {
  local major=$1 home=/var/tmp/haagent-postgresql
  programs=/usr/lib/postgresql/$major/bin
  [[ ! -x $programs/postgres ]] || return 0
  programs=$home/$major/bin
  ! "$programs/postgres" --version >/dev/null 2>&1 || return 0
  if ! command -v micromamba >/dev/null; then
    say "  PostgreSQL $major is left out: it is not installed, and micromamba, which would get it from conda-forge, is not either"
    return 1
  fi
  rm -rf "${home:?}/$major"
  mkdir -p "$home"
  if ! MAMBA_ROOT_PREFIX=$home/packages micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$home/$major" "postgresql=$major" \
    >"$home/$major.log" 2>&1 </dev/null; then
    say "  PostgreSQL $major is left out: conda-forge has no build that can be had here; see $home/$major.log"
    return 1
  fi
}

# test_clusters_with MAJOR: whole clusters. After postgres_programs.
test_clusters_with() {
  PATH="$programs:$PATH" HAAGENT_TEST_PG_BIN=$programs HAAGENT_BIN=$published/haagent HAAGENTCTL_BIN=$published/haagentctl parallel=collections lanes=2 \
    title="postgresql-$1-clusters" run_tests HaAgent.EndToEnd.Tests "${postgres_promises[@]}"
}

# Two classes at a time, as most only wait; those in the collection Undisturbed come afterwards, one by one.
end_to_end() {
  HAAGENT_BIN=$published/haagent HAAGENTCTL_BIN=$published/haagentctl parallel=collections lanes=2 time_limit=${time_limit:-2700} \
    tier end-to-end "${end_to_end_tests[@]}"
}

# --only and --repeat of the verbs that run one tier.
repeat_tier() {
  local tier=$1 times=1 _
  shift
  while (($#)); do
    case $1 in
      --only) filter+=(-method "*${2:?--only needs a name}*") ;;
      --repeat) times=${2:?--repeat needs a number} ;;
      *) die "unknown option: $1. See ./build.sh help" ;;
    esac
    shift 2
  done
  [[ $times =~ ^[1-9][0-9]*$ ]] || die "--repeat takes a number from 1, not '$times'."
  mkdir -p "$results"
  begin_run
  for _ in $(seq "$times"); do
    "$tier"
  done
  if ((passed + failed + skipped == 0)); then
    die 'no test has that name.'
  fi
  verdict
}

# --- verbs --------------------------------------------------------------------------------------------------------------

whitespace() { dotnet format whitespace "$root" --folder --exclude artifacts --verbosity quiet "$@" </dev/null; }

# All files take 10 s. So only those are read that have changed since the last good check, unless the format itself has changed.
check_whitespace() {
  local satisfied=$root/artifacts/whitespace changed=(src/ tests/)
  mkdir -p artifacts
  touch "$satisfied.begun"
  if [[ -e $satisfied && -z $(find .editorconfig src tests -name .editorconfig -cnewer "$satisfied") ]]; then
    mapfile -t changed < <(find src tests -type d \( -name bin -o -name obj \) -prune -o -name '*.cs' -cnewer "$satisfied" -print)
  fi
  ((${#changed[@]} == 0)) || whitespace --verify-no-changes --include "${changed[@]}" || die 'some files are not formatted: ./build.sh format'
  mv "$satisfied.begun" "$satisfied"
}

check() {
  need_dotnet
  need_checkers
  need_servers
  local started
  started=$(now)
  shellcheck build.sh .ci/run tests/HaAgent.Bench/patroni.sh &
  local checker=$!
  check_whitespace
  build
  wait "$checker"
  mkdir -p "$results"
  begin_run
  # A few histories, each tale once, and the planner up to four nodes; `test` and `sim` do the rest.
  HAAGENT_SMALL_MODELS=yes HAAGENT_SIM_HISTORIES=${HAAGENT_SIM_HISTORIES:-3} HAAGENT_SIM_SEEDS=${HAAGENT_SIM_SEEDS:-1} \
    fast "${fast_tests[@]}" HaAgent.Simulation.Tests
  say "check took $(since "$started")"
  verdict
}

publish_when_idle() {
  run_child "${when_idle[@]}" timeout --kill-after=10 1800 "$root/build.sh" publish
  kill_leftovers
}

everything() {
  need_dotnet
  need_checkers
  need_everything
  need_linker
  local started
  started=$(now)
  build
  rm -rf "$results"
  mkdir -p "$results"
  begin_run
  fast "${fast_tests[@]}"
  # The tests below mostly wait. Meanwhile the processors first compile the native programs, and then play a thousand simulated clusters.
  begin publish publish_when_idle
  integration
  if unpack_newest_etcd; then
    test_newest_etcd "${etcd_promises[@]}"
  else
    say '  the newest etcd of Debian cannot be had or does not run here: its tests are left out'
    ((skipped += 1))
  fi
  local failed_before=$failed
  say 'native programs'
  collect
  if ((failed > failed_before)); then
    say 'Compiling the native programs has failed or has taken more than half an hour, so no cluster is tested.'
    name_failures
    verdict
  fi
  beside=yes parallel=collections time_limit=3600 begin HaAgent.Simulation.Tests run_tests HaAgent.Simulation.Tests
  if postgres_programs "$newest_postgres"; then
    test_clusters_with "$newest_postgres"
  else
    ((skipped += 1))
  fi
  end_to_end
  collect
  name_failures
  say "everything took $(since "$started")"
  verdict
}

demo() {
  need_dotnet
  need_everything
  publish
  build tests/HaAgent.Demo >/dev/null
  begin_run
  HAAGENT_BIN=$published/haagent HAAGENTCTL_BIN=$published/haagentctl \
    run_child tests/HaAgent.Demo/bin/Release/net10.0/HaAgent.Demo "$@"
}

bench() {
  [[ ${1:-} == footprint ]] || die "bench takes 'footprint', not '${1:-}'."
  shift
  need_dotnet
  need_servers
  need wrk=wrk
  [[ " $* " == *' --bin '* ]] || publish
  build tests/HaAgent.Bench >/dev/null
  begin_run
  run_child tests/HaAgent.Bench/bin/Release/net10.0/HaAgent.Bench "$@"
}

sim() {
  need_dotnet
  # A native program plays the same histories much faster, which is worth a minute or two of compiling for a long series.
  if [[ ${1:-} =~ ^[1-9][0-9]*$ ]] && (($1 >= 1000)); then
    need_linker
    with_one_compiler compile_natively "$root/artifacts/simulator" tests/HaAgent.Simulation
    exec artifacts/simulator/HaAgent.Simulation "$@"
  fi
  build tests/HaAgent.Simulation >/dev/null
  exec tests/HaAgent.Simulation/bin/Release/net10.0/HaAgent.Simulation "$@"
}

# mutant_field NAME FIELD: of its entry in eng/mutants.txt.
mutant_field() {
  awk -v name="name: $1" -v field="$2: " '
    $0 == name { mine = 1 }
    mine && index($0, field) == 1 { print substr($0, length(field) + 1); exit }
    mine && $0 == "" { exit }' eng/mutants.txt
}

# spoil TREE NAME FILE LINE BECOMES: replaces a line of a mutant in a copy of the tree, by the names of the fields that say which.
spoil() {
  local file
  file=$(mutant_field "$2" "$3")
  [[ -n $file ]] || return 0
  LINE=$(mutant_field "$2" "$4") BECOMES=$(mutant_field "$2" "$5") awk '
    { text = $0; sub(/^[ \t]+/, "", text) }
    text == ENVIRON["LINE"] { print substr($0, 1, length($0) - length(text)) ENVIRON["BECOMES"]; found++; next }
    { print }
    END { exit found == 1 ? 0 : 1 }' "$root/$file" >"$1/$file" || die "mutant $2: its line is not exactly once in $file"
}

# Each mutant is built in a copy of the tree, and must be caught within a thousand seeds.
mutants() {
  need_dotnet
  share_compiler
  local tree=$root/artifacts/mutants name file escaped=() names=("$@")
  ((${#names[@]})) || mapfile -t names < <(sed -n 's/^name: //p' eng/mutants.txt)
  rm -rf "$tree"
  mkdir -p "$tree"
  git ls-files -co --exclude-standard -- src tests/HaAgent.Simulation tests/Directory.Build.props eng Directory.Build.props \
    Directory.Packages.props global.json .editorconfig | tar -c -T - | tar -x -C "$tree"
  for name in "${names[@]}"; do
    spoil "$tree" "$name" file line becomes
    spoil "$tree" "$name" also-file also-line also-becomes
    dotnet build "$tree/tests/HaAgent.Simulation" --configuration Release --verbosity quiet -nodeReuse:false \
      -p:TreatWarningsAsErrors=false -p:RunAnalyzers=false >"$tree/build.log" 2>&1 || die "mutant $name does not build: see $tree/build.log"
    if "$tree/tests/HaAgent.Simulation/bin/Release/net10.0/HaAgent.Simulation" "${HAAGENT_SIM_HISTORIES:-1000}" --first --no-coverage \
      --laws "$(mutant_field "$name" laws)" >"$tree/$name.log"; then
      say "ESCAPED  $name"
      escaped+=("$name")
    else
      say "caught   $name: $(sed -n 's/^ *VIOLATION //p' "$tree/$name.log" | head -n 1 | cut -c1-150)"
    fi
    for file in "$(mutant_field "$name" file)" "$(mutant_field "$name" also-file)"; do
      [[ -z $file ]] || cp "$root/$file" "$tree/$file"
    done
  done
  say "$((${#names[@]} - ${#escaped[@]})) of ${#names[@]} mutants caught"
  ((${#escaped[@]} == 0))
}

# write_page PROJECT VARIABLE CLASS FILE: a page that the tests of a project render, and otherwise hold to what the program says.
write_page() {
  need_dotnet
  build "tests/$1"
  env "$2=1" "tests/$1/bin/Release/net10.0/$1" -noLogo -noColor -reporter quiet -class "*.$3"
  say "wrote $4"
}

decisions() { write_page HaAgent.Core.Tests HAAGENT_WRITE_DECISIONS The_document_of_decisions docs/decisions.md; }

man_page() { write_page HaAgent.Ctl.Tests HAAGENT_WRITE_MAN The_manual_page packaging/man/haagentctl.1; }

main() {
  local verb=${1:-help}
  (($# == 0)) || shift
  case $verb in
    demo) demo "$@" ;;
    bench) bench "$@" ;;
    test) everything ;;
    check) check ;;
    integration)
      need_dotnet
      need_servers
      build
      repeat_tier integration "$@"
      ;;
    etcd)
      need_dotnet
      need_servers
      build tests/HaAgent.Dcs.Tests
      repeat_tier newest_etcd "$@"
      ;;
    postgres)
      need_dotnet
      need_everything
      build
      publish
      mkdir -p "$results"
      in_memory=yes begin_run
      (($#)) || set -- 13 14 15 16 17 18
      local major
      for major in "$@"; do
        [[ $major =~ ^1[3-8]$ ]] || die "postgres takes major versions from 13 to 18, not '$major'."
        if postgres_programs "$major"; then
          PATH="$programs:$PATH" HAAGENT_TEST_PG_BIN=$programs title="postgresql-$major" run_tests HaAgent.Postgres.Tests
          test_clusters_with "$major"
        else
          ((failed += 1))
        fi
      done
      verdict
      ;;
    e2e)
      need_dotnet
      need_everything
      build tests/HaAgent.EndToEnd.Tests
      publish
      repeat_tier end_to_end "$@"
      ;;
    soak)
      need_dotnet
      need_servers
      build tests/HaAgent.EndToEnd.Tests
      case ${1:-renewals} in
        renewals) HAAGENT_SOAK_SECONDS=600 repeat_tier end_to_end --only Renewals. ;;
        guard)
          publish
          # Freezes and kills, freezes up to the deadline, restarts, switchovers, seconds of a busy machine; clusters.
          HAAGENT_GUARD_FIGURES=200,200,50,20,1800,4 time_limit=10800 repeat_tier end_to_end --only GuardFigures.
          ;;
        faults)
          publish
          HAAGENT_FAULTS=${2:-20},${3:-$RANDOM} time_limit=7200 repeat_tier end_to_end --only Faults.
          ;;
        rejoins)
          publish
          filter=(-explicit only)
          HAAGENT_FAULTS=${2:-20},${3:-$RANDOM} time_limit=7200 repeat_tier end_to_end --only Rejoins.
          ;;
        copies)
          publish
          filter=(-explicit only)
          repeat_tier end_to_end --only A_large_replica
          ;;
        switchovers)
          publish
          filter=(-explicit only)
          repeat_tier end_to_end --only A_switchover_with_synchronous_replication
          ;;
        *) die "soak takes 'renewals', 'guard', 'faults', 'rejoins', 'copies' or 'switchovers', not '$1'." ;;
      esac
      ;;
    sim) sim "$@" ;;
    mutants) mutants "$@" ;;
    publish) publish "$@" ;;
    decisions) decisions ;;
    man) man_page ;;
    format)
      need_dotnet
      whitespace
      ;;
    clean)
      rm -rf artifacts
      find src tests -type d \( -name bin -o -name obj \) -prune -exec rm -rf {} +
      ;;
    help | -h | --help) usage ;;
    *)
      usage >&2
      die "unknown verb: $verb"
      ;;
  esac
}

main "$@"

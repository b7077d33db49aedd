name: CI

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

# A new commit cancels the previous run of its pull request. Every other run has a group of its own.
concurrency:
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

env:
  # The build runs as root and the cache action as the runner user. Both must use the same package directory.
  NUGET_PACKAGES: /home/runner/.nuget/packages

# build.sh runs as root: it installs missing packages, and some tests create network namespaces and tmpfs mounts.
# The test step times out before its job does, so that the results of a hung run are still uploaded.
jobs:
  test:
    if: github.event_name == 'pull_request' || github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 25
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
          cache: true
          cache-dependency-path: "**/packages.lock.json"

      - name: Run the quick tier
        timeout-minutes: 22
        run: sudo --preserve-env env "PATH=$PATH" ./build.sh test

      - name: Make root's files readable for the cache and the upload
        if: ${{ !cancelled() }}
        run: sudo chown --recursive "$USER:" "$GITHUB_WORKSPACE" "$NUGET_PACKAGES"

      - name: Upload the test results
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-results
          path: artifacts/test-results

  # The quick tier does not compile the native executables, so this job also fails over with them.
  demo:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json

      - name: Run the failover demo
        run: sudo --preserve-env env "PATH=$PATH" ./build.sh demo --failover

      - name: Run the failover demo with the native executables
        run: sudo --preserve-env env "PATH=$PATH" ./build.sh demo --failover --native

      - name: Run the failover demo on Consul
        run: sudo --preserve-env env "PATH=$PATH" ./build.sh demo --failover --native --dcs consul

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 185
    strategy:
      fail-fast: false
      matrix:
        verb:
          - test --all
          - test-deployments
          - test-ansible
          - test-kubernetes --only ApiServer # The other tests need cgroup v1, which these runners lack.
          - e2e --dcs consul
          - e2e --dcs zookeeper
          - soak incidents
          - soak takeovers
          - soak false-takeovers
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
          cache: true
          cache-dependency-path: "**/packages.lock.json"

      # build.sh uses micromamba to install PostgreSQL 18 from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      # build.sh downloads etcd from Debian sid, and apt needs Debian's keys to verify it.
      - name: Install the Debian archive keyring
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends debian-archive-keyring

      - name: Run ${{ matrix.verb }}
        timeout-minutes: 180
        run: sudo --preserve-env env "PATH=$PATH" ./build.sh ${{ matrix.verb }}

      - name: Make root's files readable for the cache and the upload
        if: ${{ !cancelled() }}
        run: sudo chown --recursive "$USER:" "$GITHUB_WORKSPACE" "$NUGET_PACKAGES"

      - name: Upload the test results
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-results-${{ strategy.job-index }}
          path: artifacts/test-results

  simulate:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json

      # "test --all" checks the coverage requirements, with the seeds 1 to 1,000.
      - name: Simulate 5,000 new histories
        run: |
          first=$((GITHUB_RUN_NUMBER * 5000))
          echo "Seeds $first to $((first + 4999)) at commit $GITHUB_SHA" | tee --append "$GITHUB_STEP_SUMMARY"
          sudo --preserve-env env "PATH=$PATH" ./build.sh sim 5000 --from "$first" --no-coverage

  compare:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 50
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json

      - name: Run 30 new plans against HaAgent and Patroni
        timeout-minutes: 45
        run: sudo --preserve-env env "PATH=$PATH" ./build.sh soak compare --first-seed "$((GITHUB_RUN_NUMBER * 30))"

      - name: Make root's files readable for the upload
        if: ${{ !cancelled() }}
        run: sudo chown --recursive "$USER:" "$GITHUB_WORKSPACE"

      - name: Upload the report and the logs
        if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: compare
          path: artifacts/compare-*

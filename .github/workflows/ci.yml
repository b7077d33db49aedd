name: CI

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

# A new commit cancels the previous run of its pull request. Every other run has a group of its own.
concurrency:
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

# The container is privileged, because the tests create network namespaces, mounts and containers. The volumes give
# them directories that are not on overlayfs.
jobs:
  checks:
    runs-on: ubuntu-24.04
    container:
      image: buildpack-deps:bookworm-scm # Debian 12 with git and curl
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g --volume /tmp --volume /var/cache/haagent-tests
    timeout-minutes: 35
    strategy:
      fail-fast: false
      matrix:
        arguments:
          - test
          - lint
          - test --extended
          - audit
          - demo --failover
          - demo --failover --native
          - demo --failover --dcs consul
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: ./.github/actions/build
        with:
          arguments: ${{ matrix.arguments }}
          timeout: 25m

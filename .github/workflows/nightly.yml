name: Nightly

# Each job must also pass before a release.
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

env:
  HAAGENT_FUZZ_SEED: ${{ github.run_number }} # Each run tries other inputs.

jobs:
  slow:
    runs-on: ubuntu-24.04
    container:
      image: buildpack-deps:bookworm-scm # Debian 12 with git and curl
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g --volume /tmp --volume /var/cache/haagent-tests
    timeout-minutes: 210
    strategy:
      fail-fast: false
      matrix:
        arguments:
          - audit
          - test --all --part lint --part unit --part docs
          - test --all --part integration --part newest-etcd
          - test --all --part end-to-end
          - test --all --part newest-postgresql
          - test --all --part newest-programs
          - test --all --part mutants
          - test --all --part simulation
          - test-deployments
          - test-ansible
          - test-setup
          - test-kubernetes --only ApiServer # The other tests need cgroup v1, which these runners lack.
          - e2e --dcs consul
          - e2e --dcs zookeeper
          - soak incidents
          - soak takeovers
          - soak false-takeovers
          - soak compare --mix ordinary --plans 80 --first-seed $((10000 + GITHUB_RUN_NUMBER * 80))
          - soak compare --mix hard --plans 25 --first-seed $((10000 + GITHUB_RUN_NUMBER * 25))
          - soak compare --mix takeover --plans 15 --first-seed $((10000 + GITHUB_RUN_NUMBER * 15))
          - sim 5000 --from $((GITHUB_RUN_NUMBER * 5000)) --no-coverage
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: ./.github/actions/build
        with:
          arguments: ${{ matrix.arguments }}
          timeout: 200m

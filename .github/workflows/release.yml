name: Release

# A tag publishes a release. The scheduled and manual runs only build and test the packages.
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]
  schedule:
    - cron: "43 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  package:
    runs-on: ubuntu-24.04
    container: debian:12
    timeout-minutes: 45
    env:
      DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: 1
    steps:
      - name: Install the tools that the actions need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates curl git

      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json

      - name: Build the packages
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          ./build.sh package

      - name: Check that the packages have the version of the tag
        if: github.ref_type == 'tag'
        run: ls "artifacts/packages/haagent_${GITHUB_REF_NAME#v}_amd64.deb"

      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: artifacts/packages
          if-no-files-found: error

      # The linters run here, because other versions of them report other problems.
      - name: Check the package files
        run: ./build.sh test-packages --only PackageFileTests --only LibcAbiTests

  # systemd-nspawn does not run inside the container of the previous job.
  test:
    needs: package
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json

      - uses: actions/download-artifact@v7
        with:
          name: packages
          path: artifacts/packages

      - name: Test the packages under systemd, and the arm64 programs under qemu
        run: sudo --preserve-env env "PATH=$PATH" ./build.sh test-packages --only SystemdPackageTests --only Arm64Tests

      - name: Run the quick tier
        if: github.ref_type == 'tag'
        run: sudo --preserve-env env "PATH=$PATH" ./build.sh test

  publish:
    if: github.event_name == 'push'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: packages
          path: packages

      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          options=(--verify-tag --title "HaAgent ${GITHUB_REF_NAME#v}")
          [[ $GITHUB_REF_NAME != *-* ]] || options+=(--prerelease)
          changelog=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" "${options[@]}" --notes "See the [changelog]($changelog)." packages/*

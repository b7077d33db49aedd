name: Release

# A tag publishes a release, as docs/develop/release.md describes. The other runs only build and test the packages.
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]
  schedule:
    - cron: "43 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

# Each release includes the packages of the previous ones, so two releases must not overlap.
concurrency: release-${{ github.event_name }}

defaults:
  run:
    shell: bash

env:
  RELEASE_URL: ${{ vars.RELEASE_URL }}

jobs:
  test:
    if: github.event_name == 'push'
    uses: ./.github/workflows/nightly.yml

  build:
    runs-on: ubuntu-24.04
    container:
      image: buildpack-deps:bookworm-scm # Debian 12 with git and curl
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g --volume /tmp --volume /var/cache/haagent-tests
    timeout-minutes: 150
    environment: ${{ github.event_name == 'push' && 'release' || '' }} # Only tags can read its key.
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # MinVer derives the version from git tags.
          persist-credentials: false

      - uses: ./.github/actions/build
        with:
          arguments: package
          timeout: 45m

      # A newer SDK rewrites the lock files, and the provenance would then name no commit.
      - name: Check that the packages were built from the tag
        if: github.event_name == 'push'
        run: |
          git diff --exit-code
          ls "artifacts/packages/haagent_${GITHUB_REF_NAME#v}_amd64.deb"

      - run: ./build.sh test-packages

      # The programs are not compiled again, so the release has those that were tested.
      - name: Build and sign the release
        if: github.event_name == 'push'
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
          AUTHORIZATION: "Authorization: Bearer ${{ github.token }}"
        run: |
          options=(--url "$RELEASE_URL" --image "ghcr.io/${GITHUB_REPOSITORY,,}")
          releases=$(printenv AUTHORIZATION | curl -fsS --header @- "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/releases")
          [[ $releases == *tag_name* ]] || options+=(--first)
          key=$(mktemp --tmpdir=/dev/shm)
          trap 'rm "$key"' EXIT
          printenv RELEASE_KEY >"$key"
          unset RELEASE_KEY
          ./build.sh release --key "$key" "${options[@]}"
          tar --create --file artifacts/artifact.tar --directory artifacts/release .

      # GitHub Pages expects these two names.
      - if: github.event_name == 'push'
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: github-pages
          path: artifacts/artifact.tar

  publish:
    needs: [test, build]
    runs-on: ubuntu-24.04
    container: buildpack-deps:bookworm-scm
    timeout-minutes: 30
    environment: github-pages
    permissions:
      contents: write
      id-token: write
      packages: write
      pages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: github-pages

      # A job that is repeated after a later release has an artifact without that release.
      - name: Check that no published package would be removed
        run: |
          tar --extract --file artifact.tar
          status=$(curl -sSL --output published --write-out '%{http_code}' "${RELEASE_URL%/}/SHA256SUMS")
          [[ $status == 200 || $status == 404 ]]
          if grep '\.deb$' published | grep --invert-match --fixed-strings --file SHA256SUMS; then exit 1; fi

      - name: Push the image, before the chart that refers to it is published
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends gh skopeo
          version=${GITHUB_REF_NAME#v}
          printenv GH_TOKEN | skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io
          skopeo copy --preserve-digests "oci-archive:releases/$version/haagent-$version-image-amd64.tar" \
            "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$version"

      - uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0

      - name: Wait until the address serves this release
        timeout-minutes: 12 # GitHub Pages lets a cache keep a file for ten minutes.
        run: until curl -fsSL "${RELEASE_URL%/}/SHA256SUMS" | cmp - SHA256SUMS; do sleep 20; done

      - name: Attach the files to a GitHub release
        run: |
          version=${GITHUB_REF_NAME#v}
          options=(--title "HaAgent $version" --notes "See the [changelog](${RELEASE_URL%/}/CHANGELOG.html).")
          [[ $version != *-* ]] || options+=(--prerelease)
          gh release create "$GITHUB_REF_NAME" --verify-tag "${options[@]}" "releases/$version"/*

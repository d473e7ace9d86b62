# Publishes a release of the repository that it runs in: docs/releasing.md.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  # Runs the build scripts of all dependencies, so it can neither write nor sign.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    permissions:
      contents: read
    env:
      # As in the Dockerfile.
      RUSTUP_TOOLCHAIN: "1.100"
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Compare the tag with the version
        run: |
          source scripts/common.sh
          [[ $GITHUB_REF_NAME == "v$(version)" ]] || fail "the tag is $GITHUB_REF_NAME, but Cargo.toml has $(version)"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install the toolchains
        run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends gcc-aarch64-linux-gnu libc6-dev-arm64-cross
      - name: Build
        run: |
          source_url=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY
          make dist ARCHES='amd64 arm64' IMAGE="ghcr.io/${GITHUB_REPOSITORY,,}" SOURCE_URL="$source_url" \
            RELEASE_URL="$source_url/releases/download/$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v5
        with:
          name: dist
          path: dist/
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write # the release
      packages: write # image, chart and their signatures
      id-token: write # the identity that cosign signs with
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/download-artifact@v6
        with:
          name: dist
          path: dist/
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          scripts/with publishing
          scripts/with publishing -- crane auth login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          scripts/with publishing -- helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - name: Push and sign
        run: scripts/with publishing -- scripts/publish
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          options=(--verify-tag --title "Mainstay ${GITHUB_REF_NAME#v}")
          [[ $GITHUB_REF_NAME != *-* ]] || options+=(--prerelease)
          pages=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME
          gh release create "$GITHUB_REF_NAME" dist/* --repo "$GITHUB_REPOSITORY" "${options[@]}" \
            --notes "[Changes]($pages/CHANGELOG.md). [How to verify and install these files]($pages/docs/releasing.md)."

# Builds and publishes a release for each version tag. See docs/internals/releases.md.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/ci.yml
    with:
      extended: true

  # Native runners let scripts/release start each image, and avoid a second CLI build for the shell completions.
  build:
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 300
    container:
      # The same Debian release as the base image in deploy/Dockerfile. The runner's own C library is too new for it.
      image: rust:1-bookworm
      # Buildah mounts file systems.
      options: --privileged
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Check that the tag matches the version
        run: |
          version=$(sed -n '/^\[workspace.package\]/,/^$/s/^version = "\(.*\)"/\1/p' Cargo.toml)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but Cargo.toml has version $version"
            exit 1
          fi
          if ! grep -qxF "version: $version" helm/wcdn/Chart.yaml || ! grep -qxF "appVersion: \"$version\"" helm/wcdn/Chart.yaml; then
            echo "::error::set version and appVersion in helm/wcdn/Chart.yaml to $version"
            exit 1
          fi
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - name: Install the tools
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends buildah python3
          rustup toolchain install
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Build
        run: scripts/release --to target/artifacts archive debian sbom images
        env:
          # Limits memory use during link-time optimization.
          CARGO_BUILD_JOBS: 2
          DEBFULLNAME: ${{ vars.DEBFULLNAME }}
          DEBEMAIL: ${{ vars.DEBEMAIL }}
      - uses: actions/upload-artifact@v6
        with:
          name: release-${{ matrix.arch }}
          path: target/artifacts/wcdn*
          if-no-files-found: error
          compression-level: 0
          retention-days: 7

  # Only the CLI: the servers need Linux.
  macos:
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: macos-15-intel, target: x86_64-apple-darwin }
          - { arch: arm64, runner: macos-15, target: aarch64-apple-darwin }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build
        run: |
          rustup toolchain install
          cargo build --profile dist --locked --target ${{ matrix.target }} --package wcdn
        env:
          # Releases keep the entropy source that .cargo/config.toml disables.
          AWS_LC_SYS_NO_JITTER_ENTROPY: 0
          MACOSX_DEPLOYMENT_TARGET: "12.0"
      - name: Package
        run: scripts/release-macos ${{ matrix.arch }} target/${{ matrix.target }}/dist/wcdn target/artifacts
      - uses: actions/upload-artifact@v6
        with:
          name: release-macos-${{ matrix.arch }}
          path: target/artifacts/wcdn*
          if-no-files-found: error
          compression-level: 0
          retention-days: 7

  # Only this job can write, and it runs no code from dependencies. The runner image has Buildah, Helm and gh.
  publish:
    needs: [test, build, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          pattern: release-*
          merge-multiple: true
          path: target/artifacts
      - name: Build the chart
        run: scripts/release --to target/artifacts chart
      - name: Publish
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          .github/publish target/artifacts "${GITHUB_REF_NAME#v}" "ghcr.io/${GH_REPO,,}"
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}

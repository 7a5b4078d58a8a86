# Runs the lints and the tests for each pull request and each push to main. The release workflow calls it too. See CONTRIBUTING.md.
name: CI

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
    inputs:
      extended:
        description: Also run make test-all
        type: boolean
        default: false

permissions:
  contents: read

concurrency:
  # A new commit replaces the run of its pull request. Every push to main is tested.
  group: ci-${{ github.ref }}-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  test:
    # Use only disposable runners: the pull request's code runs as root in a privileged container.
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      # scripts/install uses Debian 12's packages.
      image: rust:1-bookworm
      # Tests create namespaces, mount file systems, open /dev/fuse and /dev/net/tun, and listen on ::1.
      # They also kill parent processes, so an init process must reap the orphans.
      options: >-
        --privileged --init --shm-size 2g --ulimit nofile=65536:65536
        --sysctl net.ipv6.conf.all.disable_ipv6=0
      # The runner's preinstalled SDKs, which the first step deletes.
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/local/.ghcup:/unused/haskell
        - /usr/share/dotnet:/unused/dotnet
        - /usr/share/swift:/unused/swift
    steps:
      - name: Free disk space
        run: |
          find /unused -mindepth 2 -delete
          free=$(df --block-size GB --output=avail . | tr -dc 0-9)
          if [ "$free" -lt 25 ]; then
            echo "::error::the runner has $free GB of free disk space, and the tests need 25 GB; use a larger runner"
            exit 1
          fi
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # Debian's version is too old.
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install the tools
        run: |
          rustup toolchain install
          cargo install --locked cargo-nextest@0.9.143
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run ${{ inputs.extended && '--extended' || '' }}

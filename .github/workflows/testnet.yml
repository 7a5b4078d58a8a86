# Checks WCDN's assumptions about Walrus against testnet. It needs no wallet and no secret. See docs/operations/check-walrus.md.
name: Testnet

on:
  schedule:
    - cron: "17 5 * * *"
  workflow_dispatch:
    inputs:
      publisher:
        description: URL of a public testnet publisher, if the default one is down
        type: string

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  contract:
    # Forks would multiply the load on the public publisher.
    if: github.event_name == 'workflow_dispatch' || !github.event.repository.fork
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build the CLI
        run: |
          rustup toolchain install
          cargo build --locked -p wcdn
      - name: Run the contract suite
        env:
          PUBLISHER: ${{ inputs.publisher }}
        run: target/debug/wcdn doctor walrus --network testnet ${PUBLISHER:+--publisher "$PUBLISHER"} | tee report.txt
      - name: Publish the report
        if: ${{ !cancelled() && hashFiles('report.txt') != '' }}
        # Indented text is a code block, whatever a server put in it.
        run: sed 's/^/    /' report.txt >> "$GITHUB_STEP_SUMMARY"

name: nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      minutes:
        description: budget in minutes; building comes on top
        default: "240"

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-latest
    container: debian:12
    timeout-minutes: 360
    steps:
      - name: git
        run: apt-get update -q && apt-get install -y -q --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # ci/lint tells added files from older ones by the history.
      - name: trust the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v5
        with:
          go-version-file: tests/clients/go/go.mod
          cache-dependency-path: tests/clients/go/go.sum
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - name: micromamba, with which the S3 tests install SeaweedFS
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - name: toolchains of the Rust and Java clients
        run: ./ci/deps clients
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/orrery
          key: ccache-nightly-${{ github.sha }}
          restore-keys: ccache-
      - name: the ledger of earlier nights
        uses: actions/cache/restore@v4
        with:
          path: build/ledger
          key: ledger-${{ github.run_id }}
          restore-keys: ledger-
      - name: ci/nightly
        run: ./ci/nightly "${{ inputs.minutes || '240' }}"
      - name: keep the ledger, after red nights too
        if: always()
        uses: actions/cache/save@v4
        with:
          path: build/ledger
          key: ledger-${{ github.run_id }}
      - name: summary
        if: always()
        run: cat build/nightly/summary.md >> "$GITHUB_STEP_SUMMARY" || true
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: nightly-report
          path: |
            build/nightly/
            build/ledger/
            build/fuzz/findings/
            build/results/
          if-no-files-found: warn

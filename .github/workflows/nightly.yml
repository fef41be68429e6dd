name: nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      minutes:
        description: minutes for each job instead of its own, building included; at most 330
        default: ""

permissions:
  contents: read

jobs:
  nightly:
    name: ${{ matrix.name }} on Debian ${{ matrix.debian }}
    strategy:
      fail-fast: false
      matrix:
        include:  # Every stage of ci/nightly is in one job on Debian 12. The minutes allow for building with an empty cache.
          - {debian: 12, name: processes, stages: "tests,clients,upgrade,soak", minutes: 240}
          - {debian: 12, name: analyzer, stages: analyzer, minutes: 330}
          - {debian: 12, name: searches, stages: "models,checkers,explorer", minutes: 90}
          - {debian: 12, name: benchmarks, stages: benchmarks, minutes: 90}
          - {debian: 12, name: sanitizers, stages: sanitizers, minutes: 180}
          - {debian: 12, name: mutants, stages: "regressions,mutants,shrinking", minutes: 180}
          - {debian: 12, name: mutation, stages: mutation, minutes: 90}
          - {debian: 12, name: scale, stages: scale, minutes: 240}
          - {debian: 12, name: coverage, stages: coverage, minutes: 75}
          - {debian: 12, name: fuzzing, stages: fuzzing, minutes: 90}
          - {debian: 12, name: campaign, stages: campaign, minutes: 150}
          - {debian: 13, name: soak, stages: soak, minutes: 60}
          - {debian: 13, name: campaign, stages: campaign, minutes: 150}
    runs-on: ubuntu-latest
    container:
      image: debian:${{ matrix.debian }}
      options: --init  # Reaps the processes that tests kill.
    timeout-minutes: 360
    env:
      JOB: nightly-${{ matrix.name }}-debian${{ matrix.debian }}
    steps:
      # zstd comes first because a cache is only restored with the compressor that saved it.
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends bzip2 ca-certificates git sudo zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # ci/lint tells added files from older ones by the history, and ci/upgrade builds releases.
      - name: the record of stages and the campaign's ledger from earlier nights
        uses: actions/cache/restore@v4
        with:
          path: build/ledger
          key: ledger-${{ env.JOB }}.${{ github.run_id }}
          # The second key finds a campaign's ledger that was saved before each job had a key of its own.
          restore-keys: |
            ledger-${{ env.JOB }}.
            ledger-debian${{ matrix.debian }}.
      - uses: ./.github/actions/set-up
        with:
          cache: ${{ env.JOB }}
          compiler-cache: full-debian${{ matrix.debian }}  # There is no room for one of each job.
      - name: toolchains of the Rust and Java clients
        if: contains(matrix.stages, 'clients')
        run: .github/as-user ./ci/deps clients
      - name: ci/nightly
        run: .github/as-user ./ci/nightly "$MINUTES" --only "$STAGES"
        timeout-minutes: 340  # Less than the job's, so that the caches and the report are saved.
        env:
          MINUTES: ${{ inputs.minutes || matrix.minutes }}
          STAGES: ${{ matrix.stages }}
      - if: always()
        uses: ./.github/actions/save-caches
        with:
          cache: ${{ env.JOB }}
      - name: keep the record and the ledger, after failed nights too
        if: always()
        uses: actions/cache/save@v4
        with:
          path: build/ledger
          key: ledger-${{ env.JOB }}.${{ github.run_id }}.${{ github.run_attempt }}
      - name: summary
        if: always()
        run: cat build/nightly/summary.md >> "$GITHUB_STEP_SUMMARY" || true
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: ${{ env.JOB }}
          path: |
            build/nightly/
            build/ledger/
            build/fuzz/findings/
            build/results/
          if-no-files-found: warn

# The long checks other than campaigns, which campaign.yml runs. docs/internals/nightly.md describes both.
name: nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      minutes:
        description: the budget of a whole night, instead of the variable NIGHT_MINUTES
        default: ""

permissions:
  contents: read

concurrency: nightly-${{ github.ref }}

jobs:
  plan:
    # A fork asks for scheduled nights by setting their budget.
    if: github.event_name != 'schedule' || !github.event.repository.fork || vars.NIGHT_MINUTES != ''
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.budget.outputs.jobs }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - id: budget
        run: ./ci/budget "$MINUTES" | tee -a "$GITHUB_STEP_SUMMARY"
        shell: bash  # With pipefail.
        env:
          MINUTES: ${{ inputs.minutes || vars.NIGHT_MINUTES }}

  nightly:
    name: ${{ matrix.name }} on Debian ${{ matrix.debian }}
    needs: plan
    if: needs.plan.outputs.jobs != '[]'
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.plan.outputs.jobs) }}
    runs-on: ubuntu-latest
    container:
      image: debian:${{ matrix.debian }}
      # --init reaps the processes that tests kill. Kubernetes needs namespaces of its own.
      options: --init ${{ matrix.name == 'kubernetes' && '--privileged' || '' }}
    timeout-minutes: 360
    env:
      JOB: nightly-${{ matrix.name }}-debian${{ matrix.debian }}
    steps:
      # zstd comes first because a cache is only restored with the compressor that saved it.
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git sudo zstd
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # ci/lint tells added files from older ones by the history, and ci/upgrade builds releases.
      - name: the record of stages from earlier nights
        uses: actions/cache/restore@v6
        with:
          path: build/ledger
          key: ledger-${{ env.JOB }}.${{ github.run_id }}
          restore-keys: ledger-${{ env.JOB }}.
      - uses: ./.github/actions/set-up
        with:
          cache: ${{ env.JOB }}
          compiler-cache: full-debian${{ matrix.debian }}  # There is no room for one of each job.
      - if: contains(matrix.stages, 'clients')
        uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Rust and Maven for the clients
        if: contains(matrix.stages, 'clients')
        shell: bash
        run: |
          apt-get install -y -q --no-install-recommends curl
          curl -fsS https://sh.rustup.rs | .github/as-user sh -s -- -y --profile minimal --default-toolchain 1.100
          curl -fsS https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz | tar -xzC /opt
          printf '%s\n' /home/dev/.cargo/bin /opt/apache-maven-3.10.3/bin >> "$GITHUB_PATH"
      - name: ci/nightly
        run: .github/as-user ./ci/nightly "$MINUTES" --only "$STAGES"
        timeout-minutes: 340  # Less than the job's, so that the caches and the report are saved.
        env:
          MINUTES: ${{ matrix.minutes }}
          STAGES: ${{ matrix.stages }}
      - if: always()
        uses: ./.github/actions/save-caches
        with:
          cache: ${{ env.JOB }}
      - name: keep the record, after failed nights too
        if: always()
        uses: actions/cache/save@v6
        with:
          path: build/ledger
          key: ledger-${{ env.JOB }}.${{ github.run_id }}.${{ github.run_attempt }}
      - name: summary
        if: always()
        run: cat build/nightly/summary.md >> "$GITHUB_STEP_SUMMARY" || true
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: ${{ env.JOB }}
          path: |
            build/nightly/
            build/ledger/
            build/fuzz/findings/
            build/results/
          if-no-files-found: warn
          overwrite: true

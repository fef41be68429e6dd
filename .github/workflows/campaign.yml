# The nightly campaign: one build for each system, its shards, a merge, and the issues. docs/internals/nightly.md describes it.
name: campaign

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      minutes:
        description: the budget of a whole night, instead of the variable NIGHT_MINUTES
        default: ""
      new_history:
        description: begin a history for each system that has none
        type: boolean
        default: false

permissions:
  contents: read

concurrency: campaign-${{ github.ref }}  # The history has one writer.

env:
  NEW_HISTORY: ${{ inputs.new_history && '--new-history' || '' }}

jobs:
  plan:
    # A fork asks for scheduled nights by setting their budget.
    if: github.event_name != 'schedule' || !github.event.repository.fork || vars.NIGHT_MINUTES != ''
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      releases: ${{ steps.budget.outputs.releases }}
      shards: ${{ steps.budget.outputs.shards }}
      run: ${{ steps.budget.outputs.run }}  # "Re-run failed jobs" keeps this name, and "Re-run all jobs" makes a new one.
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

  prepare:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        debian: ${{ fromJSON(needs.plan.outputs.releases) }}
    runs-on: ubuntu-latest
    container: debian:${{ matrix.debian }}
    timeout-minutes: 60
    steps:
      # zstd comes first because a cache is only restored with the compressor that saved it.
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git sudo zstd
      - uses: actions/checkout@v7
      - uses: ./.github/actions/set-up
        with:
          cache: campaign
          compiler-cache: full-debian${{ matrix.debian }}
          toolchains: "false"
      - run: .github/as-user ./ci/campaign prepare ${NEW_HISTORY:+"$NEW_HISTORY"}
      - uses: actions/upload-artifact@v7
        with:
          name: input-debian${{ matrix.debian }}  # ci/replay downloads it too.
          path: build/campaign/input/
          retention-days: 7
          overwrite: true

  shard:
    name: shard ${{ matrix.shard }} on Debian ${{ matrix.debian }}
    needs: [plan, prepare]
    if: ${{ !cancelled() && needs.plan.result == 'success' }}  # One system's failure must not stop the other's campaign.
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.plan.outputs.shards) }}
    runs-on: ubuntu-latest
    container:
      image: debian:${{ matrix.debian }}
      options: --init  # Reaps the processes of seeds that are cut off.
    timeout-minutes: 170
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: input-debian${{ matrix.debian }}
          path: build/campaign/input
      - uses: ./.github/actions/toolchain
      - run: ./ci/campaign shard "$SHARD" --run "$RUN" --minutes "$MINUTES"
        timeout-minutes: 150  # Less than the job's, so that the finished seeds are uploaded.
        env:
          RUN: ${{ needs.plan.outputs.run }}
          SHARD: ${{ matrix.shard }}
          MINUTES: ${{ matrix.minutes }}
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: shard-${{ needs.plan.outputs.run }}-debian${{ matrix.debian }}-${{ strategy.job-index }}
          path: build/campaign/shards/
          retention-days: 7
          overwrite: true

  merge:
    needs: [plan, shard]
    if: ${{ !cancelled() && needs.plan.result == 'success' }}
    strategy:
      fail-fast: false
      max-parallel: 1  # All push to one branch.
      matrix:
        debian: ${{ fromJSON(needs.plan.outputs.releases) }}
    runs-on: ubuntu-latest
    container: debian:${{ matrix.debian }}
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - run: |
          apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # A commit can name the failure that it fixes.
      - uses: actions/download-artifact@v8
        with:
          name: input-debian${{ matrix.debian }}
          path: build/campaign/input
      - uses: actions/download-artifact@v8
        with:
          pattern: shard-${{ needs.plan.outputs.run }}-debian${{ matrix.debian }}-*
          path: build/campaign/shards
          merge-multiple: true
      - uses: ./.github/actions/toolchain
      - run: ./ci/campaign merge ${NEW_HISTORY:+"$NEW_HISTORY"} ${PUSH:+"$PUSH"}
        env:
          PUSH: ${{ github.ref == format('refs/heads/{0}', github.event.repository.default_branch) && '--push' || '' }}
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: report-debian${{ matrix.debian }}
          path: build/campaign/report/
          overwrite: true

  issues:
    needs: [plan, merge]
    if: >-
      !cancelled() && needs.plan.result == 'success' && github.event.repository.has_issues
      && github.ref == format('refs/heads/{0}', github.event.repository.default_branch)
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
      issues: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: ./ci/issues
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}

name: ci

on:
  push:
  pull_request:

permissions:
  contents: read

# A newer push cancels the run of an older one. On the default branch it waits instead, so that the caches are saved.
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.ref != format('refs/heads/{0}', github.event.repository.default_branch) }}

jobs:
  test:
    name: ${{ matrix.command }} on Debian ${{ matrix.debian }}
    strategy:
      fail-fast: false
      matrix:
        include:
          # The sources follow the version of clang-format that Debian 12 has.
          - {debian: 12, name: run, command: ./.ci/run, toolchains: "true"}
          - {debian: 13, name: run, command: ./ci/test, toolchains: "false"}
          - {debian: 12, name: full, command: ./ci/test --full, toolchains: "true"}
          - {debian: 13, name: full, command: ./ci/test --full, toolchains: "true"}
    runs-on: ubuntu-latest
    container:
      image: debian:${{ matrix.debian }}
      options: --init  # Reaps the processes that tests kill.
    timeout-minutes: 170
    steps:
      # zstd comes first because a cache is only restored with the compressor that saved it.
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git sudo zstd
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # ci/lint tells added files from older ones by the history, and ci/upgrade builds releases.
      - uses: ./.github/actions/set-up
        with:
          cache: ${{ matrix.name }}-debian${{ matrix.debian }}
          compiler-cache: ${{ matrix.name }}-debian${{ matrix.debian }}
          toolchains: ${{ matrix.toolchains }}
      - run: .github/as-user ${{ matrix.command }}
        timeout-minutes: 150  # Less than the job's, so that the caches are saved.
      - if: always()
        uses: ./.github/actions/save-caches
        with:
          cache: ${{ matrix.name }}-debian${{ matrix.debian }}
          compiler-cache: ${{ matrix.name }}-debian${{ matrix.debian }}

  # Leaves the newest compiler's cache of each job: 4 GB, and 8 GB until this job has run.
  drop-old-caches:
    needs: test
    if: always() && github.ref == format('refs/heads/{0}', github.event.repository.default_branch)
    runs-on: ubuntu-latest
    permissions:
      actions: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - run: |
          gh cache list --key ccache- --limit 100 --json key \
            --jq 'map(.key) | group_by(split(".")[0]) | map(sort | .[:-1]) | flatten | .[]' |
            xargs --no-run-if-empty --max-args 1 gh cache delete

  container:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    defaults:
      run:
        working-directory: deploy/container
    steps:
      - uses: actions/checkout@v7
      - name: build the image
        run: docker compose build
      - name: three stores keep a value
        run: |
          ORRERY_NEW=--new docker compose up -d
          docker compose run --rm ctl init
          docker compose exec -T store1 orrery kv put greeting hello
          test "$(docker compose exec -T store2 orrery kv get greeting)" = hello
      - if: failure()
        run: docker compose logs

# Publishes the Debian packages, the image and the chart of a tag. docs/internals/releasing.md describes the steps.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

env:
  TAG: ${{ github.ref_name }}

jobs:
  package:
    name: package for Debian ${{ matrix.debian }}
    strategy:
      matrix:
        debian: [12, 13]
    runs-on: ubuntu-latest
    container:
      image: debian:${{ matrix.debian }}
      options: --init  # Reaps the processes that tests kill.
    timeout-minutes: 120
    steps:
      - run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates git sudo zstd
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/set-up
        with:
          cache: release
          compiler-cache: release  # No job saves one of this name, so that everything is compiled from the tag.
          toolchains: "false"
      - run: .github/as-user ./ci/release check "$TAG"
      - run: .github/as-user ./ci/test
      - run: .github/as-user ./ci/release package "$TAG"
      - name: the package installs and runs
        run: apt-get install -y -q "./build/dist/$TAG"/*.deb && orrery-sim run --scenario quiet --seed 1
      - uses: actions/upload-artifact@v7
        with:
          name: package-debian${{ matrix.debian }}
          path: build/dist/
          if-no-files-found: error
          overwrite: true

  publish:
    needs: package
    runs-on: ubuntu-latest  # It has buildah, skopeo, helm and gh.
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      REGISTRY: ghcr.io/${{ github.repository_owner }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          path: build/dist
          merge-multiple: true
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: sudo env "PATH=$PATH" ./ci/release image "$TAG" --registry "$REGISTRY" && sudo chown -R "$USER" .
      - run: ./ci/release chart "$TAG" --registry "$REGISTRY"
      - run: ./ci/release checksums "$TAG"
      - name: ci/release publish
        run: |
          echo "$GH_TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin  # For skopeo and helm.
          ./ci/release publish "$TAG" --registry "$REGISTRY"
        env:
          GH_TOKEN: ${{ github.token }}

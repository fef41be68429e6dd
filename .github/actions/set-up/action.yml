name: set up
description: In a Debian container, after the checkout, installs the toolchain, makes the user of .github/as-user and restores its caches.

inputs:
  cache:
    description: Name of the job's small cache, which holds the results of static checks.
    required: true
  compiler-cache:
    description: Name of the compiler's cache, which takes up to 1 GB. Only the jobs of ci.yml save one.
    required: true
  toolchains:
    description: Whether to install Go and Node.js, which the tests with outside clients and servers need.
    default: "true"

runs:
  using: composite
  steps:
    - if: inputs.toolchains == 'true'
      uses: actions/setup-go@v7
      with:
        go-version-file: tests/clients/go/go.mod
        cache: false
    - if: inputs.toolchains == 'true'
      uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: ./.github/actions/toolchain
    - shell: bash
      run: |
        useradd --create-home dev
        echo 'dev ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/dev
    - uses: actions/cache/restore@v6
      with:
        path: /home/dev/.cache/ccache
        key: ccache-${{ inputs.compiler-cache }}.
        restore-keys: ccache-${{ inputs.compiler-cache }}.
    - uses: actions/cache/restore@v6
      with:
        path: /home/dev/.cache/orrery
        key: checks-${{ inputs.cache }}.${{ github.sha }}
        restore-keys: checks-${{ inputs.cache }}.
    - shell: bash
      run: |
        chown -R dev: /home/dev "$GITHUB_WORKSPACE"
        git config --system --add safe.directory "$GITHUB_WORKSPACE"

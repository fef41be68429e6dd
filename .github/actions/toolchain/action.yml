name: toolchain
description: In a Debian container, after the checkout, installs micromamba and the versions of GCC, CMake and Python that Orrery needs.

runs:
  using: composite
  steps:
    - shell: bash
      run: apt-get install -y -q --no-install-recommends bzip2
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
        generate-run-shell: false
    - shell: bash
      run: install "$(command -v micromamba)" /usr/local/bin/ && ./ci/toolchain

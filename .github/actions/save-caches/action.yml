name: save caches
description: Saves what .github/actions/set-up restores. Call it with `always()`, so that a failed run warms the next one too.

inputs:
  cache:
    description: Name of the small cache, as given to set-up.
    required: true
  compiler-cache:
    description: Name of the compiler's cache, as given to set-up. If it is empty, that cache is not saved.
    default: ""

runs:
  using: composite
  steps:
    - if: always()
      uses: actions/cache/save@v6
      with:
        path: /home/dev/.cache/orrery
        key: checks-${{ inputs.cache }}.${{ github.sha }}.${{ github.run_id }}.${{ github.run_attempt }}
    # GitHub evicts caches once a repository has 10 GB of them. So only the default branch saves a compiler's cache, and only
    # once a day, since a key that exists is not saved again.
    - id: today
      if: always() && inputs.compiler-cache != '' && github.ref == format('refs/heads/{0}', github.event.repository.default_branch)
      shell: bash
      run: echo "date=$(date -u +%F)" >> "$GITHUB_OUTPUT"
    - if: always() && steps.today.outputs.date != ''
      uses: actions/cache/save@v6
      with:
        path: /home/dev/.cache/ccache
        key: ccache-${{ inputs.compiler-cache }}.${{ steps.today.outputs.date }}

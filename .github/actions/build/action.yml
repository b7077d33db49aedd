name: Run build.sh
description: Installs the .NET SDK and the other tools of a verb, runs that verb, and uploads the logs of a failure.

inputs:
  arguments:
    description: The arguments of build.sh. The shell expands them.
    required: true
  timeout:
    description: Shorter than the timeout of the job, so that the logs of a hung run are still uploaded.
    required: true

runs:
  using: composite
  steps:
    # The runner's user owns the checkout, and the container has no libicu.
    - shell: bash
      run: |
        git config --system --add safe.directory "$GITHUB_WORKSPACE"
        echo DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 >>"$GITHUB_ENV"

    - uses: actions/setup-dotnet@c2fa09f4bde5ebb9d1777cf28262a3eb3db3ced7 # v5.2.0
      with:
        global-json-file: global.json

    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with:
        init-shell: none

    # Only the linters need Node.js, so every other job shows that it works without. The container has no libatomic.
    - if: contains(inputs.arguments, 'lint')
      shell: bash
      run: apt-get update && apt-get install --yes --no-install-recommends libatomic1

    - if: contains(inputs.arguments, 'lint')
      uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
      with:
        node-version: 26

    - shell: bash
      run: set -x && timeout ${{ inputs.timeout }} ./build.sh ${{ inputs.arguments }}

    # The comparison with Patroni writes a report that needs a review even if the command succeeds.
    - if: failure() || startsWith(inputs.arguments, 'soak compare')
      uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
      with:
        name: results-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_attempt }}
        path: |
          artifacts/test-results
          artifacts/compare-*

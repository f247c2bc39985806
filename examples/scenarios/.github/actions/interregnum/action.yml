name: Install Interregnum
description: Puts the command `interregnum` into the PATH. Only the first job builds it, and later jobs take it from the cache.

runs:
  using: composite
  steps:
    - name: Choose the version
      id: version
      shell: bash
      env:
        # The git repository of Interregnum, and a commit or a tag in it. With another revision, a seed may give another run.
        URL: "URL-OF-INTERREGNUM"
        REVISION: "REVISION-OF-INTERREGNUM"
      run: |
        echo "url=${URL:?put the git URL of Interregnum into .github/actions/interregnum/action.yml}" >>"$GITHUB_OUTPUT"
        echo "revision=$REVISION" >>"$GITHUB_OUTPUT"
        echo "$HOME/.interregnum/bin" >>"$GITHUB_PATH"
    - uses: actions/cache/restore@v6
      id: cache
      with:
        path: ~/.interregnum
        key: interregnum-${{ runner.os }}-${{ runner.arch }}-${{ steps.version.outputs.revision }}
    - name: Build the command
      if: steps.cache.outputs.cache-hit != 'true'
      shell: bash
      env:
        URL: ${{ steps.version.outputs.url }}
        REVISION: ${{ steps.version.outputs.revision }}
      run: |
        cargo install --locked --git "$URL" --rev "$REVISION" --root "$HOME/.interregnum" interregnum
    # The command is stored at once, so that it is kept even if the job finds a bug.
    - uses: actions/cache/save@v6
      if: steps.cache.outputs.cache-hit != 'true'
      with:
        path: ~/.interregnum
        key: ${{ steps.cache.outputs.cache-primary-key }}

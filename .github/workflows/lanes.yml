# Builds the command once, and then runs the lanes of a long script beside each other. They need the packages of Debian 12.
name: Lanes

on:
  workflow_call:
    inputs:
      script:
        description: The name of a script in .ci.
        type: string
        required: true
      lanes:
        description: Its lanes other than `build`, as a JSON list.
        type: string
        required: true

permissions:
  contents: read

env:
  CARGO_TERM_COLOR: always
  SCRIPT: .ci/${{ inputs.script }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: rust:1-bookworm
      # Tests trace programs.
      options: --privileged --init
    outputs:
      command: ${{ steps.command.outputs.artifact-id }}
    steps:
      - uses: actions/checkout@v7
      # In a container, the checkout belongs to another user.
      - run: git config --global --add safe.directory '*'
      # The cache saves the compilation of dependencies. Cargo compiles our own crates again, because a checkout has new times.
      # Without `restore-keys`, the files of earlier versions do not pile up.
      - uses: actions/cache@v6
        with:
          path: target/release
          key: release-build-${{ hashFiles('rust-toolchain.toml', 'Cargo.lock', 'Cargo.toml', '.cargo/config.toml') }}
      - run: |
          "$SCRIPT" release-build
      # An artifact does not keep the permissions of files.
      - run: tar --create --file command.tar target/release/interregnum target/release/examples/ordinary
      - uses: actions/upload-artifact@v7
        with:
          name: command
          path: command.tar
          retention-days: 14
        id: command
      # The other steps of this lane reuse the libraries of that build.
      - run: |
          "$SCRIPT" build
        env:
          COMMAND_IS_BUILT: 1
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: logs-build
          path: target/${{ inputs.script }}
          retention-days: 14

  lane:
    needs: build
    # The lanes need only the command, so they also run after a later step of that job has failed.
    if: ${{ !cancelled() && needs.build.outputs.command != '' }}
    strategy:
      fail-fast: false
      matrix:
        lane: ${{ fromJSON(inputs.lanes) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: rust:1-bookworm
      # Tests trace programs, and create cgroups and namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          # Some steps read earlier releases.
          fetch-depth: 0
      # In a container, the checkout belongs to another user.
      - run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/download-artifact@v8
        with:
          name: command
      - run: tar --extract --file command.tar && rm command.tar
      # A lane that has built nothing saves no cache, so a day without its steps does not take the key.
      - uses: actions/cache@v6
        with:
          path: |
            target/debug
            target/foreign
            target/planted
          key: builds-${{ inputs.script }}-${{ matrix.lane }}-${{ hashFiles('rust-toolchain.toml', 'Cargo.lock', 'Cargo.toml', '.cargo/config.toml', 'tests/foreign/Cargo.lock', 'tests/foreign/Cargo.toml') }}
      - uses: actions/cache/restore@v6
        with:
          path: |
            target/cache
            target/failing-seeds
          key: ${{ inputs.script }}-${{ matrix.lane }}-${{ hashFiles('.ci/before-release', '.ci/released', '.ci/steps') }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ${{ inputs.script }}-${{ matrix.lane }}-${{ hashFiles('.ci/before-release', '.ci/released', '.ci/steps') }}-
        id: cache
      - run: |
          "$SCRIPT" "$LANE"
        env:
          COMMAND_IS_BUILT: 1
          LANE: ${{ matrix.lane }}
      - uses: actions/cache/save@v6
        if: ${{ !cancelled() }}
        with:
          path: |
            target/cache
            target/failing-seeds
          key: ${{ steps.cache.outputs.cache-primary-key }}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: logs-${{ matrix.lane }}
          path: target/${{ inputs.script }}
          retention-days: 14

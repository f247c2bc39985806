# Tests the servers with new seeds for 30 minutes every night. The findings of earlier nights are retried first.
#
# If the example fails, as its README says, so does this job. To repeat a failure on another computer, unpack the artifact
# `replay` with `tar --extract --preserve-permissions`, and run the printed command in its folder, with `./interregnum`.
name: Fuzz

on:
  # GitHub turns this schedule off if a public repository has had no activity for 60 days.
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fuzz:
    runs-on: ubuntu-latest
    # Debian 12 has the keys for `debootstrap`, and a command that is built there also runs on later systems.
    container:
      image: rust:1-bookworm
      options: --security-opt seccomp=unconfined
    timeout-minutes: 90
    env:
      DEBIAN_FRONTEND: noninteractive
    steps:
      - uses: actions/checkout@v7
      # Programs can list this folder, so it must have the same names as the artifact.
      - run: rm -rf .git
      - uses: ./.github/actions/interregnum
      - run: cp "$(command -v interregnum)" .
      - name: Put the servers into a root folder
        run: |
          apt-get update
          apt-get install --yes debootstrap jq
          debootstrap --variant=minbase bookworm root
          printf '#!/bin/sh\nexit 101\n' | install /dev/stdin root/usr/sbin/policy-rc.d
          chroot root sh -c 'apt-get install --yes --no-install-recommends PACKAGES && apt-get clean'
          chroot root useradd --uid 1000 node
          rm -r root/dev
          jq '(.servers[], (.client, .commands | values)) += { root: "{here}/root", user: "node" }' programs.json >in-root.json
      - uses: actions/cache/restore@v6
        with:
          path: interregnum-fuzz
          key: fuzz-${{ github.run_id }}
          restore-keys: fuzz-
      - run: ./interregnum fuzz --programs in-root.json --workload WORKLOAD --further-faults all --for 30m --seed "$GITHUB_RUN_ID"
      - uses: actions/cache/save@v6
        if: ${{ !cancelled() }}
        with:
          path: interregnum-fuzz
          key: fuzz-${{ github.run_id }}-${{ github.run_attempt }}
      # An artifact cannot have a colon in a path, and the files of a node can.
      - name: Pack the report
        if: ${{ !cancelled() }}
        run: tar --create --gzip --file "$RUNNER_TEMP/fuzz.tar.gz" interregnum-fuzz
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: fuzz
          path: ${{ runner.temp }}/fuzz.tar.gz
          retention-days: 14
      # The root folder has 50 to 120 MB, and GitHub stores 500 MB for free. Each night packs it again while a finding is open.
      - name: Pack all that a replay needs
        if: ${{ failure() }}
        run: tar --create --gzip --file "$RUNNER_TEMP/replay.tar.gz" .
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: replay
          path: ${{ runner.temp }}/replay.tar.gz
          retention-days: 2

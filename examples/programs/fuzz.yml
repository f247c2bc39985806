# Tests the servers with new seeds for 30 minutes every night.
#
# Set the variable INTERREGNUM_URL of this repository to the git URL of Interregnum. If the example fails, as its README says,
# so does this job. To repeat a failure on another computer, unpack the artifact with `tar --extract --preserve-permissions`,
# and run the printed command in its folder, with `./interregnum`.
name: Fuzz

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fuzz:
    # The command then also runs on Debian 12.
    runs-on: ubuntu-22.04
    timeout-minutes: 90
    env:
      URL: ${{ vars.INTERREGNUM_URL }}
    steps:
      - uses: actions/checkout@v7
      # Programs can list this folder, so it must have the same names as the artifact.
      - run: rm -rf .git
      - name: Install Interregnum
        run: |
          cargo install --locked --git "${URL:?set the variable INTERREGNUM_URL}" interregnum
          cp ~/.cargo/bin/interregnum .
      - name: Put the servers into a root folder
        run: |
          sudo apt-get update
          sudo apt-get install --yes debootstrap debian-archive-keyring
          sudo debootstrap --variant=minbase bookworm root
          printf '#!/bin/sh\nexit 101\n' | sudo install /dev/stdin root/usr/sbin/policy-rc.d
          sudo chroot root sh -c 'apt-get install --yes --no-install-recommends PACKAGES && apt-get clean'
          sudo chroot root useradd --uid 1000 node
          sudo rm -r root/dev
          sudo chown -R "$USER" root
          jq '(.servers[], (.client, .commands | values)) += { root: "{here}/root", user: "node" }' programs.json >in-root.json
      - run: ./interregnum fuzz --programs in-root.json --workload WORKLOAD --further-faults all --for 30m --seed "$GITHUB_RUN_ID"
      - name: Pack the report and all that a replay needs
        if: ${{ !cancelled() }}
        run: tar --create --gzip --file "$RUNNER_TEMP/fuzz.tar.gz" .
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: fuzz
          path: ${{ runner.temp }}/fuzz.tar.gz

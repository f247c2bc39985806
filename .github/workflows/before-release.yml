name: Before a release

on:
  schedule:
    # GitHub deletes a cache after seven days without use, so once a week would be too rare.
    - cron: "17 3 * * 0,3"
  workflow_dispatch:

permissions:
  contents: read

env:
  CARGO_TERM_COLOR: always

jobs:
  everything:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v7
        with:
          # The script reads earlier releases.
          fetch-depth: 0
      - uses: actions/cache@v6
        with:
          path: target/cache
          key: releases-${{ runner.os }}-${{ hashFiles('rust-toolchain.toml', '.ci/before-release', '.ci/public-items', '.ci/released', '.ci/steps') }}
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" .ci/before-release

# Tests the protocol on every change. The report of a failure is kept as an artifact.
name: Test

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cargo/registry
            ~/.cargo/git
            target
          key: test-${{ hashFiles('rust-toolchain.toml', 'Cargo.lock') }}
      - run: cargo test
      - run: cargo run -- run scenarios/*.json --seeds 0..1000 --out report
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: report
          path: report
          include-hidden-files: true
          if-no-files-found: ignore
          retention-days: 14

name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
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
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cargo/registry/index
            ~/.cargo/registry/cache
            target/release
          key: nightly-${{ runner.os }}-${{ hashFiles('rust-toolchain.toml', '**/Cargo.lock', '**/Cargo.toml') }}
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" .ci/nightly

  # Runs 100,000 seeds of Paxos with random faults and settings.
  swarm:
    strategy:
      matrix:
        range: ["0..25000", "25000..50000", "50000..75000", "75000..100000"]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install
      - run: cargo build --release --locked
      - run: target/release/interregnum run scenarios/paxos/swarm.json --seeds ${{ matrix.range }} --out swarm
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: swarm-${{ strategy.job-index }}
          path: swarm

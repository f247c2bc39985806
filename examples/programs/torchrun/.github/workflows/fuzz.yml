# Tests the training job with new seeds for an hour every night.
name: Fuzz

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/interregnum
      - name: Install PyTorch
        run: conda create --yes --prefix ./env --override-channels --channel conda-forge python=3.12 numpy 'pytorch=2.13=cpu_generic*'
      - run: interregnum fuzz random-faults.json --programs programs.json --for 1h --seed "$GITHUB_RUN_ID" --format github
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: fuzz
          path: interregnum-fuzz
          include-hidden-files: true

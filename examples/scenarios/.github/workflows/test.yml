# Runs each scenario on every change. The report is kept as an artifact.
name: Test

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/interregnum
      - run: interregnum run scenarios --seeds 0..50 --out report --format github
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: report
          path: report
          include-hidden-files: true
          if-no-files-found: ignore
          retention-days: 14

# Fuzzes every night on four machines of GitHub Actions, and opens an issue for each new bug, with the scenario that
# shows it. It replaces .github/workflows/nightly.yml in a repository from `interregnum new FOLDER --template scenarios`.
name: Fuzz

on:
  # GitHub turns this schedule off if a public repository has had no activity for 60 days.
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read
  issues: write

env:
  SCENARIOS: scenarios
  FOR: 1h

jobs:
  # Only this job builds the command, if the cache does not have it.
  install:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/interregnum

  fuzz:
    needs: install
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/interregnum
      # What earlier nights have found is tried first.
      - uses: actions/cache/restore@v6
        with:
          path: fuzz
          key: fuzz-${{ matrix.shard }}-${{ github.run_id }}
          restore-keys: fuzz-${{ matrix.shard }}-
      - name: fuzz
        run: |
          interregnum fuzz "$SCENARIOS" --for "$FOR" --campaign "$GITHUB_RUN_ID" --shard ${{ matrix.shard }}/4 --out fuzz/${{ matrix.shard }}
      - uses: actions/cache/save@v6
        if: always()
        with:
          path: fuzz
          key: fuzz-${{ matrix.shard }}-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: fuzz-${{ matrix.shard }}
          path: fuzz
          include-hidden-files: true
          retention-days: 14

  report:
    needs: fuzz
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/interregnum
      # Each artifact has a folder for its shard, because this action creates none if only one artifact matches.
      - uses: actions/download-artifact@v8
        with:
          pattern: fuzz-*
          path: shards
          merge-multiple: true
      - name: report
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          code=0
          interregnum report shards/* --campaign "$GITHUB_RUN_ID" --out report || code=$?
          cat report/summary.md >> "$GITHUB_STEP_SUMMARY"
          # Findings of earlier nights count, too: their issue may have failed.
          titles=$(gh issue list --state all --limit 1000 --json title --jq '.[].title')
          for id in $(jq -r '.findings[].id' report/fuzz.json); do
            ! grep -q "^$id:" <<< "$titles" || continue
            found=report/findings/$id
            title=$(jq -r '"\(.id): \(.what)"' "$found/finding.json")
            {
              jq -r '"Repeat it with\n\n```\n\(.replay)\n```\n\nThe smallest scenario that shows it:\n"' "$found/finding.json"
              printf '~~~json\n%s\n~~~\n' "$(cat "$found/smallest.json" || cat "$found/scenario.json")"
            } | gh issue create --title "${title:0:250}" --body-file - ||
              echo "::warning::$id has no issue yet. The next night tries again."
          done
          exit $code

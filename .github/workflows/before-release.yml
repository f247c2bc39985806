name: Before a release

on:
  schedule:
    # GitHub deletes a cache after seven days without use, so once a week would be too rare.
    - cron: "17 3 * * 0,3"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  lanes:
    uses: ./.github/workflows/lanes.yml
    with:
      script: before-release
      lanes: '["packaging", "newcomers", "releases", "real-time"]'

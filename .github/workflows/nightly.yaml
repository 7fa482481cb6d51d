# Runs all tests every night, and the seeded tests with new seeds. The log prints the first seed.
name: nightly

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    uses: ./.github/workflows/tests.yaml
    with:
      tier: all

  fresh-seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: Run the quick tier
        run: tests/run.sh --fresh-seeds

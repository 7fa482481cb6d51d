# Runs the seeded tests with new seeds every night. The log prints the first seed; see docs/development.md.
name: fresh-seeds

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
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
      - name: Run the operator's simulations of the long tier
        if: ${{ !cancelled() }}
        run: >-
          KV_FIRST_SEED=$((RANDOM * 30 + 2000)) dotnet artifacts/bin/Kv.Operator.Tests/release/Kv.Operator.Tests.dll
          -namespace Kv.Operator.Tests.Reconciling -class- '*.ArgoHealthTests'

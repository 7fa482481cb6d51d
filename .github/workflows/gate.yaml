# Runs the gate for each push and each pull request.
name: gate

on:
  push:
    branches: ["**"] # the release workflow tests the tags
  pull_request:

permissions:
  contents: read

# A newer commit of a pull request replaces the run of the one before. Each push gets its own result.
concurrency:
  group: gate-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  gate:
    uses: ./.github/workflows/tests.yaml
    with:
      tier: gate

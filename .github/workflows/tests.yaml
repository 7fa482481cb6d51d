# Runs the gate or all tests for the other workflows. See docs/internals/testing.md.
name: tests

on:
  workflow_call:
    inputs:
      tier:
        description: gate or all
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.tier == 'gate' && 90 || 300 }}
    # The tests need Debian and root. They create namespaces and cgroups, and mount overlays in the temporary folders.
    container:
      image: debian:12
      options: --privileged --init --cgroupns=host --volume /tmp --volume /var/tmp
    steps:
      - name: Install what the following steps need
        run: apt-get update -qq && apt-get install -y -qq bzip2 ca-certificates curl git libatomic1 libicu72 procps python3
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests build the previous release
          persist-credentials: false
      - name: Let root read the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v4
        with:
          node-version-file: .node-version
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Run the tests
        env:
          TIER: ${{ inputs.tier }}
        run: tests/run.sh "--$TIER"

# Runs all tests for each version tag, and then publishes it if the variable REGISTRY is set. See docs/internals/releasing.md.
name: release

on:
  push:
    tags: ["v*"]

permissions: {}

jobs:
  test:
    permissions:
      contents: read
    uses: ./.github/workflows/tests.yaml
    with:
      tier: all

  publish:
    needs: test
    if: vars.REGISTRY != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write # the release page
      id-token: write # signing without a stored key
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - uses: sigstore/cosign-installer@v4.0.0
      - uses: anchore/sbom-action/download-syft@v0
      - name: Check that the tag is the source's version
        run: grep -F "<Release>${GITHUB_REF_NAME#v}</Release>" Directory.Build.props
      - name: Build the release
        run: release/build.sh --url "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME"
      - name: Log in to the registry
        env:
          USERNAME: ${{ secrets.REGISTRY_USERNAME }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: docker login "${REGISTRY%%/*}" --username "$USERNAME" --password-stdin <<< "$PASSWORD"
      - name: Push and sign
        run: release/publish.sh "$REGISTRY"
      - name: Create the release page
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes artifacts/release/*

#!/usr/bin/env bash
# Raises .NET to its newest patch: first the node's packages, then the digests of the base images (requires crane).
set -euo pipefail
cd "$(dirname "$0")/.."

version=$(bash release/newest-dotnet.sh)
sed -i -E "s/(<NodeRuntimeVersion>)[^<]+/\1$version/" Directory.Build.targets
dotnet restore KvOperator.sln --force-evaluate -v q --nologo
echo "kv-node uses .NET $version"

sed -nE 's/^ARG [A-Z]+_IMAGE=([^@]+)@.*/\1/p' Dockerfile.* | sort -u | while read -r image; do
    digest=$(crane digest "$image")
    sed -i "s|=$image@.*|=$image@$digest|" Dockerfile.*
    echo "$image@$digest"
done

#!/usr/bin/env bash
# Downloads the Kubernetes schemas (npm's kubernetes-models), for the test that validates the rendered charts.
#
#   tests/tools/get-kubernetes-models.sh      prints ${KV_CACHE:-<repository>/.cache}/kubernetes-models-VERSION
set -euo pipefail

version=5.1.0
root=$(cd "$(dirname "$0")/../.." && pwd)
target=${KV_CACHE:-$root/.cache}/kubernetes-models-$version

if [ ! -d "$target/node_modules/kubernetes-models" ]; then
    mkdir -p "$(dirname "$target")"
    scratch=$(mktemp -d "$target.XXXXXX")
    trap 'rm -rf "$scratch"' EXIT
    npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$scratch" "kubernetes-models@$version" > /dev/null
    rm -rf "$target"
    mv "$scratch" "$target"
fi
echo "$target"

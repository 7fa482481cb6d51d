#!/usr/bin/env bash
# Downloads a package from npm, without running its scripts.
#
#   tests/tools/get-npm-package.sh NAME VERSION      prints ${KV_CACHE:-<repository>/.cache}/NAME-VERSION
#
# That folder contains node_modules.
set -euo pipefail

name=$1 version=$2
root=$(cd "$(dirname "$0")/../.." && pwd)
target=${KV_CACHE:-$root/.cache}/$name-$version

if [ ! -d "$target/node_modules/$name" ]; then
    mkdir -p "$(dirname "$target")"
    scratch=$(mktemp -d "$target.XXXXXX")
    trap 'rm -rf "$scratch"' EXIT
    npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$scratch" "$name@$version" > /dev/null
    rm -rf "$target"
    mv "$scratch" "$target"
fi
echo "$target"

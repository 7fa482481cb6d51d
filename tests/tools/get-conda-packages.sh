#!/usr/bin/env bash
# Installs packages from conda-forge into a folder of the cache, unless that has been done. Needs micromamba.
#
#   tests/tools/get-conda-packages.sh FOLDER PACKAGE...      prints ${KV_CACHE:-<repository>/.cache}/FOLDER/bin
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
target=${KV_CACHE:-$root/.cache}/${1:?usage: get-conda-packages.sh FOLDER PACKAGE...}
if [ "$(cat "$target/installed" 2> /dev/null)" != "${*:2}" ]; then
    rm -rf "$target"
    micromamba create -q -y -p "$target" -c conda-forge "${@:2}" >&2
    echo "${*:2}" > "$target/installed"
fi
echo "$target/bin"

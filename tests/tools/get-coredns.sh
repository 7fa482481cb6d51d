#!/usr/bin/env bash
# Fetches CoreDNS from conda-forge, for cluster.sh.
#
#   tests/tools/get-coredns.sh      prints the folder of the program
#
# Needs micromamba. The program is kept in ${KV_CACHE:-<repository>/.cache}.
set -euo pipefail
version=1.8.4
root=$(cd "$(dirname "$0")/../.." && pwd)
target=${KV_CACHE:-$root/.cache}/coredns-$version
if [ ! -x "$target/bin/coredns" ]; then
    rm -rf "$target"
    micromamba create -q -y -p "$target" -c conda-forge "coredns=$version" >&2
fi
echo "$target/bin"

#!/usr/bin/env bash
# Downloads the Kubernetes API server, controller manager and scheduler from conda-forge, for the scenario tests.
#
#   tests/tools/get-kubernetes.sh      prints the folder of the programs
#
# Needs micromamba. The programs are kept in ${KV_CACHE:-<repository>/.cache}.
set -euo pipefail
version=1.34.3
root=$(cd "$(dirname "$0")/../.." && pwd)
target=${KV_CACHE:-$root/.cache}/kubernetes-$version
if [ ! -x "$target/bin/kube-scheduler" ]; then
    rm -rf "$target"
    micromamba create -q -y -p "$target" -c conda-forge "kubernetes-server=$version" >&2
fi
echo "$target/bin"

#!/usr/bin/env bash
# Downloads MinIO and SeaweedFS from conda-forge, for the tests of snapshots in S3.
#
#   tests/tools/get-object-stores.sh      prints the folder of the programs
#
# Needs micromamba. The programs are kept in ${KV_CACHE:-<repository>/.cache}.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
target=${KV_CACHE:-$root/.cache}/object-stores
if [ ! -x "$target/bin/minio" ] || [ ! -x "$target/bin/weed" ]; then
    rm -rf "$target"
    micromamba create -q -y -p "$target" -c conda-forge minio-server=2025.01.20.14.49.07 seaweedfs=4.18 >&2
fi
echo "$target/bin"

#!/usr/bin/env bash
# Downloads MinIO and SeaweedFS from conda-forge, for the tests of snapshots in S3.
#
#   tests/tools/get-object-stores.sh      prints the folder of the programs
#
# Needs micromamba. The programs are kept in ${KV_CACHE:-<repository>/.cache}.
exec bash "$(dirname "$0")/get-conda-packages.sh" object-stores minio-server=2025.01.20.14.49.07 seaweedfs=4.18

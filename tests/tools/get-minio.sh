#!/usr/bin/env bash
# Downloads MinIO from conda-forge, for the tests of snapshots in S3.
#
#   tests/tools/get-minio.sh      prints the folder of the program
#
# Needs micromamba. The program is kept in ${KV_CACHE:-<repository>/.cache}.
exec bash "$(dirname "$0")/get-conda-packages.sh" minio minio-server=2025.01.20.14.49.07

#!/usr/bin/env bash
# Downloads SeaweedFS from conda-forge, for the tests of snapshots in S3.
#
#   tests/tools/get-seaweedfs.sh      prints the folder of the program
#
# Needs micromamba. The program is kept in ${KV_CACHE:-<repository>/.cache}.
exec bash "$(dirname "$0")/get-conda-packages.sh" seaweedfs seaweedfs=4.18

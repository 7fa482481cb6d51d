#!/usr/bin/env bash
# Fetches CoreDNS from conda-forge, for cluster.sh.
#
#   tests/tools/get-coredns.sh      prints the folder of the program
#
# Needs micromamba. The program is kept in ${KV_CACHE:-<repository>/.cache}.
exec bash "$(dirname "$0")/get-conda-packages.sh" coredns-1.8.4 coredns=1.8.4

#!/usr/bin/env bash
# Downloads the Kubernetes API server, controller manager and scheduler from conda-forge, for the scenario tests.
#
#   tests/tools/get-kubernetes.sh      prints the folder of the programs
#
# Needs micromamba. The programs are kept in ${KV_CACHE:-<repository>/.cache}.
exec bash "$(dirname "$0")/get-conda-packages.sh" kubernetes-1.34.3 kubernetes-server=1.34.3

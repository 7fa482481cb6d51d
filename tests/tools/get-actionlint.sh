#!/usr/bin/env bash
# Downloads actionlint from conda-forge, and shellcheck, with which it checks the commands of the workflows.
#
#   tests/tools/get-actionlint.sh      prints the folder of the programs
#
# Needs micromamba. The programs are kept in ${KV_CACHE:-<repository>/.cache}.
exec bash "$(dirname "$0")/get-conda-packages.sh" actionlint actionlint=1.7.12 shellcheck

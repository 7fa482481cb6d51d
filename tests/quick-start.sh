#!/usr/bin/env bash
# The quick start is in the root of the repository. This file keeps its released path working, whether it is sourced
# or run.
if [ "${BASH_SOURCE[0]:-}" != "$0" ]; then
    source "$(dirname "${BASH_SOURCE[0]:-$0}")/../quick-start.sh" "$@"
    return
fi
exec bash "$(dirname "$0")/../quick-start.sh" "$@"

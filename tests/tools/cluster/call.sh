#!/usr/bin/env bash
# Calls one function of cluster.sh in a new process, because unshare and nsenter can only start programs.
set -euo pipefail
tools=$(cd "$(dirname "$0")/.." && pwd)
source "$tools/cluster/common.sh"
"$@"

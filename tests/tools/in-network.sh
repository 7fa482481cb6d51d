#!/usr/bin/env bash
# Runs a command in a new network namespace. 127.0.0.0/8 and 10.0.0.0/8 are local there; other hosts are unreachable.
#
#   tests/tools/in-network.sh COMMAND [ARGUMENT...]
set -euo pipefail
[ $# -gt 0 ] || { echo "usage: in-network.sh COMMAND [ARGUMENT...]" >&2; exit 2; }
wrap=()
[ "$(id -u)" = 0 ] || wrap=(--user --map-root-user)
exec unshare "${wrap[@]}" --net sh -c 'ip link set lo up && ip route add local 10.0.0.0/8 dev lo && exec "$@"' sh "$@"

#!/usr/bin/env bash
# Finds the largest Kubernetes cluster whose load three members carry, with TLS and fsync, for kv-node and for etcd.
# Each search takes 5 to 10 minutes.
#
#   tests/Kv.Benchmarks/nodes-carried.sh [heartbeats] [pods9] [pods30] [same] [idle]
#
# "same" runs one trial of SAME (2000) nodes with 9 pods each, to compare CPU and memory. "idle" compares idle members.
# Settings: TRIAL_SECONDS (30), FIRST (the size of the first trial; a second number is for etcd), KV_ETCD (another etcd),
#           and those of measure.sh
set -euo pipefail

: "${TRIAL_SECONDS:=30}" "${SAME:=2000}" "${PAIRS:=3}"
scenarios=("$@")
[ $# -gt 0 ] || scenarios=(heartbeats pods9 pods30 same idle)
members=3
TLS=1
source "$(dirname "$0")/measure.sh"

tls=(--cacert "$data/ca.crt" --cert "$data/member.crt" --key "$data/member.key")

member_flags() { extra=(--quota-backend-bytes $((32 << 30)) --trusted-ca-file "$data/ca.crt" --client-cert-auth); }

search() { # pods per node, options
    timeout 3600 "${bench[@]}" nodes-carried --endpoints "$(url_of 1)" "$(url_of 2)" "$(url_of 3)" "${tls[@]}" \
        --pids "${pids[@]}" --seconds "$TRIAL_SECONDS" --pods-per-node "$@" | tee "$data/out" >&2
}

carried() { # pods per node, first size
    local first=${FIRST:-$2}
    if [ "$side" = ours ]; then first=${first% *}; else first=${first#* }; fi
    search "$1" --nodes "$first"
    note nodes "$(told nodes_carried)"
}

run_heartbeats() { carried 0 20000; }
run_pods9() { carried 9 2000; }
run_pods30() { carried 30 1000; }

cell() { awk -F '|' -v at="$1" -v by="$2" '/^\| [0-9]/ { value = $(at + 1) } END { print value * by }' "$data/out"; }

run_same() {
    search 9 --nodes "$SAME" --once
    note write_p99_us "$(cell 3 1000)"
    note millicores "$(cell 5 1000)"
    note heap_mb "$(cell 6 1)"
}

run_idle() {
    sleep 15 # kv-node returns free memory after 10 idle seconds
    note resident_kib $(($(memory VmRSS) >> 10))
    note heap_kib $(($(memory RssAnon) >> 10))
}

run_scenarios

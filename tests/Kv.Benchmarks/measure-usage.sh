#!/usr/bin/env bash
# Measures usage by prefix on one member: the time of a scrape and the memory with PREFIXES (1000000) distinct
# prefixes, and the time of "kubectl kv top"'s call with STORE_MIB (8192) of values.
#
#   tests/Kv.Benchmarks/measure-usage.sh [prefixes] [large]
#
# compare-builds.sh measures the cost per put. Pass it a build from before, or FLAGS_AFTER=--audit-log-output=FILE.
# Settings: those of measure.sh
set -euo pipefail

members=1
scenarios=("$@")
[ $# -gt 0 ] || scenarios=(prefixes large)
: "${PAIRS:=1}" "${SIDES:=ours}"
source "$(dirname "$0")/measure.sh"

member_flags() { extra=(--max-txn-ops 1000 --quota-backend-bytes $((32 << 30)) --unsafe-no-fsync --max-wals 1); }

time_calls() {
    note scrape_ms "$(curl -sS -f -o "$data/page" -w '%{time_total}' "$(http_of 1)/metrics" | awk '{ print $1 * 1000 }')"
    note series "$(grep -c '^kv_node_prefix' "$data/page" || true)"

    # PrefixesRequest with a limit of 1000, as the plugin sends it.
    printf '\0\0\0\0\003\040\350\007' > "$data/top.frame"
    h2load_measure /kvoperator.StoreUsage/Prefixes "$data/top.frame" 1 1 1 10
}

run_prefixes() {
    local count=${PREFIXES:-1000000}
    kv_bench txn --sequential --span 1000 --total $((count / 1000)) --keys "$count" --value-bytes 32 --own-prefixes
    time_calls
    sleep 15 # kv-node returns free memory after 10 idle seconds
    note heap_mib $(($(memory RssAnon) >> 20))
}

run_large() {
    local count=$((${STORE_MIB:-8192} * 100))
    kv_bench txn --sequential --span 100 --total $((count / 100)) --keys "$count" --value-bytes 10486 --clients 4 \
        --own-prefixes --duration 590
    time_calls
}

run_scenarios

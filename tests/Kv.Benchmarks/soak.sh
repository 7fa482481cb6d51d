#!/usr/bin/env bash
# Runs three members under a light mixed load, and fails if memory grows. Each round has reads, puts, watches and
# leases, then a compaction, a snapshot, a defragmentation and a restart of member 2 or 3. Member 1 stays up.
# Memory rises and falls with garbage collection, so the script compares member 1's highest anonymous memory up to
# BASELINE with its highest in a period of the same length at the end.
#
#   DURATION=3600 tests/Kv.Benchmarks/soak.sh
#
# Settings:   DURATION (3600), BASELINE (300) and ROUND (60) in seconds, RATE (40 puts and as many ranges a second),
#             GROWTH_PERCENT (10), and KV_NODE, KV_BENCH and DATA of measure.sh
set -euo pipefail

members=3
source "$(dirname "$0")/measure.sh"
DURATION=${DURATION:-3600}
BASELINE=${BASELINE:-300}
ROUND=${ROUND:-60}

# h2load needs much less CPU than kv-bench.
send() { # method, frame
    h2load -c 1 --rps "${RATE:-40}" -D "$ROUND" "--data=$data/$2.frame" -H 'content-type: application/grpc' \
        "http://$(client_of 1)/etcdserverpb.KV/$1" > "$data/$2.out"
    grep -q ' 0 failed, 0 errored' "$data/$2.out"
}

load() {
    local puts ranges watch lease before end=$((SECONDS + ROUND))
    before=$(revision)
    send Put soak-put &
    puts=$!
    send Range soak-range &
    ranges=$!
    timeout "$ROUND" "${node[@]}" etcdctl --endpoints "$(client_of 1)" watch --prefix "" > /dev/null &
    watch=$!
    while [ "$SECONDS" -lt "$end" ]; do
        lease=$(ctl lease grant 10 | awk '{ print $2 }')
        ctl put --lease "$lease" "leased/$lease" value > /dev/null
        echo "$SECONDS $(memory RssAnon)" >> "$results"
        sleep 5
    done
    wait "$puts"
    wait "$ranges"
    wait "$watch" || [ $? = 124 ]
    [ $(($(revision) - before)) -gt $((${RATE:-40} * ROUND / 2)) ] || { echo "most puts failed" >&2; exit 1; }
    kv_bench txn --span 100 --total 100 --keys 20000
}

prepare
"${bench[@]}" frame put --value-bytes 4096 > "$data/soak-put.frame"
"${bench[@]}" frame range --span 20 > "$data/soak-range.frame"

# With these, the Raft log reaches its full size long before the baseline.
extra=(--snapshot-count 1000 --snapshot-catchup-entries 1000)
start_servers ours
leader=1 # the member that the functions of measure.sh talk to
kv_bench txn --sequential --span 100 --total 200 --keys 20000
signals=(TERM TERM KILL KILL)
SECONDS=0
for ((round = 0; SECONDS < DURATION; round++)); do
    load
    compact
    ctl snapshot save "$data/snapshot" > "$data/out" 2>&1 || { cat "$data/out" >&2; exit 1; }
    ctl defrag > /dev/null
    stop_member $((2 + round % 2)) "${signals[round % 4]}" 2> /dev/null
    start_member ours $((2 + round % 2))
    await_member $((2 + round % 2))
    echo "$SECONDS s: revision $(revision), $(($(memory RssAnon) / 1000000)) MB"
done

awk -v baseline="$BASELINE" -v end="$SECONDS" -v percent="${GROWTH_PERCENT:-10}" '
    $1 <= baseline && $2 > first { first = $2 }
    $1 >= end - baseline && $2 > last { last = $2 }
    END {
        printf "member 1: %.0f MB by %d s, %.0f MB at the end\n", first / 1e6, baseline, last / 1e6
        exit last > first * (1 + percent / 100)
    }' "$results"

#!/usr/bin/env bash
# Compares kv-node with a real etcd 3.5 on one store of 10 KB values that is larger than the memory. Half of the values
# are history. Except for the restart, each step runs under 100 puts a second. It needs twice the store's size on disk.
#
#   tests/Kv.Benchmarks/compare-large.sh [restart] [snapshot] [learner] [upkeep]
#
# Settings: STORE_GIB (32), STORES (a directory that keeps the store for later runs; "upkeep" uses it up), and
#           those of measure.sh
set -euo pipefail

: "${STORE_GIB:=32}"
steps=("$@")
[ $# -gt 0 ] || steps=(restart snapshot learner upkeep)
members=1
STEP_SECONDS=3000
source "$(dirname "$0")/measure.sh"
store=${STORES:-$data}/store-$STORE_GIB

# Both programs use the same files, so kv-node must not raise their version.
member_flags() { # ours|etcd, number
    extra=(--max-txn-ops 1000 --max-wals 1 --quota-backend-bytes $((2 * STORE_GIB << 30)))
    [ "$1" != ours ] || extra+=(--announced-version 3.5.30)
    [ "$2" = 1 ] || extra+=(--initial-cluster-state existing)
}

use() { ln -sfn "$1" "$data/m1"; }

fill() {
    local puts=$((STORE_GIB * 104858))
    mkdir -m 700 "$store.part"
    use "$store.part"
    start_servers ours
    kv_bench txn --keys $((puts * 5 / 8)) --total $((puts / 100)) --value-bytes 10000 --span 100 --clients 4 \
        --duration "$STEP_SECONDS"

    # A member starts from its last snapshot, and keeps the entries since then in memory.
    kv_bench put --total 20000 --clients 100
    stop_servers
    mv "$store.part" "$store"
}

# Starts with nothing cached.
start() {
    local began
    sync -f "$store"
    dd if="$data/m1/member/snap/db" iflag=nocache count=0 status=none
    began=$(date +%s%N)
    start_servers "$side"
    started_ms=$((($(date +%s%N) - began) / 1000000))
}

run_restart() {
    note store_mib $(($(metric 1 etcd_mvcc_db_total_size_in_bytes) >> 20))
    note restart_ms "$started_ms"
    note heap_mb $(($(memory RssAnon) / 1000000))
}

run_snapshot() {
    measure_during snapshot ctl snapshot save "$data/snapshot"
    rm "$data/snapshot"
}

catch_up() {
    local wanted until=$((SECONDS + STEP_SECONDS)) initial="$initial,m2=http://$(peer_of 2)" now=
    start_member "$side" 2
    echo "${pids[2]}" > "$data/learner"
    wanted=$(revision)
    while [ "${now:-0}" -lt "$wanted" ]; do
        [ "$SECONDS" -lt "$until" ] && kill -0 "${pids[2]}" || { tail "$data/log2" >&2; return 1; }
        sleep 1
        now=$(leader=2 revision) || true
    done
}

run_learner() {
    local id
    id=$(ctl member add m2 --learner --peer-urls "http://$(peer_of 2)" | awk 'NR == 1 { print $2 }')
    measure_during learner catch_up
    pids[2]=$(< "$data/learner")
    stop_member 2 KILL
    ctl member remove "$id" > /dev/null
    rm -rf "$data/m2"
}

run_upkeep() {
    measure_during compact compact
    measure_during defrag ctl defrag
    note defragmented_mib $(($(metric 1 etcd_mvcc_db_total_size_in_bytes) >> 20))
}

prepare
: > "$results"
scenario=$STORE_GIB-GiB
[ -d "$store" ] || fill
for side in "${sides[@]}"; do
    column=$([ "$side" = ours ] && echo first || echo second)
    use "$store"
    for step in "${steps[@]}"; do
        if [ "$step" = upkeep ] && [ "$side" != "${sides[-1]}" ]; then # the next side needs the history too
            stop_servers
            cp -r "$store" "$data/copy"
            use "$data/copy"
        fi
        [ ${#pids[@]} -gt 0 ] || start
        seen=$(wc -l < "$results")
        "run_$step"
        echo "$step, $side:$(noted_after "$seen")" >&2
    done
    stop_servers
    rm -rf "$data/copy"
done
print_table ours "etcd $("$etcd" --version | awk 'NR == 1 { print $3 }')"

#!/usr/bin/env bash
# Compares kv-node with a real etcd where memory is short or the store is large. The default sizes fit a machine
# with two cores. "Memory" is anonymous memory, which excludes the mapped database file.
#
#   PAIRS=1 tests/Kv.Benchmarks/compare-limits.sh leases unread
#
# Scenarios:  container   BURST (200) concurrent puts of 1.4 MB with LIMIT_MIB (512) of memory; needs root and cgroup v1
#             compacted   memory after REVISIONS (1000000) of 1 KiB over 10,000 keys, a compaction and IDLE (60) seconds
#             leases      LEASES (50000) that expire within one second after GRANT_SECONDS (20), and 100 puts a second
#             unread      memory for STREAMS (10) watch streams that never read
#             empty       puts of random keys into an empty store, to compare with "full"
#             full        the same between KEYS (1000000) existing keys
#             hash        CPU for HashKV of KEYS keys, before and after a compaction
#             ranges      ranges of SPAN (10000) keys of 1 KiB
#             beside      delay of watch events at 200 puts a second, beside ten clients that read such ranges
#             values      puts and ranges of one value of VALUE_BYTES (1000000)
#             upkeep      100 puts a second while STORE_MIB (1024) are compacted to half, and then defragmented,
#                         after a rest of REST (45) seconds
# Settings:   MEMBERS (1; "full", "hash" and "upkeep" need 1), STORES (a directory that keeps the large stores for
#             later runs), and those of measure.sh
set -euo pipefail

members=${MEMBERS:-1}
scenarios=("$@")
[ ${#scenarios[@]} -gt 0 ] || scenarios=(container compacted leases unread empty full hash ranges beside values upkeep)
source "$(dirname "$0")/measure.sh"
KEYS=${KEYS:-1000000}
STORE_MIB=${STORE_MIB:-1024}
STORES=${STORES:-$data}
large=(--max-txn-ops 1000 --quota-backend-bytes $((16 << 30)))

# kv-node writes each large store once, in the format of etcd 3.5. Every run gets a copy.
use_store() { # keys, puts, value bytes, puts per transaction, more options of kv-bench
    local store=$STORES/store-$1-$2-$3
    if [ ! -d "$store" ]; then
        extra=("${large[@]}" --announced-version 3.5.30 --max-wals 1)
        start_servers ours
        kv_bench txn "${@:5}" --keys "$1" --total $(($2 / $4)) --value-bytes "$3" --span "$4" --clients 4 \
            --duration 590
        stop_servers
        mv "$data/m1" "$store"
    fi
    cp -r "$store" "$data/m1"
    sync -f "$data"
    extra=("${large[@]}")
}

flags_container() {
    local number
    cgroup=/sys/fs/cgroup/memory$(awk -F: '$2 == "memory" { print $3 }' /proc/self/cgroup)/kv-compare-$$
    for number in $(seq "$members"); do
        mkdir "$cgroup-$number"
        echo $((${LIMIT_MIB:-512} << 20)) > "$cgroup-$number/memory.limit_in_bytes"
    done
}

run_container() {
    local lease renewing load number used peak=0 alive=0 endpoints=() elections
    elections=$(metric "$leader" etcd_server_leader_changes_seen_total)
    lease=$(ctl lease grant 5 | awk '{ print $2 }')
    timeout 600 "${node[@]}" etcdctl --endpoints "$(url_of "$leader")" lease keep-alive "$lease" > /dev/null 2>&1 &
    renewing=$!
    for number in "${!pids[@]}"; do endpoints+=("$(url_of "$number")"); done
    timeout 600 "${bench[@]}" put --endpoints "${endpoints[@]}" --clients "${BURST:-200}" --connections 20 \
        --value-bytes 1400000 --duration "$SECONDS_EACH" > "$data/out" &
    load=$!
    while kill -0 "$load" 2> /dev/null; do
        used=$(awk '$1 == "rss" && $2 > most { most = $2 } END { print int(most / 1e6) }' "$cgroup"-*/memory.stat)
        peak=$((used > peak ? used : peak))
        sleep 0.1
    done
    for number in "${!pids[@]}"; do
        if kill -0 "${pids[$number]}" 2> /dev/null; then alive=$((alive + 1)); else tail -n 5 "$data/log$number" >&2; fi
    done
    note members_alive "$alive"
    note accepted "$(told requests)"
    note failed "$(told errors)"
    note peak_mb "$peak"
    if [ "$alive" = "$members" ]; then
        note lease_alive "$(ctl lease timetolive "$lease" | grep -c remaining)"
        note elections $(($(metric "$leader" etcd_server_leader_changes_seen_total) - elections))
        grep -m 1 memory "$data/log$leader" >&2 || true
    fi
    kill "$renewing" 2> /dev/null || true
}

run_compacted() {
    kv_bench txn --sequential --span 100 --total $((${REVISIONS:-1000000} / 100)) --keys 10000 --value-bytes 1024 \
        --clients 16 --duration 590
    note loaded_mb $(($(memory RssAnon) / 1000000))
    compact
    sleep "${IDLE:-60}"
    note idle_mb $(($(memory RssAnon) / 1000000))
}

run_leases() {
    local grant=${GRANT_SECONDS:-20}
    kv_bench lease-expiry --watchers "${LEASES:-50000}" --clients 200 --connections 4 --rate 100 --warmup "$grant" \
        --duration $((grant + SECONDS_EACH))
    note expired_per_second "$(told items_per_second)"
    note put_max_us "$(told max_us)"
}

run_unread() {
    local before
    kv_bench put --total 2000 --value-bytes 4096 --clients 10
    before=$(memory RssAnon)
    kv_bench unread --watchers "${STREAMS:-10}" --connections 10 --clients 10 --value-bytes 4096 --rate 100 \
        --duration "$SECONDS_EACH"
    note added_mb $((($(told anonymous_bytes) - before) / 1000000))
    note total_mb $(($(told anonymous_bytes) / 1000000))
}

# The keys have one more digit than the stored ones, so they fall between them.
run_empty() {
    kv_bench put --keys $((KEYS * 10)) --key-bytes 17 --clients 64 --connections 4 --warmup 3 \
        --duration $((3 + SECONDS_EACH))
    note per_second "$(told per_second)"
    note cpu_us "$(told cpu_us_per_request)"
    note max_us "$(told max_us)"
}

flags_full() { use_store "$KEYS" "$KEYS" 32 1000 --sequential; }
run_full() { run_empty; }

measure_hash() { # metric
    local before
    before=$(cpu_ticks)
    ctl endpoint hashkv >&2
    note "$1" $((($(cpu_ticks) - before) * 10))
}

flags_hash() { flags_full; }
run_hash() {
    measure_hash before_cpu_ms
    compact
    kv_bench put --sequential --total 100
    measure_hash after_cpu_ms
}

run_ranges() {
    fill_span
    h2load_measure /etcdserverpb.KV/Range "$data/span.frame" 4 1 32 100
}

run_beside() {
    local reading
    fill_span
    timeout 600 h2load -c 10 -m 1 -D $((SECONDS_EACH + 5)) "--data=$data/span.frame" \
        -H 'content-type: application/grpc' "$(url_of "$leader")/etcdserverpb.KV/Range" > "$data/ranges" &
    reading=$!
    kv_bench watch --watchers 1 --rate 200 --clients 50 --value-bytes 1024 --duration "$SECONDS_EACH"
    note delay_p99_us "$(told p99_us)"
    note delay_max_us "$(told max_us)"
    wait "$reading"
    note ranges_per_second "$(sed -nE 's/^finished in .*, ([0-9.]+) req\/s.*/\1/p' "$data/ranges")"
}

run_values() {
    "${bench[@]}" frame put --value-bytes "${VALUE_BYTES:-1000000}" > "$data/value.frame"
    scenario=values-put h2load_measure /etcdserverpb.KV/Put "$data/value.frame" 4 4 100 400
    [ "$(revision)" -gt 900 ] || { echo "some puts were refused" >&2; exit 1; }
    scenario=values-range h2load_measure /etcdserverpb.KV/Range "$data/range.frame" 4 4 200 1000
}

# Two values fill a page. The keys are random, so that the overwritten half is spread over all pages.
flags_upkeep() { use_store $((STORE_MIB * 320)) $((STORE_MIB * 512)) 1700 512; }
run_upkeep() {
    note store_mib $(($(metric 1 etcd_mvcc_db_total_size_in_bytes) >> 20))

    # A virtual disk may still be busy with the copy of the store.
    measure_during rest sleep "${REST:-45}"
    measure_during compact compact
    measure_during defrag ctl defrag
}

run_scenarios

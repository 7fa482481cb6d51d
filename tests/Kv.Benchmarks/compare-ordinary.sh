#!/usr/bin/env bash
# Compares kv-node with etcd on loads in which little can be batched, with three members and TLS.
#
#   PAIRS=1 tests/Kv.Benchmarks/compare-ordinary.sh writes renewals
#
# Scenarios:  writes      171 puts of 500 bytes a second, with a writer and a watcher on each member
#             keys        puts and linearizable ranges of 100,000 keys, from 300 callers
#             renewals    lease renewals that each open and cancel a stream: 50 callers on each member, then one caller
#                         on a follower
#             watchers    the leader's CPU per event for 500 watchers, each on its own connection
#             reconnect   300 clients with certificates connect to the leader at once: alone, then beside puts
#             boot        CPU of three new members until they serve, and of one etcdctl call with certificates; needs an
#                         etcdctl beside etcd
#             rest        CPU and thread switches of an idle member
#             cold        bytes that one member reads from a database of three times its memory; needs root and cgroup v1
# Settings:   those of measure.sh
set -euo pipefail

members=3
TLS=1
scenarios=("$@")
[ $# -gt 0 ] || scenarios=(writes keys renewals watchers reconnect boot rest cold)
source "$(dirname "$0")/measure.sh"

grpc=(timeout 120 h2load -H 'content-type: application/grpc' -H 'te: trailers')

switches() {
    local pid
    for pid in "${pids[@]}"; do cat /proc/"$pid"/task/*/status 2> /dev/null || true; done |
        awk '/ctxt_switches/ { sum += $2 } END { print sum }'
}

leader_ticks() {
    local pids=("${pids[$leader]}")
    cpu_ticks
}

note_each() { note "$1" "$(awk -v all="$2" -v count="$3" 'BEGIN { print all / count }')"; } # metric, total, count

await_watchers() { # member, count
    local tries
    for tries in $(seq 300); do
        [ "$(metric "$1" etcd_debugging_mvcc_watcher_total)" != "$2" ] || return 0
        sleep 0.1
    done
    echo "member $1 does not have $2 watchers" >&2
    exit 1
}

paced_puts() { # member, rate, seconds
    printf '\0\0\0\001\372\012\001k\022\364\003%500s' '' > "$data/put$1.frame" # 500 bytes for the key "k"
    "${grpc[@]}" -d "$data/put$1.frame" -m 20 --rps "$2" -n $(($2 * $3)) "$(url_of "$1")/etcdserverpb.KV/Put" > /dev/null
}

must_have_put() { [ "$(revision)" -gt "$1" ] || { echo "fewer than $1 puts were written" >&2; exit 1; }; }

# The watchers are etcd's client, which answers events with pings and window updates, as an API server does.
run_writes() {
    local number ticks switched etcdctl watchers=() loads=() count=$((171 * SECONDS_EACH))
    etcdctl=$("$root/tests/tools/get-etcd.sh" 3.5.30)/usr/bin/etcdctl
    for number in 1 2 3; do
        timeout 120 "$etcdctl" --endpoints "$(url_of "$number")" watch --prev-kv k &> /dev/null &
        watchers+=($!)
        await_watchers "$number" 1
    done
    ticks=$(cpu_ticks) switched=$(switches)
    for number in 1 2 3; do
        paced_puts "$number" $((49 + 4 * number)) "$SECONDS_EACH" & # equal rates would arrive in batches
        loads+=($!)
    done
    wait "${loads[@]}"
    note_each cpu_us $((($(cpu_ticks) - ticks) * 10000)) "$count"
    note_each switches $(($(switches) - switched)) "$count"
    kill "${watchers[@]}"
    must_have_put "$count"
}

measure_cpu() { # prefix of the metrics, arguments of kv-bench
    local ticks
    ticks=$(cpu_ticks)
    kv_bench "${@:2}"
    note_each "$1_cpu_us" $((($(cpu_ticks) - ticks) * 10000)) "$(told requests)"
    note "$1_per_second" "$(told per_second)"
}

run_keys() {
    kv_bench txn --sequential --span 100 --total 1000 --clients 4
    measure_cpu put put --connections 30 --clients 300 --duration "$SECONDS_EACH"
    measure_cpu range range --connections 30 --clients 300 --duration "$SECONDS_EACH"
}

run_renewals() {
    local followers=($((leader % 3 + 1)) $(((leader + 1) % 3 + 1)))
    measure_cpu many lease-once --connections 3 --clients 150 --duration "$SECONDS_EACH" \
        --endpoints "$(url_of "${followers[0]}")" "$(url_of "${followers[1]}")"
    leader=${followers[0]} measure_cpu lone lease-once --watchers 1 --duration $(((SECONDS_EACH + 1) / 2))
}

run_watchers() {
    local ticks watching events=$((500 * 10 * SECONDS_EACH))
    printf '\0\0\0\0\005\012\003\012\001k' > "$data/watch.frame"
    "${grpc[@]}" -d "$data/watch.frame" -c 500 -n 500 "$(url_of "$leader")/etcdserverpb.Watch/Watch" &> /dev/null &
    watching=$!
    await_watchers "$leader" 500
    ticks=$(leader_ticks)
    paced_puts "$leader" 10 "$SECONDS_EACH"
    sleep 0.3
    note_each cpu_us $((($(leader_ticks) - ticks) * 10000)) "$events"
    [ "$(metric "$leader" etcd_debugging_mvcc_events_total)" -ge "$events" ] || { echo "events are missing" >&2; exit 1; }
    kill "$watching"
}

flags_reconnect() { extra=(--trusted-ca-file "$data/ca.crt" --client-cert-auth); }

connect_all() {
    timeout 120 "${bench[@]}" range --serializable --connections 300 --clients 300 --total 300 "${identity[@]}" \
        --endpoints "$(url_of "$leader")" > "$data/connected" || { cat "$data/connected" >&2; return 1; }
}

run_reconnect() {
    local ticks identity=(--cert "$data/member.crt" --key "$data/member.key")
    ticks=$(leader_ticks)
    connect_all
    note_each cpu_us $((($(leader_ticks) - ticks) * 10000)) 300
    measure_during storm connect_all
}

flags_boot() { flags_reconnect; }

run_boot() {
    local etcdctl=("${node[@]}" etcdctl) calls=20 TIMEFORMAT='%U %S'
    note start_cpu_ms $(($(cpu_ticks) * 10))
    [ "$side" = ours ] || etcdctl=("$(dirname "$etcd")/etcdctl")
    {
        time for _ in $(seq "$calls"); do
            "${etcdctl[@]}" --endpoints "$(url_of "$leader")" --cert "$data/member.crt" --key "$data/member.key" get k
        done
    } 2> "$data/out"
    note_each etcdctl_cpu_ms "$(awk 'END { print ($1 + $2) * 1000 }' "$data/out")" "$calls"
}

run_rest() {
    local ticks switched seconds=$((2 * SECONDS_EACH))
    sleep 17 # kv-node returns the memory of its start within 15 idle seconds
    ticks=$(cpu_ticks) switched=$(switches)
    sleep "$seconds"
    note_each millicores $((($(cpu_ticks) - ticks) * 10)) $((seconds * members))
    note_each switches_per_second $(($(switches) - switched)) $((seconds * members))
}

read_bytes() { awk '$1 == "read_bytes:" { print $2 }' "/proc/${pids[1]}/io"; }

start_cold() { # memory in bytes
    stop_servers
    sync -f "$data"
    dd if="$data/m1/member/snap/db" iflag=nocache count=0 status=none
    echo "$1" > "$cgroup-1/memory.limit_in_bytes"
    start_servers "$side"
}

run_cold() {
    local members=1 initial="m1=$scheme://$(peer_of 1)" keys=(--keys 50000 --value-bytes 10000) before size
    stop_servers
    rm -r "$data"/m[0-9]*
    extra=(--snapshot-count 10 --max-wals 1) # a start then reads little of the log
    start_servers "$side"
    kv_bench txn --sequential --span 100 --total 500 "${keys[@]}" --duration 300
    size=$(metric 1 etcd_mvcc_db_total_size_in_bytes)
    cgroup=/sys/fs/cgroup/memory$(awk -F: '$2 == "memory" { print $3 }' /proc/self/cgroup)/kv-compare-$$
    mkdir "$cgroup-1"

    # Only kv-node has a target for its start. For the gets, both start with room and then lose it.
    if [ "$side" = ours ]; then
        start_cold $((size / 3))
        note_each start_passes "$(read_bytes)" "$size"
    fi
    start_cold $((size * 4))
    echo $((size / 3)) > "$cgroup-1/memory.limit_in_bytes"
    before=$(read_bytes)
    kv_bench range --total 1000 "${keys[@]}"
    note_each get_bytes $(($(read_bytes) - before)) "$(told requests)"
}

run_scenarios

#!/usr/bin/env bash
# Compares two native builds of kv-node in alternating runs, each on a fresh single member. Prints the medians and
# their ratios for start time, idle memory, and the throughput, p99 and CPU time of each load. Takes about 3 minutes.
#
#   tests/Kv.Benchmarks/compare-builds.sh BEFORE/kv-node AFTER/kv-node [start put range serializable txn watch login]
#
# Pass the same binary twice to see the machine's noise. The extra scenario `status` measures a cheap typed method.
# Settings: those of measure.sh except SIDES and KV_NODE, with smaller defaults.
set -euo pipefail

[ $# -ge 2 ] || { echo "usage: compare-builds.sh BEFORE AFTER [SCENARIO...]" >&2; exit 2; }
declare -A builds=([second]=$1 [first]=$2)
KV_NODE=$2
shift 2
[ $# -gt 0 ] || set -- start put range serializable txn watch login
: "${WARMUP:=30000}" "${REQUESTS:=100000}" "${SECONDS_EACH:=3}"
members=1
source "$(dirname "$0")/measure.sh"

api() { curl -sS -f --max-time 10 -o /dev/null "http://$(client_of 1)/v3/$1" -d "$2"; } # path, JSON

# h2load sees HTTP 200 for a failed call too.
must_not_have_failed() {
    curl -sS -f --max-time 5 "http://$(client_of 1)/metrics" \
        | awk '/^grpc_server_handled_total/ && !/"OK"|"Watch"/ && $2 > 0 { print; bad = 1 } END { exit bad }' >&2
}

# Times restarts by the node's own log, because polling is too coarse.
run_start() {
    local round began ready
    extra=(--log-level info)
    for round in 1 2 3 4 5; do
        stop_servers
        began=$(date +%s%6N)
        start_member ours 1
        sleep 0.2
        await_member 1
        ready=$(sed -nE '/ready to serve client/ { s/.*"ts":"([^"]+)".*/\1/p; q }' "$data/log1")
        note ready_us $(($(date -d "${ready:?}" +%s%6N) - began))
        note idle_rss_kib $(($(memory VmRSS) / 1024))
        note idle_anonymous_kib $(($(memory RssAnon) / 1024))
        api maintenance/status '{}'
        note rss_after_status_kib $(($(memory VmRSS) / 1024))
    done
}

run_txn() { h2load_run /etcdserverpb.KV/Txn "$data/txn.frame"; must_have_written; }

run_status() { h2load_run /etcdserverpb.Maintenance/Status "$data/empty.frame"; }

# Counts events, not requests.
run_watch() {
    kv_bench watch --watchers 100 --connections 10 --clients 4 --duration "$SECONDS_EACH" --keys 10000
    note per_second "$(told items_per_second)"
    note p99_us "$(told p99_us)"
    note cpu_us "$(awk -v s="$(told cpu_seconds)" -v n="$(told requests)" 'BEGIN { print s * 1e6 / n }')"
}

run_login() {
    api auth/user/add '{"name":"root","password":"secret"}'
    api auth/user/grant '{"user":"root","role":"root"}'
    api auth/enable '{}'
    h2load_measure /etcdserverpb.Auth/Authenticate "$data/login.frame" 4 1 50 800
}

prepare
printf '\0\0\0\0\0' > "$data/empty.frame"
printf '\0\0\0\0\016\012\004root\022\006secret' > "$data/login.frame"
# If key "a" does not exist, put "b" = "v".
printf '\0\0\0\0\021\012\005\032\001a\040\0\022\010\022\006\012\001b\022\001v' > "$data/txn.frame"
for scenario in "$@"; do
    for pair in $(seq 1 "$PAIRS"); do
        if [ $((pair % 2)) = 1 ]; then turns="first second"; else turns="second first"; fi
        for column in $turns; do
            rm -rf "$data/m1"
            node=("${builds[$column]}")
            extra=(--bcrypt-cost 4) # the lowest cost, so that hashing hides as little as possible
            start_servers ours
            "run_$scenario"
            must_not_have_failed
            stop_servers
        done
    done
    echo "$scenario done after $SECONDS s" >&2
done

# The table shows whole numbers, and a request takes only a few microseconds.
awk '$3 == "cpu_us" { $3 = "cpu_ns"; $4 *= 1000 } { print }' "$results" > "$data/scaled"
results=$data/scaled
print_table after before

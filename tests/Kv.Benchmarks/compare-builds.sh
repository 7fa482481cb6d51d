#!/usr/bin/env bash
# Compares two native builds of kv-node: start time, idle memory, and the throughput, p99 and CPU time of each load.
# The machine's speed drifts within seconds, so both builds run side by side and get the load in short alternating
# turns. Prints means, their ratio, and twice its standard error. Takes about 5 minutes.
#
#   tests/Kv.Benchmarks/compare-builds.sh BEFORE/kv-node AFTER/kv-node [start put range serializable txn watch login]
#
# Pass the same binary twice to see the machine's noise. The extra scenario `status` measures a cheap typed method,
# `span` a range of 10,000 keys of 1 KiB, and `large_range` and `large_put` a value of 1 MB.
# `auth_put` and `auth_watch` are `put` and `watch` as a user who is not root.
# `connect` opens connections with a client certificate, and `connect_chain` with one that is sent together with an
# intermediate CA and the root. Both need TLS=1.
# FLAGS_AFTER gives the second build more flags, to measure a feature.
# Settings: PAIRS (3) of fresh members, TURNS (8) of each, REQUESTS (30000) per turn, and TLS, KV_BENCH and DATA of measure.sh
set -euo pipefail

[ $# -ge 2 ] || { echo "usage: compare-builds.sh BEFORE AFTER [SCENARIO...]" >&2; exit 2; }
builds=([1]=$1 [2]=$2)
KV_NODE=$2
shift 2
[ $# -gt 0 ] || set -- start put range serializable txn watch login
: "${PAIRS:=3}" "${TURNS:=8}" "${REQUESTS:=30000}"
members=1
source "$(dirname "$0")/measure.sh"

api() { # path, JSON
    CURL_CA_BUNDLE=$data/ca.crt curl -sS -f --max-time 10 -o "$data/answer" "$(url_of "$leader")/v3/$1" -d "$2"
}

# h2load sees HTTP 200 for a failed call too.
must_not_have_failed() {
    curl -sS -f --max-time 5 "$(http_of "$leader")/metrics" \
        | awk '/^grpc_server_handled_total/ && !/"OK"|"Watch"/ && $2 > 0 { print; bad = 1 } END { exit bad }' >&2
}

start_build() {
    node=("${builds[leader]}")
    initial="m$leader=$scheme://$(peer_of "$leader")"
    extra=(--log-level info --bcrypt-cost 4) # the lowest cost, so that hashing hides as little as possible
    [[ $scenario != connect* ]] || extra+=(--trusted-ca-file "$data/ca.crt" --client-cert-auth)
    [ "$leader" = 1 ] || extra+=(${FLAGS_AFTER:-})
    start_member ours "$leader"
}

cpu_ticks() { sed 's/.*) //' "/proc/${pids[leader]}/stat" | awk '{ print $12 + $13 }'; }

send() { # method, frame, options of h2load
    exec timeout 120 h2load "${@:3}" "--data=$data/$2.frame" -H 'content-type: application/grpc' \
        ${tokens[leader]:+-H "token: ${tokens[leader]}"} "$(url_of "$leader")/etcdserverpb.$1"
}

turn() { # method, frame, connections, streams, requests
    local before count=${5:-$REQUESTS}
    rm -f "$data/h2.log"
    before=$(cpu_ticks)
    (send "$1" "$2" -c "${3:-100}" -m "${4:-10}" -n "$count" --log-file="$data/h2.log") > "$data/out"
    note cpu_ns $((($(cpu_ticks) - before) * 10000000 / count))
    must_have_succeeded "$count" "$data/out"
    note per_second "$(sed -nE 's/^finished in .*, ([0-9.]+) req\/s.*/\1/p' "$data/out")"
    note p99_us "$(p99_of "$data/h2.log")"
}

# Times a restart by the node's own log, because polling is too coarse.
run_start() {
    local began ready
    stop_member "$leader" TERM
    began=$(date +%s%6N)
    start_build
    sleep 0.2
    await_member "$leader"
    ready=$(sed -nE '/ready to serve client/ { s/.*"ts":"([^"]+)".*/\1/p; q }' "$data/log$leader")
    note ready_us $(($(date -d "${ready:?}" +%s%6N) - began))
    note idle_rss_kib $(($(memory VmRSS) / 1024))
    note idle_anonymous_kib $(($(memory RssAnon) / 1024))
    api maintenance/status '{}'
    note rss_after_status_kib $(($(memory VmRSS) / 1024))
}

run_put() { turn KV/Put put; }
run_range() { turn KV/Range range; }
run_serializable() { turn KV/Range serializable; }
run_txn() { turn KV/Txn txn; }
run_status() { turn Maintenance/Status empty; }
run_span() { turn KV/Range span 4 1 32; }
run_large_range() { turn KV/Range range 4 4 400; }
run_large_put() { turn KV/Put large 4 4 96; }
run_login() { turn Auth/Authenticate login 4 1 200; }

# Measures puts while 100 watchers receive every event. The watchers exit when their member stops.
run_watch() {
    turn KV/Put put 4 1 1000
    [ "$(metric "$leader" etcd_debugging_mvcc_watcher_total)" = 100 ]
    [ "$(metric "$leader" etcd_debugging_mvcc_slow_watcher_total)" = 0 ]
}

# Each connection makes one call. The client is kv-bench, because h2load cannot send a certificate.
connect() { # name of the certificate
    local before count=300
    before=$(cpu_ticks)
    timeout 120 "${bench[@]}" range --serializable --connections "$count" --clients "$count" --total "$count" \
        --cert "$data/$1.crt" --key "$data/$1.key" --endpoints "$(url_of "$leader")" > "$data/out"
    note cpu_ns $((($(cpu_ticks) - before) * 10000000 / count))
}

run_connect() { connect member; }
run_connect_chain() { connect chained; }

set_up_connect_chain() {
    issue issuing -CA "$data/ca.crt" -CAkey "$data/ca.key"
    issue chained -CA "$data/issuing.crt" -CAkey "$data/issuing.key" -addext basicConstraints=CA:FALSE
    cat "$data/issuing.crt" "$data/ca.crt" >> "$data/chained.crt"
}

set_up_watch() { send Watch/Watch watch -c 10 -m 10 -n 100 > /dev/null & }

set_up_span() { fill_span; }
set_up_large_range() { (send KV/Put large -n 1) > /dev/null; }

set_up_login() {
    api auth/user/add '{"name":"root","password":"secret"}'
    api auth/user/grant '{"user":"root","role":"root"}'
    api auth/enable '{}'
}

set_up_auth_put() {
    api auth/role/add '{"name":"all"}'
    api auth/role/grant '{"name":"all","perm":{"permType":"READWRITE","key":"AA==","range_end":"AA=="}}'
    api auth/user/add '{"name":"bench","password":"secret"}'
    api auth/user/grant '{"user":"bench","role":"all"}'
    set_up_login
    api auth/authenticate '{"name":"bench","password":"secret"}'
    tokens[leader]=$(sed -nE 's/.*"token": ?"([^"]+)".*/\1/p' "$data/answer")
}

set_up_auth_watch() { set_up_auth_put; set_up_watch; }
run_auth_put() { run_put; }
run_auth_watch() { run_watch; }

prepare
"${bench[@]}" frame put --value-bytes 1000000 > "$data/large.frame"
printf '\0\0\0\0\0' > "$data/empty.frame"
printf '\0\0\0\0\016\012\004root\022\006secret' > "$data/login.frame"
# If key "a" does not exist, put "b" = "v".
printf '\0\0\0\0\021\012\005\032\001a\040\0\022\010\022\006\012\001b\022\001v' > "$data/txn.frame"
# Watch all keys.
printf '\0\0\0\0\010\012\006\012\001\0\022\001\0' > "$data/watch.frame"
for scenario in "$@"; do
    for pair in $(seq "$PAIRS"); do
        rm -rf "$data"/m[12]
        tokens=()
        for leader in 1 2; do
            start_build
            await_member "$leader"
            [[ $scenario == connect* ]] || (send KV/Put put -n 1) > /dev/null
            ! declare -F "set_up_$scenario" > /dev/null || "set_up_$scenario"
            curl -sS -f -o /dev/null "$(http_of "$leader")/metrics" # writes by prefix count from the first scrape
            column=warmup "run_$scenario"
        done
        for round in $(seq "$TURNS"); do
            for leader in $((1 + round % 2)) $((2 - round % 2)); do column=$leader "run_$scenario"; done
        done
        for leader in 1 2; do must_not_have_failed; done
        stop_servers
    done
    echo "$scenario done after $SECONDS s" >&2
done

echo "| scenario | metric | after | before | after / before |"
echo "|---|---|---|---|---|"
awk '{ row = $1 " | " $3; rows[row]; value[row, $2, ++count[row, $2]] = $4; sum[row, $2] += $4 }
    END {
        for (row in rows) {
            n = count[row, 1]
            ratio = sum[row, 2] / sum[row, 1]
            squares = 0
            for (i = 1; i <= n; i++) squares += (value[row, 2, i] - ratio * value[row, 1, i]) ^ 2
            printf "| %s | %.0f | %.0f | %.2f ± %.2f |\n",
                row, sum[row, 2] / n, sum[row, 1] / n, ratio, 2 * sqrt(squares) / sum[row, 1]
        }
    }' "$results" | sort

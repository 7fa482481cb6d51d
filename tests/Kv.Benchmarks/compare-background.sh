#!/usr/bin/env bash
# Measures how work in the background delays 500 calls a second on one member, for kv-node and for etcd. The first two
# scenarios measure the 99th percentile of puts right before that work, and during it.
#
#   tests/Kv.Benchmarks/compare-background.sh [snapshot] [logins] [counters]
#
# Scenarios:  snapshot   "kv-node snapshot take" stores SNAPSHOT_MIB (256) in SNAPSHOT_TO (the member's disk)
#             logins     50 logins a second with bcrypt cost 10, for SECONDS_EACH (6)
#             counters   the longest read of another key in the first SECONDS_EACH of a compaction, which drops
#                        COUNTER_REVISIONS (3000000) revisions of 300 keys
# Settings:   those of measure.sh
set -euo pipefail

members=1
scenarios=("$@")
[ $# -gt 0 ] || scenarios=(snapshot logins counters)
: "${SECONDS_EACH:=6}"
source "$(dirname "$0")/measure.sh"

now() { date +%s%6N; }

paced() { # method, frame, options of h2load
    exec timeout 600 h2load -m 2000 "${@:3}" "--data=$data/$2.frame" -H 'content-type: application/grpc' \
        ${headers[@]+"${headers[@]}"} "$(url_of 1)/etcdserverpb.$1" > /dev/null
}

measure_beside() { # command
    local load quiet began ended alone meanwhile before
    rm -f "$data/h2.log"
    before=$(revision)
    paced KV/Put put -c 1 --rps 500 -D 600 --log-file="$data/h2.log" &
    load=$!
    sleep 2
    quiet=$(now)
    sleep 6
    began=$(now)
    "$@"
    ended=$(now)
    sleep 2
    kill "$load"
    wait "$load" || true
    [ $(($(revision) - before)) -gt 2000 ] || { echo "the puts were refused" >&2; exit 1; }

    # The last line may be cut off.
    alone=$(p99_of <(awk "NF == 3 && \$1 >= $quiet && \$1 < $began" "$data/h2.log"))
    meanwhile=$(p99_of <(awk "NF == 3 && \$1 >= $began && \$1 < $ended" "$data/h2.log"))
    note seconds $(((ended - began) / 1000000))
    note p99_alone_us "$alone"
    note p99_us "$meanwhile"
    note p99_growth "$(awk "BEGIN { print $meanwhile / $alone }")"
}

# The variable is that of the operator's Job.
take_snapshot() {
    local tls=()
    [ "$scheme" = http ] || tls=(--cacert "$data/ca.crt")
    DOTNET_GCGen0MaxBudget=400000 timeout 300 "${node[@]}" snapshot take --endpoints "$(url_of 1)" "${tls[@]}" \
        --to "file://$1/snapshot.db" --owner measure --scratch "$1" > "$data/taken" 2>&1 ||
        { cat "$data/taken" >&2; exit 1; }
}

run_snapshot() {
    local mib=${SNAPSHOT_MIB:-256} folder
    kv_bench put --sequential --total "$mib" --keys "$mib" --value-bytes $((1 << 20)) --clients 4
    stop_servers # or the aftermath of the fill would count as the time without a snapshot
    sync -f "$data"
    start_servers "$side"
    folder=$(mktemp -d "${SNAPSHOT_TO:-$data}/snapshot.XXXXXX")
    measure_beside take_snapshot "$folder"
    rm -r "$folder"
}

logins_granted() {
    curl -s --max-time 60 "$(http_of 1)/metrics" | awk '/^grpc_server_handled_total.*"OK".*"Authenticate"/ { print $2 }'
}

log_in() {
    local before
    before=$(logins_granted)
    (paced Auth/Authenticate login -c 5 --rps 10 -D "$SECONDS_EACH")
    echo $(($(logins_granted) - before)) > "$data/granted"
}

run_logins() {
    local headers
    printf '\0\0\0\0\016\012\004root\022\006secret' > "$data/login.frame"
    ctl user add root:secret > /dev/null
    ctl user grant-role root root > /dev/null
    ctl auth enable > /dev/null 2>&1
    CURL_CA_BUNDLE=$data/ca.crt curl -sS --max-time 10 --http2-prior-knowledge -H 'content-type: application/grpc' \
        --data-binary "@$data/login.frame" -o "$data/token" "$(url_of 1)/etcdserverpb.Auth/Authenticate"
    headers=(-H "token: $(grep -aoE '[A-Za-z]{16}\.[0-9]+' "$data/token")")
    measure_beside log_in
    note granted_per_second "$(awk "BEGIN { print $(cat "$data/granted") / $SECONDS_EACH }")"
}

# kv-node writes the history once, and both programs then start from copies of its files.
start_with_counters() {
    stop_servers
    rm -r "$data/m1"
    if [ ! -d "$data/counters" ]; then
        extra=(--unsafe-no-fsync --snapshot-count 200)
        start_servers ours
        kv_bench txn --sequential --span 100 --total $((${COUNTER_REVISIONS:-3000000} / 100)) --keys 300 \
            --key-bytes 12 --value-bytes 8
        stop_servers
        extra=()
        mv "$data/m1" "$data/counters"
    fi
    cp -a "$data/counters" "$data/m1"
    sync -f "$data"
    start_servers "$side"
}

run_counters() {
    local load began
    start_with_counters
    rm -f "$data/h2.log"
    paced KV/Range range -c 1 --rps 500 -D $((3 + SECONDS_EACH)) --log-file="$data/h2.log" &
    load=$!
    sleep 3
    began=$(now)
    ctl compaction "$(revision)" > /dev/null
    wait "$load"
    note longest_read_us "$(awk "\$1 >= $began && \$3 > most { most = \$3 } END { print most }" "$data/h2.log")"
}

run_scenarios

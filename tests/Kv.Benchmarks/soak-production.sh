#!/usr/bin/env bash
# Runs three members with TLS, authentication and automatic compaction, an archiver and a standby. Clients log in,
# connect, watch, read and update, and their leased keys expire. Prints the slope of each process's anonymous memory
# after the first quarter of the time, and fails if that line rises by more than GROWTH_PERCENT and 4 MiB.
# A run of under half an hour gives no verdict. Needs age-keygen.
#
#   SAMPLES=/var/tmp/samples tests/Kv.Benchmarks/soak-production.sh
#
# Settings:   DURATION (7200) in seconds, RATE (50 puts and as many ranges a second), GROWTH_PERCENT (10),
#             SAMPLES (a file that keeps the samples: seconds, process, KiB), and KV_NODE, KV_BENCH and DATA of measure.sh
set -euo pipefail

: "${DURATION:=7200}" "${RATE:=50}" "${GROWTH_PERCENT:=10}"
members=3
TLS=1
source "$(dirname "$0")/measure.sh"
: "${SAMPLES:=$results}"
declare -A helpers=()
trap '{ kill "${helpers[@]}" || true; wait "${helpers[@]}" || true; } 2> /dev/null; finish' EXIT
values=(--keys 10000 --value-bytes 2000 --value-spread 1800)

start() { "${@:2}" &> "$data/$1.log" & helpers[$1]=$!; } # name, command

fail() {
    echo "$1" >&2
    tail -n 5 "$data"/*.log "$data"/log? >&2
    exit 1
}

start_cluster() {
    issue root -CA "$data/ca.crt" -CAkey "$data/ca.key" -addext basicConstraints=CA:FALSE
    identity=(--cert "$data/root.crt" --key "$data/root.key")
    export ETCDCTL_CERT=$data/root.crt ETCDCTL_KEY=$data/root.key
    extra=(--trusted-ca-file "$data/ca.crt" --client-cert-auth --auto-compaction-retention "$((DURATION / 48 + 1))s")
    start_servers ours
    ctl user add root --no-password
    ctl user grant-role root root
    ctl role add app
    ctl role grant-permission app --prefix readwrite leased/
    ctl user add app:not-a-secret
    ctl user grant-role app app
    ctl auth enable
    kv_bench txn --sequential --span 100 --total 100 "${values[@]}"
} > /dev/null

# The runtime has the setting that the operator gives these pods.
start_archive() {
    local program=(env DOTNET_GCGen0MaxBudget=400000 "${node[@]}" archive)
    age-keygen -o "$data/identity" 2> /dev/null
    start archiver "${program[@]}" run --endpoints "$(url_of 1),$(url_of 2),$(url_of 3)" --cacert "$data/ca.crt" \
        "${identity[@]}" --to "file://$data/archive" --compress --recipient "$(age-keygen -y "$data/identity")" \
        --base-interval 10m --keep-for 20m --scratch "$data"
    start standby "${program[@]}" follow --from "file://$data/archive" --identity "$data/identity" \
        --data-dir "$data/standby" --listen "$(http_of 9 | cut -d / -f 3)"
}

visit() { # member
    local leader=$1 lease user=(--user app:not-a-secret)
    lease=$(ctl "${user[@]}" lease grant 10 | awk '{ print $2 }') &&
        ctl "${user[@]}" put --lease "$lease" "leased/$lease" value &&
        metric "$1" etcd_server_has_leader &&
        { timeout 4 "${node[@]}" etcdctl --endpoints "$(url_of "$1")" watch --prefix "" || [ $? = 124 ]; }
} > /dev/null

sample() { # name, process ID
    awk -v prefix="$SECONDS $1" '$1 == "RssAnon:" { print prefix, $2; found = 1 } END { exit !found }' \
        "/proc/$2/status" >> "$SAMPLES" || fail "$1 has exited"
}

# Memory that stays flat proves nothing if the work was not done.
must_have_worked() {
    local tries last
    last=$(revision)
    echo "$last revisions; $failures of $visits visits failed"
    [ "$last" -gt $((RATE * DURATION / 2)) ] || fail "most puts failed"
    [ $((failures * 20)) -le "$visits" ] || fail "too many visits failed"
    [ "$(metric 1 etcd_debugging_mvcc_compact_revision)" -gt $((last / 2)) ] || fail "the history is not compacted"
    for tries in $(seq 120); do
        [ "$(metric 9 kv_standby_revision)" -ge "$last" ] 2> /dev/null && return
        sleep 1
    done
    fail "the standby does not reach revision $last"
}

print_slopes() {
    echo "| Process | Mean, MiB | Peak, MiB | Slope, MiB an hour | Verdict |"
    echo "|---|---|---|---|---|"
    awk -v duration="$DURATION" -v percent="$GROWTH_PERCENT" '
        $1 >= duration / 4 {
            hours = $1 / 3600; mib = $3 / 1024
            n[$2]++; x[$2] += hours; y[$2] += mib; xx[$2] += hours * hours; xy[$2] += hours * mib
            if (mib > peak[$2]) peak[$2] = mib
        }
        END {
            for (p in n) {
                mean = y[p] / n[p]
                slope = (n[p] * xy[p] - x[p] * y[p]) / (n[p] * xx[p] - x[p] * x[p])
                rise = slope * 0.75 * duration / 3600
                verdict = duration < 1800 ? "too short" : rise > 4 && rise > mean * percent / 100 ? "grows" : "flat"
                printf "| %s | %.0f | %.0f | %+.1f | %s |\n", p, mean, peak[p], slope, verdict
                if (verdict == "grows") failed = 1
            }
            exit failed
        }' "$SAMPLES" | sort
}

prepare
: > "$SAMPLES"
start_cluster
start_archive
start load "${bench[@]}" mixed --read-percent 50 --rate $((2 * RATE)) --connections 3 --clients 30 "${values[@]}" \
    --duration "$DURATION" "${identity[@]}" --endpoints "$(url_of 1)" "$(url_of 2)" "$(url_of 3)"
SECONDS=0 failures=0
for ((visits = 0; SECONDS < DURATION; visits++)); do
    visit $((visits % 3 + 1)) || failures=$((failures + 1))
    for number in 1 2 3; do sample "member$number" "${pids[$number]}"; done
    for name in archiver standby; do sample "$name" "${helpers[$name]}"; done
    sleep 1
done
print_slopes || grows=1
must_have_worked
exit "${grows:-0}"

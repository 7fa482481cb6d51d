#!/usr/bin/env bash
# Measures how taking a snapshot of a large store slows concurrent writes. A single kv-node with SNAPSHOT_MIB
# of data takes 500 puts a second, first undisturbed, then while `kv-node snapshot take` runs as the operator's Job does, and
# undisturbed again, since a shared machine may get slower or faster meanwhile.
#
#   tests/Kv.Benchmarks/measure-snapshot.sh
#
# Prints the 99th percentile of puts with and without the snapshot: overall, for the median 4 s window, and for the
# worst window (which mostly reflects the machine). Also prints the member's peak memory growth and the Job's peak
# memory (RssAnon, which excludes mapped files). Fails if the median window more than doubles, or if
# either memory is 100 MiB or more.
#
# Settings:   SNAPSHOT_MIB (1024), and those of measure.sh
set -euo pipefail

members=1
source "$(dirname "$0")/measure.sh"
SNAPSHOT_MIB=${SNAPSHOT_MIB:-1024}
BYTES_MAX=$((100 * 1024 * 1024))

# Tracks a process's peak RssAnon until it exits. Arguments: pid, output file. Uses one read per sample and starts no
# processes, not even sleep, because that would distort the measurement.
follow_peak() {
    local peak=0 status never
    exec {never}<> <(:) # never delivers data or EOF
    while read -r -N 8192 status < "/proc/$1/status" || [[ $status = *RssAnon:* ]]; do
        status=${status#*RssAnon:}
        status=$((${status%%kB*} * 1024))
        [ "$status" -le "$peak" ] || peak=$status
        echo "$peak" > "$2"
        read -r -t 0.2 -u "$never" || true
    done 2>/dev/null
}

# The 99th percentile of the puts between two times, in microseconds: of all, then of the median and of the worst window.
p99_between() { # from, to, in microseconds since 1970; more of such pairs
    mkdir "$data/windows"
    while [ $# -gt 0 ]; do
        awk -v from="$1" -v to="$2" -v windows="$data/windows/$1." \
            '$1 >= from && $1 < to { print > (windows int(($1 - from) / 4e6)) }' "$data/h2.log"
        shift 2
    done
    cat "$data"/windows/* > "$data/part"
    echo "$(p99_of "$data/part") $(for window in "$data"/windows/*; do p99_of "$window"; done | sort -n |
        awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)], v[NR] }')"
    rm -r "$data/windows"
}
now() { date +%s%6N; }

prepare
start_servers ours
kv_bench put --sequential --total "$SNAPSHOT_MIB" --keys "$SNAPSHOT_MIB" --value-bytes $((1024 * 1024)) --clients 4
sync                     # otherwise the loaded data is still being flushed
timeout 600 h2load -c 10 -m 50 -t 1 --rps=50 -D 600 "--data=$data/put.frame" -H 'content-type: application/grpc' \
    -H 'te: trailers' --log-file="$data/h2.log" "http://$(client_of 1)/etcdserverpb.KV/Put" > /dev/null &
load=$!
sleep 30                 # warm up, and wait until the load's log is compacted and its files are deleted
alone=$(now)
sleep 20
before=$(memory RssAnon)
started=$(now)

# The same settings as in the operator's Job.
DOTNET_GCGen0MaxBudget=400000 timeout 300 "${node[@]}" snapshot take \
    --endpoints "http://$(client_of 1)" --to "file://$data/snapshot.db" --owner measure --scratch "$data" > "$data/taken" 2>&1 &
job=$!
# timeout is a separate process, and the Job is its child.
taker=
for _ in $(seq 1 100); do
    taker=$(pgrep -P "$job" || true)
    [ -z "$taker" ] || break
    sleep 0.02
done
follow_peak "${taker:?the snapshot was over at once}" "$data/job-peak" &
follow_peak "${pids[1]}" "$data/member-peak" &
watcher=$!
wait "$job" || { cat "$data/taken" >&2; exit 1; }
ended=$(now)
kill "$watcher" 2>/dev/null || true
sleep 20
over=$(now)
kill "$load"

read -r alone_all alone_median alone_worst <<< "$(p99_between "$alone" "$started" "$ended" "$over")"
read -r all median worst <<< "$(p99_between "$started" "$ended")"
seconds=$(awk -v us=$((ended - started)) 'BEGIN { printf "%.1f", us / 1e6 }')
growth=$(($(cat "$data/member-peak") - before))
peak=$(cat "$data/job-peak")
echo "| snapshot of | s | p99 alone, us | median window | worst | p99 meanwhile, us | median window | worst | member's growth, bytes | Job's peak, bytes |"
echo "|---|---|---|---|---|---|---|---|---|---|"
echo "| $SNAPSHOT_MIB MiB | $seconds | $alone_all | $alone_median | $alone_worst | $all | $median | $worst | $growth | $peak |"
awk -v a="$alone_median" -v d="$median" -v g="$growth" -v p="$peak" -v most="$BYTES_MAX" \
    'BEGIN { exit !(d <= 2 * a && g < most && p < most) }' || { echo "out of bounds" >&2; exit 1; }

#!/usr/bin/env bash
# Measures what the log archive costs a member, how much memory the archiver needs, and how fast a restore replays.
# Two members run side by side, one with an archiver that compresses and encrypts, and get the load in alternating
# turns. Takes about 6 minutes.
#
#   tests/Kv.Benchmarks/measure-archive.sh
#
# Settings: TURNS (10) of each, REQUESTS (200000) per turn, LARGE (20000) puts of 100 KiB, ARCHIVER_CPUS (as for
#           taskset), ARCHIVES (a folder that is not on the members' disk; /dev/shm), and those of measure.sh
set -euo pipefail

: "${TURNS:=10}" "${REQUESTS:=200000}" "${LARGE:=20000}"
members=1
source "$(dirname "$0")/measure.sh"
archives=$(mktemp -d "${ARCHIVES:-/dev/shm}/kv-archives.XXXXXX")
trap 'stop_archiver; rm -rf "$archives"; finish' EXIT
archiver=

start_alone() { # number
    leader=$1
    initial="m$1=http://$(peer_of "$1")"
    start_member ours "$1"
    await_member "$1"
}

archived() { curl -s --max-time 5 http://127.0.3.9:2382/metrics | awk '$1 == "kv_archive_until_revision" { print $2 }'; }

await_archiver() {
    local wanted tries
    wanted=$(leader=2 revision)
    for tries in $(seq 1200); do
        [ "$(archived)" != "$wanted" ] || return 0
        sleep 0.1
    done
    cat "$data/archiver.log" >&2
    exit 1
}

start_archiver() { # folder
    ${ARCHIVER_CPUS:+taskset -c "$ARCHIVER_CPUS"} "${node[@]}" archive run \
        --endpoints "http://$(client_of 2)" --to "file://$archives/$1" --interval 1s --compress \
        --recipient "$(age-keygen -y "$data/identity")" --listen 127.0.3.9:2382 > "$data/archiver.log" 2>&1 &
    archiver=$!
    await_archiver
}

stop_archiver() {
    [ -z "$archiver" ] || { kill "$archiver"; wait "$archiver" || true; }
    archiver=
}

archiver_ticks() { sed 's/.*) //' "/proc/$archiver/stat" | awk '{ print $12 + $13 }'; }
report_memory() { awk -v what="$1" '$1 == "VmHWM:" { printf "%s: the archiver peaks at %.0f MiB\n", what, $2 / 1024 }' \
    "/proc/$archiver/status"; }

turn() { # metric suffix, options of h2load
    rm -f "$data/h2.log"
    ${LOAD_CPUS:+taskset -c "$LOAD_CPUS"} timeout 120 h2load "${@:2}" \
        "--data=$data/put.frame" -H 'content-type: application/grpc' \
        --log-file="$data/h2.log" "http://$(client_of "$leader")/etcdserverpb.KV/Put" > "$data/out"
    grep -q ' 0 failed, 0 errored' "$data/out" || { cat "$data/out" >&2; exit 1; }
    note "per_second$1" "$(sed -nE 's/^finished in .*, ([0-9.]+) req\/s.*/\1/p' "$data/out")"
    note "p99_us$1" "$(p99_of "$data/h2.log")"
    await_archiver
}

replay() { # folder, entries, bytes of each
    local began
    sync # what the members wrote must not compete for the disk
    began=$(date +%s%N)
    timeout 300 "${node[@]}" archive restore --from "file://$archives/$1" --identity "$data/identity" \
        --data-dir "$data/restored" > /dev/null
    awk -v what="$1" -v n="$2" -v bytes="$3" -v s=$(($(date +%s%N) - began)) 'BEGIN { s /= 1e9
        printf "%s: %d entries replay in %.1f s: %.0f entries/s, %.0f MB/s\n", what, n, s, n / s, n * bytes / s / 1e6 }'
    rm -rf "$data/restored"
}

prepare
age-keygen -o "$data/identity" 2> /dev/null
start_alone 1
start_alone 2
start_archiver small
scenario=put
for round in $(seq 0 "$TURNS"); do
    for leader in $((1 + round % 2)) $((2 - round % 2)); do
        column=$((round > 0 ? leader : 0))
        turn ", 1000 at once" -c 100 -m 10 -n "$REQUESTS"
        turn ", 16 at once" -c 16 -m 1 -n $((REQUESTS / 10))
    done
done
entries=$(($(leader=2 revision) - 1))
echo "small: the archiver uses $(($(archiver_ticks) * 10000000 / entries)) ns of CPU per entry"
report_memory small
stop_archiver
stop_servers
replay small "$entries" 256

rm -rf "$data"/m[12] "$archives/small"
start_alone 2
start_archiver large
kv_bench put --total "$LARGE" --value-bytes 102400 --clients 16 --keys 1000
await_archiver
report_memory large
stop_archiver
start_archiver base
report_memory "a base of $(($(metric 2 etcd_mvcc_db_total_size_in_bytes) >> 20)) MiB"
stop_archiver
stop_servers
replay large "$LARGE" 102400

echo "| metric | archived | not archived | ratio |"
echo "|---|---|---|---|"
awk '{ row = $3; for (i = 4; i < NF; i++) row = row " " $i
        rows[row]; logs[row, $2, ++count[row, $2]] = log($NF); sum[row, $2] += log($NF) }
    END {
        # Geometric means, so that one stall of the machine does not decide the result.
        for (row in rows) {
            n = count[row, 1]
            mean = (sum[row, 2] - sum[row, 1]) / n
            squares = 0
            for (i = 1; i <= n; i++) squares += (logs[row, 2, i] - logs[row, 1, i] - mean) ^ 2
            printf "| %s | %.0f | %.0f | %.2f ± %.2f |\n",
                row, exp(sum[row, 2] / n), exp(sum[row, 1] / n), exp(mean), 2 * exp(mean) * sqrt(squares) / n
        }
    }' "$results" | sort

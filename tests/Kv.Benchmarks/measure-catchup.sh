#!/usr/bin/env bash
# Measures how sending a snapshot slows writes. The leader of three members takes 500 puts a second, first undisturbed,
# then while a member that missed CATCHUP_MIB of writes catches up. One run has all three on one disk. The other keeps
# that member's data in memory, as if it had its own disk, which isolates the cost on the leader.
#
#   tests/Kv.Benchmarks/measure-catchup.sh
#
# For both runs, prints the catch-up time and the 99th percentile of puts before and during it. Uses the worst window of
# WINDOW seconds, so that a one-second stall is visible.
#
# Settings:   CATCHUP_MIB (1024), WINDOW (3), SIDE (ours; or etcd), and those of measure.sh
set -euo pipefail

members=3
source "$(dirname "$0")/measure.sh"
CATCHUP_MIB=${CATCHUP_MIB:-1024}
WINDOW=${WINDOW:-3}
side=${SIDE:-ours}
memory=$(mktemp -d /dev/shm/kv-catchup.XXXXXX)
trap 'finish; rm -rf "$memory"' EXIT

extra=(--snapshot-count 1000)
if [ "$side" = ours ]; then
    extra+=(--snapshot-catchup-entries 100)
else
    extra+=(--experimental-snapshot-catchup-entries 100)
fi

# The first second is not measured, because the load generator is still being compiled.
look() { # file for the answer
    kv_bench put --rate 500 --clients 50 --connections 10 --keys 10000 --warmup 1 --duration $((WINDOW + 1))
    told p99_us >> "$1"
}
worst() { sort -n "$1" | tail -n 1; }
revision() { metric "$1" etcd_debugging_mvcc_current_revision; }

catch_up() { # where
    local start seconds wanted
    rm -f "$data/alone" "$data/during"
    for _ in 1 2 3 4; do look "$data/alone"; done # by now the log is compacted past the member's last entry
    wanted=$(revision "$leader")
    start=$(date +%s%N)
    start_member "$side" "$away"
    until [ "$(revision "$away")" -ge "$wanted" ] 2>/dev/null; do look "$data/during"; done
    seconds=$(awk -v ns=$(($(date +%s%N) - start)) 'BEGIN { printf "%.0f", ns / 1e9 }')
    echo "| $CATCHUP_MIB MiB to $1 | $seconds | $(worst "$data/alone") | $(worst "$data/during") |"
}

prepare
start_servers "$side"
away=1
[ "$leader" != 1 ] || away=2
stop_member "$away" TERM
kv_bench txn --sequential --span 100 --total $((CATCHUP_MIB * 10)) --keys $((CATCHUP_MIB * 1000)) \
    --value-bytes 1024 --clients 8 --duration 200
sync # otherwise recent writes are still being flushed
echo "| snapshot of | s, in whole windows | p99 alone, us | p99 meanwhile, us |"
echo "|---|---|---|---|"
catch_up "the same disk"
stop_member "$away" TERM
mv "$data/m$away" "$memory/"
ln -s "$memory/m$away" "$data/m$away"
sync
catch_up "a disk of its own"

#!/usr/bin/env bash
# Changes one byte of a value on the disk of one of three members under load. Prints the longest pause of writes at the
# other two, and the time until the member serves the right value again.
#
#   tests/Kv.Benchmarks/measure-repair.sh [leader follower]
#
# Settings: CHECK_TIME (1s), the members' --data-check-time, and those of measure.sh
set -euo pipefail

members=3 SIDES=ours
scenarios=("$@")
[ ${#scenarios[@]} -gt 0 ] || scenarios=(leader follower)
source "$(dirname "$0")/measure.sh"

flags_leader() { extra=(--data-check-time "${CHECK_TIME:-1s}"); }
flags_follower() { flags_leader; }
run_leader() { damage "$leader"; }
run_follower() { damage $((leader % members + 1)); }

damage() { # member
    local file=$data/m$1/member/snap/db number load at start
    ctl put account BALANCE-1000 > /dev/null
    # shellcheck disable=SC2046
    timeout 60 "${bench[@]}" gap --clients 20 --connections 20 --duration 12 --endpoints $(
        for number in "${!pids[@]}"; do [ "$number" = "$1" ] || url_of "$number"; done) > "$data/out" &
    load=$!
    sleep 3
    for at in $(grep -abo BALANCE-1000 "$file" | cut -d: -f1); do
        printf 9 | dd of="$file" bs=1 seek=$((at + 8)) conv=notrunc status=none
    done
    start=$(date +%s%N)
    timeout "$STEP_SECONDS" sh -c 'until grep -q "repaired the database" "$0"; do sleep 0.02; done' "$data/log$1"
    await_member "$1"
    note repaired_ms $((($(date +%s%N) - start) / 1000000))
    wait "$load"
    note pause_us "$(told max_us)"
    [ "$(leader=$1 ctl get account --print-value-only)" = BALANCE-1000 ] || { echo "still damaged" >&2; exit 1; }
}

run_scenarios

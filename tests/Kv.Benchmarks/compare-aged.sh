#!/usr/bin/env bash
# Compares kv-node with etcd on an aged store of 4 GiB, with 2 GiB of memory and a disk that reads 125 MB/s at 3,000
# IOPS. Needs root, cgroup v1, loop devices and 30 GB of disk. A run that fails has no result, which is shown as 0.
#
#   STORES=/var/tmp/stores SIDES=ours tests/Kv.Benchmarks/compare-aged.sh start drop
#
# Scenarios:  start     from a kill under a writer, and an empty page cache, until the member is healthy
#             backup    a verified snapshot of kv-node, or a plain one of etcd
#             join      from adding a learner until it votes, with a compaction every 90 seconds
#             drop      a compaction of ten revisions
#             restore   replays a day of the writer's updates and 960 compactions from an archive; only kv-node
#             seed      only makes the store
# Settings:   PERCENT (100) scales the store, the memory, the disk and the writer, which keeps the disk's durations,
#             MEMORY_MIB (2048, scaled), STEP_SECONDS (1800) for each run, PAIRS (1),
#             STORES (a directory that keeps the store and the archive for later runs), and those of measure.sh
set -euo pipefail

: "${PERCENT:=100}" "${MEMORY_MIB:=$((2048 * PERCENT / 100))}" "${STEP_SECONDS:=1800}" "${PAIRS:=1}"
members=1
TLS=1
scenarios=("$@")
[ $# -gt 0 ] || scenarios=(start backup join drop restore)
source "$(dirname "$0")/measure.sh"
source "$(dirname "$0")/slow-machine.sh"
trap 'end_run; finish' EXIT

values=(--keys $((7300 * PERCENT)) --value-bytes 7000 --value-spread 6000 --key-bytes 20)
helpers=()

member_flags() { # ours|etcd, number
    [ -z "${devices[$2]:-}" ] || program=("${on_machine[@]}" "$2" "${program[@]}")
    flags+=(--max-txn-ops 200)
    [ "$1" != ours ] || [[ ! $version < 3.7 ]] || flags+=(--announced-version "$version") # both use the same files
    [ "$2" = 1 ] || flags+=(--initial-cluster-state existing)
}

end_run() {
    local number
    if [ ${#helpers[@]} -gt 0 ]; then
        kill "${helpers[@]}" || true
        wait "${helpers[@]}" || true
    fi
    for number in "${!pids[@]}"; do stop_member "$number" KILL; done
    remove_machines
    rm -rf "$data"/m[12] "$data"/backup*
    helpers=() extra=()
} 2> /dev/null

retry() { # command
    local until=$((SECONDS + STEP_SECONDS))
    until "$@"; do
        [ "$SECONDS" -lt "$until" ] || return 1
        sleep 1
    done
}

transact() { kv_bench txn "${values[@]}" --duration "$STEP_SECONDS" --total "$@"; [ "$(told requests)" = "$1" ]; }

# Writes every key, and then as many random updates with 20 compactions.
make_store() {
    extra=(--unsafe-no-fsync --snapshot-count 100 --max-wals 1)
    start_servers ours
    transact $((73 * PERCENT)) --span 100 --sequential
    transact $((100 * PERCENT)) --span 73 --compact-every $((5 * PERCENT))
    stop_servers
    keep "$data/m1" "$store"
}

# The day passes without limits, as fast as it can.
make_archive() {
    local archive=file://$data/archive
    cp -a "$store" "$data/m1"
    extra=(--unsafe-no-fsync)
    start_servers ours
    "${node[@]}" archive run "${endpoint[@]}" --to "$archive" --compress --interval 1s --scratch "$data" \
        --held-log-bytes $((8 << 30)) --listen "$(http_of 9 | cut -d / -f 3)" &> "$data/archiver" &
    helpers+=($!)
    retry test -e "$data/archive/timelines/00000001.json" || { cat "$data/archiver" >&2; exit 1; }
    transact $((960 * 9)) --span "$PERCENT" --compact-every 9
    retry is_archived "$(revision)"
    end_run
    keep "$data/archive" "$store.archive"
}

is_archived() { [ "$(metric 9 kv_archive_until_revision)" = "$1" ]; }

keep() { # directory, its new name
    rm -rf "$2.part"
    mv "$1" "$2.part"
    mv "$2.part" "$2"
    end_run
    echo "made $2 with $(du -sm "$2" | cut -f 1) MiB after $SECONDS s" >&2
}

add_member_machine() { # number
    add_machine "$1" $((1024 + 160 * PERCENT))
    mkdir -m 700 "$data/volume$1/data"
    ln -s "$data/volume$1/data" "$data/m$1"
}

limit() { limit_machine "$1" "$MEMORY_MIB" $((1250000 * PERCENT)) $((30 * PERCENT)); }

# To save time, the limits begin after the start. The copy runs on the machine, so that its cache counts as the member's.
start_aged() {
    add_member_machine 1
    "${on_machine[@]}" 1 cp -a "$store/member" "$data/m1/"
    sync -f "$data/m1/"
    start_servers "$side"
    limit 1
}

has_passed() { [ "$(revision)" -gt "$1" ]; }

start_writer() {
    local before
    before=$(revision)
    "${bench[@]}" put "${values[@]}" --endpoints "$(url_of 1)" --rate "${PERCENT}e-1" --clients 10 \
        --duration $((2 * STEP_SECONDS)) > /dev/null &
    helpers+=($!)
    retry has_passed "$before"
}

measure() { # machine, command
    local began reads mib
    began=$(date +%s%N) reads=$(reads_of "$1") mib=$(read_mib_of "$1")
    if ("${@:2}") &> "$data/step"; then
        note ms $((($(date +%s%N) - began) / 1000000))
        note reads $(($(reads_of "$1") - reads))
        note read_mib $(($(read_mib_of "$1") - mib))
    else
        echo "failed after $((($(date +%s%N) - began) / 1000000000)) s and $(($(reads_of "$1") - reads)) reads:" >&2
        tail -n 5 "$data/step" "$data/log$1" >&2 || true
        failed=1
    fi
}

run_seed() { :; }

run_start() {
    start_aged
    start_writer
    sleep 3
    stop_member 1 KILL 2> /dev/null
    sync -f "$data/m1/"
    find "$data/m1/" -type f -exec dd if={} iflag=nocache count=0 status=none \;
    start_member "$side" 1
    measure 1 await_member 1
}

take_verified() {
    timeout "$STEP_SECONDS" "${node[@]}" snapshot take "${endpoint[@]}" --owner bench --compress \
        --to "file://$data/backup" --scratch "$data"
}

run_backup() {
    start_aged
    start_writer
    if [ "$side" = ours ]; then measure 1 take_verified; else measure 1 ctl snapshot save "$data/backup"; fi
}

# The leader would promote a learner that has received its entries but not applied them.
try_promotion() { # member ID
    local own leaders
    if [ "$SECONDS" -ge "$next_compaction" ]; then
        next_compaction=$((SECONDS + 90))
        ctl compaction "$(revision)"
    fi
    leaders=$(revision) own=$(leader=2 revision)
    [ "${own:-0}" -ge $((leaders - 100)) ] && ctl member promote "$1"
}

run_join() {
    local id next_compaction
    start_aged
    start_writer
    add_member_machine 2
    limit 2
    id=$(ctl member add m2 --learner --peer-urls "$scheme://$(peer_of 2)" | awk '$1 == "Member" { print $2 }')
    initial+=",m2=$scheme://$(peer_of 2)" start_member "$side" 2
    next_compaction=$((SECONDS + 90))
    measure 2 retry try_promotion "$id"
}

run_drop() {
    local last
    [ "$side" != ours ] || extra=(--data-check-time 0) # its reads would count as the compaction's
    start_aged
    kv_bench put "${values[@]}" --total 10
    last=$(revision)
    start_writer
    measure 1 ctl compaction --physical "$last"
}

run_restore() {
    [ "$side" = ours ] || return 0
    [ -d "$store.archive" ] || make_archive
    add_member_machine 1
    limit 1
    measure 1 "${on_machine[@]}" 1 timeout "$STEP_SECONDS" "${node[@]}" archive restore \
        --from "file://$store.archive" --data-dir "$data/volume1/restored" --scratch "$data/volume1"
    cat "$data/step" >&2
}

prepare
: > "$results"
endpoint=(--endpoints "$(url_of 1)" --cacert "$data/ca.crt")
version=$(etcd_name | cut -d ' ' -f 2)
mkdir -p "${STORES:=$data}"
store=$(realpath "$STORES")/aged-$PERCENT-$version
[ -d "$store" ] || make_store
for scenario in "${scenarios[@]}"; do
    for pair in $(seq "$PAIRS"); do
        for side in "${sides[@]}"; do
            if [ "$side" = ours ]; then column=first; else column=second; fi
            seen=$(wc -l < "$results")
            "run_$scenario"
            end_run
            echo "$scenario, pair $pair of $PAIRS, $side:$(noted_after "$seen")" >&2
        done
    done
done
print_table ours "$(etcd_name)"
exit "${failed:-0}"

#!/usr/bin/env bash
# Finds the largest Kubernetes cluster whose load three members carry, with TLS and fsync, for kv-node and for etcd.
#
#   tests/Kv.Benchmarks/nodes-carried.sh [pods9] [same] [larger] [disk] [idle] [heartbeats] [pods30]
#
# A search moves up or down in steps of 15%, until one size is carried and the next is not. Each trial gets fresh
# members, and takes two to seven minutes. Each search starts where the last one of the same program ended.
# The result depends on the machine, so compare the programs at fixed sizes first. "same" runs one trial of SAME (1000)
# nodes with 9 pods each, and "larger" one of LARGER (3000) nodes. Both give the CPU, the heap and each phase's p99.
# "disk" repeats "same", and counts what the device of DATA writes for each member. "idle" compares idle members.
# Settings: AGE (6 compaction periods that a store has behind it; 0 for one without free pages),
#           FIRST (the size of the first trial; a second number is for etcd), TRIAL (more options of
#           "kv-bench kubernetes", such as --no-stream), STORES (a directory that keeps the stores for later runs),
#           and those of measure.sh
set -euo pipefail

: "${SAME:=1000}" "${LARGER:=3000}" "${PAIRS:=3}" "${AGE:=6}"
scenarios=("$@")
[ $# -gt 0 ] || scenarios=(pods9 same idle)
members=3
TLS=1
source "$(dirname "$0")/measure.sh"

STORES=${STORES:-$data}
probe=(--disk "$data")
declare -A found # by scenario and side

member_flags() {
    extra=(--quota-backend-bytes $((32 << 30)))
    [ "$scheme" = http ] || extra+=(--trusted-ca-file "$data/ca.crt" --client-cert-auth)
    [ "$scheme" = https ] || extra+=(--unsafe-no-fsync --announced-version 3.5.30 --max-wals 1)
}

restore() { # database, member
    "${node[@]}" etcdutl snapshot restore "$1" --skip-hash-check --data-dir "$data/m$2" --name "m$2" \
        --initial-cluster "$initial" --initial-advertise-peer-urls "$scheme://$(peer_of "$2")" > "$data/log$2" 2>&1 ||
        { cat "$data/log$2" >&2; exit 1; }
}

# A sole kv-node without TLS writes each store, because three members would take minutes.
write_store() { # file, options of kv-bench
    local scheme=http members=1 initial="m1=http://$(peer_of 1)"
    start_servers ours
    timeout 3600 "${bench[@]}" kubernetes --fill-only --endpoints "$(url_of 1)" "${@:2}"
    stop_servers
    mv "$data/m1/member/snap/db" "$1"
    rm -r "$data/m1"
}

# Fresh members have no log of the fill to delete, and none of its garbage. A restore gives all members the same
# database. So the large one is restored once, and then replaces that of a small restore. The last three are kept.
start_with_store() { # pods per node, nodes
    local number store=$STORES/store-$side-$1-$2-$AGE
    stop_servers
    rm -rf "$data"/m[0-9]*
    [ -f "$data/small.db" ] || write_store "$data/small.db" --nodes 1
    if [ ! -f "$store" ]; then
        ls -t "$STORES/store-$side"-* 2> /dev/null | tail -n +3 | xargs -r rm || true
        write_store "$data/large.db" --pods-per-node "$1" --nodes "$2" --age "$AGE"
        restore "$data/large.db" 1
        mv "$data/m1/member/snap/db" "$store"
        rm -r "$data/m1" "$data/large.db"
    fi
    for number in $(seq "$members"); do
        restore "$data/small.db" "$number"
        cp "$store" "$data/m$number/member/snap/db"
    done
    sync -f "$data"
    start_servers "$side"
    [ "$side" != ours ] || for number in $(seq "$members"); do await_comparison "$number"; done
}

# Members compare their whole stores a minute after they start together, and then every 12 hours. A trial that met this
# would count it as work of every five minutes.
await_comparison() { # member
    for _ in $(seq 600); do
        [[ $(metric "$1" 'kv_node_data_check_timestamp_seconds{check="peers"}') != [1-9]* ]] || return 0
        sleep 1
    done
    echo "Member $1 has not compared its store with its peers in ten minutes." >&2
    exit 1
}

trial() { # pods per node, nodes
    start_with_store "$@"
    local number endpoints=("$(url_of "$leader")") processes=("${pids[$leader]}")
    for number in "${!pids[@]}"; do
        [ "$number" != "$leader" ] || continue
        endpoints+=("$(url_of "$number")")
        processes+=("${pids[$number]}")
    done
    # shellcheck disable=SC2086
    timeout 3600 "${bench[@]}" kubernetes --endpoints "${endpoints[@]}" --pids "${processes[@]}" "${probe[@]}" \
        --cacert "$data/ca.crt" --cert "$data/member.crt" --key "$data/member.key" \
        --pods-per-node "$1" --nodes "$2" ${TRIAL:-} > "$data/out" || exit 1
    echo "$side, $2 nodes, after $SECONDS s: $(tr -s ' ' < "$data/out" | paste -s -d ,)" >&2
}

# A trial that the machine spoiled is repeated once.
fair_trial() { # pods per node, nodes
    trial "$@"
    [ "$(told verdict)" = carried ] || [ "$(told slowest_cause)" != Machine ] || trial "$@"
}

search() { # pods per node, first sizes
    local nodes=${FIRST:-$2} carried=0 failed=0 compacting=0
    if [ "$side" = ours ]; then nodes=${nodes% *}; else nodes=${nodes#* }; fi
    nodes=${found[$scenario$side]:-$nodes}
    while [ $((carried * failed)) = 0 ] && [ "$nodes" -ge 100 ] && [ "$nodes" -le 2000000 ]; do
        fair_trial "$1" "$nodes"
        if [ "$(told verdict)" = carried ]; then
            carried=$nodes nodes=$(((nodes * 115 + 50) / 100)) compacting=$(told compaction_write_p99_ms)
        else
            failed=$nodes nodes=$(((nodes * 100 + 57) / 115))
        fi
    done
    [ "$carried" = 0 ] || found[$scenario$side]=$carried
    note nodes "$carried"
    note compaction_write_p99_ms "$compacting"
}

run_heartbeats() { search 0 "60000 20000"; }
run_pods9() { search 9 "6087 1495"; }
run_pods30() { search 30 "4000 800"; }

measure_at() { # nodes
    local name
    fair_trial 9 "$1"
    [ "$(told verdict)" = carried ] || echo "$side does not carry $1 nodes." >&2
    [ -n "$(told heap_mb)" ] || return 0 # a call failed
    for name in {,quiet_,list_,compaction_}write_p99_ms {members,leader}_millicores heap_mb compaction_seconds; do
        note "$name" "$(told "$name")"
    done
}

run_same() { measure_at "$SAME"; }
run_larger() { measure_at "$LARGER"; }

# Without --disk, whose own writes the device would count.
run_disk() {
    local name probe=(--device "/sys/dev/block/$(stat -c %Hd:%Ld "$data")/stat")
    trial 9 "$SAME"
    [ -n "$(told disk_iops)" ] || return 0 # a call failed
    for name in {,compaction_}disk_{kb_per_second,iops}; do note "$name" "$(told "$name")"; done
}

run_idle() {
    sleep 17 # kv-node returns the memory of its start within 15 idle seconds
    note resident_kib $(($(memory VmRSS) >> 10))
    note heap_kib $(($(memory RssAnon) >> 10))
}

run_scenarios

#!/usr/bin/env bash
# Compares kv-node with etcd under the loads of etcd's own benchmark program (tools/benchmark in etcd's repository).
# Three members use TLS and require client certificates. The script does not build that program.
#
#   KV_ETCD=/path/to/etcd tests/Kv.Benchmarks/compare-etcd-benchmark.sh /path/to/benchmark [ROW...]
#
# Rows:       The names below. A name that ends in _1x200 stands for one connection that 200 clients share.
#             The start of a name chooses all rows that begin with it, such as "put" or "lease".
# Output:     A Markdown table. Each figure is kv-node's median divided by etcd's. The medians themselves go to stderr.
# Settings:   SCALE (100) is the number of requests, in percent of the usual. The others are those of measure.sh,
#             with 3 PAIRS. Both programs get the same number of requests.
set -euo pipefail

if [ $# = 0 ] || [ ! -x "$1" ]; then
    echo "usage: $0 BENCHMARK [ROW...], where BENCHMARK is the path of etcd's benchmark program" >&2
    exit 2
fi
benchmark=$1
shift

rows=(
    put_1x1 put_1x200 put_100x1000 put_10kb_1x50 put_1mb_1x1
    range_1x1 range_1x200 range_100x1000
    txn_mixed_1x100 txn_mixed_100x100
    watch_1x100 watch_100x100
    lease_1x100 lease_100x100 lease_follower_1x1
    connect
)

scenarios=()
[ $# -gt 0 ] || scenarios=("${rows[@]}")
for wanted; do
    chosen=${#scenarios[@]}
    for row in "${rows[@]}"; do
        if [[ $row == "$wanted" || $row == "$wanted"_* ]]; then scenarios+=("$row"); fi
    done
    [ "${#scenarios[@]}" -gt "$chosen" ] || { echo "There is no row $wanted. The rows are: ${rows[*]}" >&2; exit 2; }
done

members=3
TLS=1
PAIRS=${PAIRS:-3}
SCALE=${SCALE:-100}
source "$(dirname "$0")/measure.sh"

member_flags() { extra=(--trusted-ca-file "$data/ca.crt" --client-cert-auth); }

run_benchmark() { # connections, clients, arguments of benchmark
    ${on_load_cpus[@]+"${on_load_cpus[@]}"} timeout "$STEP_SECONDS" "$benchmark" --endpoints "$(url_of "$leader")" \
        --cacert "$data/ca.crt" --cert "$data/member.crt" --key "$data/member.key" --precise \
        --conns "$1" --clients "$2" "${@:3}" > "$data/out" 2> "$data/errors" || { cat "$data/errors" >&2; exit 1; }

    # The program also exits with 0 if requests have failed.
    ! grep -A 5 'Error distribution' "$data/out" >&2 || exit 1
}

# txn-mixed reports its reads and its writes separately. Their rates are added, and the higher p99 counts.
note_rate() { note per_second "$(awk '$1 == "Requests/sec:" { sum += $2 } END { print sum }' "$data/out")"; }
note_p99() {
    note p99_us "$(awk '$1 == "99%" && $3 > highest { highest = $3 } END { print highest * 1000000 }' "$data/out")"
}

note_cpu_since() { # ticks, requests
    note cpu_us "$(awk -v used=$(($(cpu_ticks) - $1)) -v count="$2" 'BEGIN { print used * 10000 / count }')"
}

measure_requests() { # requests, connections, clients, arguments of benchmark
    local total=$(($1 * SCALE / 100)) before
    before=$(cpu_ticks)
    run_benchmark "${@:2}" --total "$total"
    note_cpu_since "$before" "$total"
    note_rate
    note_p99
}

measure_puts() { # requests, connections, clients, bytes of a value
    measure_requests "$1" "$2" "$3" put --key-space-size 100000 --val-size "$4"
}

run_put_1x1() { measure_puts 1500 1 1 256; }
run_put_1x200() { measure_puts 30000 1 200 256; }
run_put_100x1000() { measure_puts 30000 100 1000 256; }
run_put_10kb_1x50() { measure_puts 6000 1 50 10000; }
run_put_1mb_1x1() { measure_puts 120 1 1 1000000; }

measure_ranges() { # requests, connections, clients
    ctl put key "$(printf '%256s' '')" --cert "$data/member.crt" --key "$data/member.key" > /dev/null
    measure_requests "$@" range key
}

run_range_1x1() { measure_ranges 4000 1 1; }
run_range_1x200() { measure_ranges 40000 1 200; }
run_range_100x1000() { measure_ranges 40000 100 1000; }

run_txn_mixed_1x100() { measure_requests 10000 1 100 txn-mixed key --key-space-size 100000 --val-size 256; }
run_txn_mixed_100x100() { measure_requests 10000 100 100 txn-mixed key --key-space-size 100000 --val-size 256; }

# Each put goes to 1,000 watchers on 100 streams. The latency that the program reports is that of its own loop, so this
# notes no p99. The last of its two reports is about the events.
measure_events() { # connections
    local puts=$((1000 * SCALE / 100)) before
    before=$(cpu_ticks)
    run_benchmark "$1" 100 watch --streams 100 --watch-per-stream 10 --put-total "$puts"
    note_cpu_since "$before" $((puts * 1000))
    note per_second "$(awk '$1 == "Requests/sec:" { rate = $2 } END { print rate }' "$data/out")"
}

run_watch_1x100() { measure_events 1; }
run_watch_100x100() { measure_events 100; }

# Each renewal opens a stream of its own, and cancels it after the response.
run_lease_1x100() { measure_requests 50000 1 100 lease-keepalive; }
run_lease_100x100() { measure_requests 30000 100 100 lease-keepalive; }
run_lease_follower_1x1() { leader=$((leader % 3 + 1)) measure_requests 6000 1 1 lease-keepalive; }

# The program connects before it starts its clock, so only the CPU says anything about the handshakes.
run_connect() {
    local connections=$((900 * SCALE / 100)) before
    before=$(cpu_ticks)
    run_benchmark "$connections" "$connections" range key --consistency s --total "$connections"
    note_cpu_since "$before" "$connections"
}

title_of() { # row
    local shape=${1##*_}
    shape=${shape/x/ × }
    case $1 in
        put_10kb_*) echo "\`put\` of 10 KB, $shape" ;;
        put_1mb_*) echo "\`put\` of 1 MB, $shape" ;;
        txn_mixed_*) echo "\`txn-mixed\`, $shape" ;;
        lease_follower_*) echo "\`lease-keepalive\` at a follower, $shape" ;;
        lease_*) echo "\`lease-keepalive\`, $shape" ;;
        connect) echo "A new connection" ;;
        *) echo "\`${1%%_*}\`, $shape" ;;
    esac
}

ratio_of() { # row, metric
    awk -F ' *[|] *' -v row="$1" -v metric="$2" '$2 == row && $3 == metric { print $6 }' "$data/medians"
}

run_scenarios > "$data/medians"
cat "$data/medians" >&2
echo "| Load (connections × clients) | Rate | p99 | CPU of the members |"
echo "|---|---|---|---|"
for row in "${scenarios[@]}"; do
    echo "| $(title_of "$row") | $(ratio_of "$row" per_second) | $(ratio_of "$row" p99_us) | $(ratio_of "$row" cpu_us) |"
done

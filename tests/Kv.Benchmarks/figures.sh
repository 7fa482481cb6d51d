#!/usr/bin/env bash
# Measures every figure of docs/reference/performance.md, with TLS, and prints that page's table. The runs' details go to the
# standard error. Run nothing else meanwhile.
#
#   KV_ETCD=/path/to/etcd tests/Kv.Benchmarks/figures.sh
#
# Settings: PAIRS (3), and those of measure.sh and nodes-carried.sh
set -euo pipefail

members=1
export TLS=1 PAIRS=${PAIRS:-3}
source "$(dirname "$0")/measure.sh"
prepare
export KV_NODE=${node[0]} KV_BENCH=${bench[-1]}

here=$(dirname "$0")
{
    WARMUP=15000 REQUESTS=60000 "$here/compare-cluster.sh" put range failover
    "$here/compare-limits.sh" ranges values
    "$here/compare-background.sh" snapshot logins
    "$here/nodes-carried.sh" idle same pods9
} | tee "$data/all" >&2

row() { # scenario, metric, divisor, label
    awk -F ' *\\| *' -v scenario="$1" -v metric="$2" -v by="$3" -v label="$4" '
        function shown(value) { return sprintf(value < 1 ? "%.2f" : value < 10 ? "%.1f" : "%.0f", value) }
        $2 == scenario && $3 == metric && $4 > 0 && $5 > 0 {
            printf "| %s | %s | %s | %s |\n", label, shown($4 / by), shown($5 / by), $6 < 0.01 ? "under 0.01" : $6
            n++
        }
        END { if (n != 1) { print "| " label " | no result | | |"; exit 1 } }' "$data/all" || missing=1
}

echo "| Measure | kv-node | $(etcd_name) | Ratio |"
echo "|---|---|---|---|"
row pods9 nodes 1 "Kubernetes nodes carried"
row same members_millicores 1000 "Cores at ${SAME:-1000} nodes"
row same heap_mb 1 "Largest heap at that size, MB"
row same write_p99_ms 1 "p99 of writes at that size, ms"
row same list_write_p99_ms 1 "The same during a full list, ms"
row put per_second 1 "Small puts a second"
row range per_second 1 "Small linearizable ranges a second"
row failover pause_us 1000 "Pause of writes when the leader is killed, ms"
row idle heap_kib 1024 "Anonymous memory when idle, MiB"
row idle resident_kib 1024 "Resident memory when idle, MiB"
row ranges cpu_us 1000 "CPU for a range of 10,000 keys of 1 KiB, ms"
row values-range cpu_us 1000 "CPU for a range of 1 MB, ms"
row values-put cpu_us 1000 "CPU for a put of 1 MB, ms"
row logins p99_alone_us 1000 "p99 of 500 puts a second, ms"
row snapshot p99_us 1000 "The same during a snapshot, ms"
row logins p99_us 1000 "The same beside 50 logins a second, ms"
row logins granted_per_second 1 "Logins granted a second meanwhile"
echo "Measured in $((SECONDS / 60)) minutes." >&2
exit "${missing:-0}"

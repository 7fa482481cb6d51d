#!/usr/bin/env bash
# Measures every figure of docs/reference/performance.md, with TLS, and prints that page's table. The runs' details go to the
# standard error. Run nothing else meanwhile.
#
#   KV_ETCD=/path/to/etcd tests/Kv.Benchmarks/figures.sh [PART...]
#
# Parts:    cluster, ordinary, cold, large, background, distant, same, carried, aged (all)
# Settings: PAIRS (3), and those of measure.sh, nodes-carried.sh and compare-aged.sh. AGED names some scenarios of the last.
set -euo pipefail

members=1
export TLS=1 PAIRS=${PAIRS:-3}
source "$(dirname "$0")/measure.sh"
prepare
export KV_NODE=${node[0]} KV_BENCH=${bench[-1]}

here=$(dirname "$0")
part_cluster() { WARMUP=15000 REQUESTS=60000 "$here/compare-cluster.sh" put range failover frozen; }
part_ordinary() { "$here/compare-ordinary.sh" writes keys renewals watchers reconnect rest; }
part_cold() { "$here/compare-ordinary.sh" cold; }
part_large() { "$here/compare-limits.sh" ranges values; }
part_background() { "$here/compare-background.sh" snapshot logins counters; }
part_distant() { SECONDS_EACH=3 "$here/compare-distant.sh" follower_read; }
part_same() { "$here/nodes-carried.sh" idle same larger disk; }
part_carried() { "$here/nodes-carried.sh" pods9; }
part_aged() { PAIRS=1 "$here/compare-aged.sh" ${AGED:-}; }

parts=("$@")
chosen=$#
[ $# -gt 0 ] || parts=(cluster ordinary cold large background distant same carried aged)
for part in "${parts[@]}"; do "part_$part" | tee -a "$data/all" >&2 || missing=1; done

row() { # scenario, metric, divisor, label, "alone" if etcd has no such work
    [ "$chosen" = 0 ] || grep -q "^| $1 |" "$data/all" || return 0
    awk -F ' *\\| *' -v scenario="$1" -v metric="$2" -v by="$3" -v label="$4" -v alone="${5:-}" '
        function shown(value) { return sprintf(value < 1 ? "%.2f" : value < 10 ? "%.1f" : "%.0f", value) }
        $2 == scenario && $3 == metric && $4 > 0 && $5 == 0 && alone { printf "| %s | %s | | |\n", label, shown($4 / by); n++ }
        $2 == scenario && $3 == "ms" { finished = $4 > 0 } # a count of 0 is then a result
        $2 == scenario && $3 == metric && ($4 > 0 || finished) && $5 > 0 {
            printf "| %s | %s | %s | %s |\n", label, shown($4 / by), shown($5 / by), $6 < 0.01 ? "under 0.01" : $6
            n++
        }
        END { if (n != 1) { print "| " label " | no result | | |"; exit 1 } }' "$data/all" || missing=1
}

echo "| Measure | kv-node | $(etcd_name) | Ratio |"
echo "|---|---|---|---|"
rows_at_size() { # scenario, nodes
    row "$1" members_millicores 1000 "Cores of all members at $2 nodes"
    row "$1" leader_millicores 1000 "Cores of the leader at $2 nodes"
    row "$1" heap_mb 1 "Largest heap at $2 nodes, MB"
    row "$1" write_p99_ms 1 "p99 of writes at $2 nodes, ms"
    row "$1" quiet_write_p99_ms 1 "The same without a list or compaction, ms"
    row "$1" list_write_p99_ms 1 "The same during a full list, ms"
    row "$1" compaction_write_p99_ms 1 "The same during a compaction, ms"
    row "$1" compaction_seconds 1 "Length of that compaction, s"
}

rows_at_size same "${SAME:-1000}"
rows_at_size larger "${LARGER:-3000}"
row pods9 nodes 1 "Kubernetes nodes carried"
row disk disk_kb_per_second 1000 "Disk writes of a member at ${SAME:-1000} nodes, MB/s"
row disk disk_iops 1 "The same in I/Os a second"
row disk compaction_disk_iops 1 "The same during a compaction"
row writes cpu_us 1000 "CPU for a write at 170 small writes a second, ms"
row put per_second 1 "Small puts of one key a second"
row range per_second 1 "Small linearizable ranges of one key a second"
row keys put_cpu_us 1 "CPU for a small put among 100,000 keys, µs"
row keys range_cpu_us 1 "CPU for a small range among them, µs"
row renewals many_cpu_us 1 "CPU for a lease renewal on its own stream, with 150 callers, µs"
row renewals lone_cpu_us 1 "The same with one caller on a follower, µs"
row watchers cpu_us 1 "CPU per event for 500 watchers, µs"
row reconnect cpu_us 1000 "CPU for a new connection with a certificate, ms"
row reconnect storm_put_max_us 1000 "The slowest put during 300 reconnects, ms"
row cold get_bytes 1024 "Disk reads for a cold get of 10 KB, KiB"
row failover pause_us 1000 "Pause of writes when the leader is killed, ms"
row frozen pause_us 1000 "The same when it freezes, ms"
row rest millicores 1 "CPU of an idle member, millicores"
row idle heap_kib 1024 "Anonymous memory when idle, MiB"
row idle resident_kib 1024 "Resident memory when idle, MiB"
row ranges cpu_us 1000 "CPU for a range of 10,000 keys of 1 KiB, ms"
row values-range cpu_us 1000 "CPU for a range of 1 MB, ms"
row values-put cpu_us 1000 "CPU for a put of 1 MB, ms"
row logins p99_alone_us 1000 "p99 of 500 puts a second, ms"
row snapshot p99_us 1000 "The same during a snapshot, ms"
row logins p99_us 1000 "The same beside 50 logins a second, ms"
row logins granted_per_second 1 "Logins granted a second meanwhile"
row counters longest_read_us 1000 "The longest read while 3 million revisions of 300 keys are compacted, ms"
row follower_read p50_us 1000 "A linearizable read at a follower, with a round trip of 10 ms between the members, ms"
row start ms 1000 "A start after a kill, s"
row backup ms 1000 "A backup, which only kv-node verifies, s"
row join ms 1000 "A new member votes, s"
row drop reads 1 "Reads to drop ten revisions"
row restore ms 1000 "Restoring a day with 960 compactions, s" alone
echo "Measured in $((SECONDS / 60)) minutes." >&2
exit "${missing:-0}"

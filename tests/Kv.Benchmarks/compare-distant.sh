#!/usr/bin/env bash
# Compares kv-node with etcd when the members are far apart, as in different zones. Three members use TLS, and a proxy
# in front of each peer port delays the traffic between them. The client is next to its member, and waits for each
# response.
#
#   PAIRS=3 SECONDS_EACH=3 tests/Kv.Benchmarks/compare-distant.sh follower_read
#
# Scenarios:  follower_read   linearizable reads of one key at a follower
#             leader_read     the same at the leader
# Settings:   ONE_WAY_MS (5) is the delay in each direction, so a round trip takes 10 ms. The others are those of
#             measure.sh.
set -euo pipefail

members=3
TLS=1
ONE_WAY_MS=${ONE_WAY_MS:-5}
scenarios=("$@")
[ $# -gt 0 ] || scenarios=(follower_read leader_read)
source "$(dirname "$0")/measure.sh"

proxies=() # indexed by member number
trap 'finish; [ ${#proxies[@]} = 0 ] || kill "${proxies[@]}"' EXIT

# The member advertises its usual peer address, where the proxy listens, and itself listens on another port.
member_flags() { # ours|etcd, number
    local behind_proxy=127.0.3.$2:23801
    extra=(--listen-peer-urls "$scheme://$behind_proxy")
    if [ -z "${proxies[$2]:-}" ]; then
        "${bench[@]}" delay "$(peer_of "$2")" "$behind_proxy" --milliseconds "$ONE_WAY_MS" &
        proxies[$2]=$!
    fi
}

measure_reads_at() { # member
    kv_bench put --sequential --total 1 --keys 1
    leader=$1 kv_bench range --keys 1 --warmup 1 --duration $((SECONDS_EACH + 1))
    note p50_us "$(told p50_us)"
    note p99_us "$(told p99_us)"
}

run_follower_read() { measure_reads_at $((leader % 3 + 1)); }
run_leader_read() { measure_reads_at "$leader"; }

run_scenarios

#!/usr/bin/env bash
# Runs a real kube-apiserver on three members with TLS and fsync, for kv-node and for etcd. Prints what the store needs,
# and the latency that the API server's clients see. api-server-load.js describes the load. A run takes two minutes.
#
#   tests/Kv.Benchmarks/compare-api-server.sh
#
# Settings: PAIRS (3), SECONDS_EACH (60), PERCENT (100) of the request rates, and those of measure.sh.
#           Lower PERCENT if the API server saturates the machine, which shows as a conflict on a Lease.
set -euo pipefail

: "${PAIRS:=3}" "${SECONDS_EACH:=60}"
scenarios=(api)
members=3
TLS=1
source "$(dirname "$0")/measure.sh"

kubernetes=$(bash "$root/tests/tools/get-kubernetes.sh")
api=
trap '[ -z "$api" ] || kill -KILL "$api" || true; finish' EXIT

member_flags() { extra=(--trusted-ca-file "$data/ca.crt" --client-cert-auth); }

# The API server compacts once in each run, which is five times as often as by default.
start_api_server() {
    echo admin,admin,0,system:masters > "$data/tokens"
    openssl genrsa -out "$data/accounts.key" 2048
    "$kubernetes/kube-apiserver" --etcd-servers "$(url_of 1),$(url_of 2),$(url_of 3)" --etcd-cafile "$data/ca.crt" \
        --etcd-certfile "$data/member.crt" --etcd-keyfile "$data/member.key" \
        --etcd-compaction-interval "${SECONDS_EACH}s" --bind-address 127.0.3.1 --advertise-address 127.0.3.1 \
        --secure-port 6443 --tls-cert-file "$data/member.crt" --tls-private-key-file "$data/member.key" \
        --token-auth-file "$data/tokens" --endpoint-reconciler-type none --service-cluster-ip-range 10.200.0.0/24 \
        --service-account-issuer own --service-account-key-file "$data/accounts.key" \
        --service-account-signing-key-file "$data/accounts.key" > "$data/api.log" 2>&1 &
    api=$!
    curl -fs -o /dev/null --noproxy '*' --max-time 5 --retry 120 --retry-delay 1 --retry-all-errors \
        --cacert "$data/ca.crt" -H 'Authorization: Bearer admin' https://127.0.3.1:6443/readyz ||
        { tail "$data/api.log" >&2; exit 1; }
}

run_api() {
    local name value
    start_api_server
    NODE_EXTRA_CA_CERTS=$data/ca.crt timeout $((STEP_SECONDS + SECONDS_EACH)) \
        node "$root/tests/Kv.Benchmarks/api-server-load.js" https://127.0.3.1:6443 "$SECONDS_EACH" "${pids[@]}" \
        > "$data/out"
    while read -r name value; do note "$name" "$value"; done < "$data/out"
    kill -KILL "$api"
    wait "$api" 2> /dev/null || true
    api=
}

run_scenarios

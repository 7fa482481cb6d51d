#!/usr/bin/env bash
# Measures how far a standby is behind at a steady rate of writes, its memory beside the member's, and how many requests
# it makes to MinIO while the source is idle. The archive is compressed and encrypted. Takes about 5 minutes.
#
#   tests/Kv.Benchmarks/measure-standby.sh
#
# Settings: RATE (2000) puts of 1 KiB a second, for BUSY (120) seconds, then IDLE (120) seconds, and those of measure.sh
set -euo pipefail
: "${RATE:=2000}" "${BUSY:=120}" "${IDLE:=120}"
members=1
source "$(dirname "$0")/measure.sh"
helpers=()
trap 'kill "${helpers[@]}" || true; wait "${helpers[@]}" || true; finish' EXIT
export AWS_ACCESS_KEY_ID=tester AWS_SECRET_ACCESS_KEY=not-a-secret AWS_EC2_METADATA_DISABLED=true
bucket=http://127.0.3.9:9000

start() { "${@:2}" > "$data/$1.log" 2>&1 & helpers+=($!); }

gauge() { curl -s --max-time 5 http://127.0.3.9:2383/metrics | awk -v name="kv_standby_$1" '$1 == name { print $2 }'; }

await_standby() {
    local tries
    for tries in $(seq 300); do
        [ "$(gauge following) $(gauge revision)" != "1 $(revision)" ] || return 0
        sleep 1
    done
    tail "$data"/*.log >&2
    exit 1
}

peak() { awk '$1 == "VmHWM:" { printf "%.0f MiB", $2 / 1024 }' "/proc/$1/status"; }

requests() {
    curl -s --max-time 10 "$bucket/minio/metrics/v3/api/requests" |
        awk '/^minio_api_requests_total/ { sum += $NF } END { print sum }'
}

prepare
age-keygen -o "$data/identity" 2> /dev/null
mkdir -p "$data/objects/backups"
start minio env MINIO_ROOT_USER=$AWS_ACCESS_KEY_ID MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY MINIO_BROWSER=off \
    MINIO_UPDATE=off MINIO_PROMETHEUS_AUTH_TYPE=public "$(bash "$root/tests/tools/get-minio.sh")/minio" server \
    "$data/objects" --address "${bucket#http://}" --certs-dir "$data/certs" --quiet
start_servers ours
start archiver "${node[@]}" archive run --endpoints "$(url_of 1)" --to s3://backups/a --s3-endpoint $bucket \
    --compress --recipient "$(age-keygen -y "$data/identity")"
start standby "${node[@]}" archive follow --from s3://backups/a --s3-endpoint $bucket --identity "$data/identity" \
    --data-dir "$data/standby" --listen 127.0.3.9:2383
await_standby

"${bench[@]}" put --endpoints "$(url_of 1)" --rate "$RATE" --total $((RATE * BUSY)) --value-bytes 1024 --clients 64 \
    --keys 100000 --duration $((2 * BUSY)) &
load=$! began=$EPOCHREALTIME
while kill -0 $load 2> /dev/null && [ $((EPOCHSECONDS - ${began%.*})) -lt $((3 * BUSY)) ]; do
    echo "$EPOCHREALTIME $(gauge as_of_timestamp_seconds)" >> "$data/samples"
    sleep 0.5
done
wait $load
awk -v began="$began" 'NF == 2 { delay = $1 - ($2 > began ? $2 : began); if (delay > most) most = delay }
    END { printf "the standby was at most %.1f s behind; the interval is 10 s\n", most }' "$data/samples"
await_standby
echo "peak memory: standby $(peak "${helpers[2]}"), member $(peak "${pids[1]}")"

sleep 60 # until the standby counts the source as idle
before=$(requests)
sleep "$IDLE"
echo "idle: $((($(requests) - before) * 60 / IDLE)) requests a minute, with those of the archiver"

#!/usr/bin/env bash
# Takes and restores a large snapshot in pods with 256 MiB of memory and 100 MiB of ephemeral storage, plain and with
# compression and encryption. The destination is MinIO. Needs the cluster of tests/tools/cluster.sh without an
# operator.
#
#   tests/tools/cluster.sh run tests/Kv.Benchmarks/measure-backup.sh [MEBIBYTES]      the default is 4096
set -euo pipefail
cd "$(dirname "$0")/../.."
mebibytes=${1:-4096}
data=$(mktemp -d -p /var/tmp)
k() { kubectl --namespace backup-bench "$@"; }
finish() {
    kill "$minio"
    kubectl delete namespace backup-bench --timeout=3m
    helm uninstall kv-operator --namespace kv-operator --wait=legacy
    rm -rf "$data"
} > /dev/null

endpoint=http://$KV_CLUSTER_GATEWAY:19000
mkdir -p "$data/objects/backups"
MINIO_ROOT_USER=bench MINIO_ROOT_PASSWORD=bench-secret MINIO_UPDATE=off MINIO_BROWSER=off \
    "$(tests/tools/get-minio.sh)/minio" server "$data/objects" --address "${endpoint#http://}" \
    --certs-dir "$data/certs" --quiet > /dev/null 2>&1 &
minio=$!
trap finish EXIT
helm install kv-operator charts/kv-operator --namespace kv-operator --create-namespace --wait \
    --set image.registry=localhost --set members.registry=localhost > /dev/null
kubectl create namespace backup-bench > /dev/null
age-keygen -o "$data/identity" 2> /dev/null
k create secret generic access --from-literal=accessKeyId=bench --from-literal=secretAccessKey=bench-secret \
    --from-file=identity="$data/identity" > /dev/null

bucket="s3: { bucket: backups, endpoint: '$endpoint', credentialsSecret: access }"
small="{ limits: { memory: 256Mi, ephemeral-storage: 100Mi } }"
cluster() { # NAME FIELDS
    k apply -f - > /dev/null <<< "{ apiVersion: kvoperator.io/v1, kind: KvCluster, metadata: { name: $1 },
        spec: { replicas: 1, storage: { size: 20Gi, quota: 8Gi, retention: { whenDeleted: Delete } },
            tls: { client: { enabled: false }, peer: { enabled: false } }, $2 } }"
}
seconds() { # POD-SELECTOR STATUSES
    k get pods -l "$1" -o json | jq -r ".items[].status.$2[] | select(.name | IN(\"snapshot\", \"restore\")) |
        .restartCount as \$restarts | .state.terminated |
        \"\((.finishedAt | fromdate) - (.startedAt | fromdate)) s, \(.reason), \(\$restarts) restarts\""
}
# The scratch file has no name, and so the kubelet does not count it.
await_snapshot() { # NAME; prints the largest size of the scratch file
    local largest=0 size
    until k wait --for=condition=Ready "kvs/$1" --timeout=2s &> /dev/null; do
        [ "$SECONDS" -lt 3600 ] || return 1
        for size in $(find /proc/[0-9]*/fd -lname '*/kv-snapshot-*' -exec stat -L -c %s {} + 2> /dev/null); do
            largest=$((size > largest ? size : largest))
        done
    done
    echo "$largest"
}

cluster source "resources: { limits: { memory: 4Gi } }, allowedSnapshotDestinations: [{ $bucket }]"
k wait --for=condition=Ready kvc/source --timeout=3m > /dev/null
node tests/Kv.Benchmarks/fill.js "$(k get pod source-0 -o 'jsonpath={.status.podIP}')" "$mebibytes"

encoding="compression: Zstd, encryption: { recipients: [$(age-keygen -y "$data/identity")] }"
for name in plain encoded; do
    destination=$bucket
    [ "$name" = plain ] || destination+=", $encoding"
    k apply -f - > /dev/null <<< "{ apiVersion: kvoperator.io/v1, kind: KvSnapshot, metadata: { name: $name },
        spec: { cluster: source, resources: $small, destination: { $destination } } }"
    scratch=$(await_snapshot "$name")
    job=$(k get jobs -o name | sed -n "s,.*/\($name-.*\),\1,p")
    size=$(k get "kvs/$name" -o 'jsonpath={.status.size}')
    echo "take $name: $(seconds "job-name=$job" containerStatuses), $size bytes stored, $scratch of scratch"
done
k delete kvc/source > /dev/null
for name in plain encoded; do
    cluster "$name" "resources: $small, bootstrap: { fromSnapshot: { name: $name, identitySecret: access } }"
    k wait --for=create "pod/$name-0" --timeout=1m > /dev/null
    k wait --for=condition=Initialized "pod/$name-0" --timeout=10m > /dev/null
    echo "restore $name: $(seconds "kvoperator.io/cluster=$name" initContainerStatuses)"
    k delete "kvc/$name" > /dev/null
done

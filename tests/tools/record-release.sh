#!/usr/bin/env bash
# Runs an earlier release in the sandbox, and saves all that it stored as a fixture for StoredByReleaseTests.
#
#   tests/tools/record-release.sh COMMIT      writes tests/fixtures/files/releases/COMMIT.tar.xz
#
# Run it once for each commit that you add to tests/releases.txt. It needs a Release build of Kv.Sandbox, etcdctl, jq
# and age. tests/fixtures/files/README.md describes the result.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
[[ $# = 1 && $1 != -* ]] || { sed -n '2,/^set /s/^# \?//p' "$0" >&2; exit 2; }
release=$(bash "$root/tests/tools/get-release.sh" "$1")
fixture=$root/tests/fixtures/files/releases/${release##*-}.tar.xz
[ ! -e "$fixture" ] || { echo "record-release.sh: $fixture exists. A release is recorded only once." >&2; exit 1; }
PATH=$(bash "$root/tests/tools/get-kubectl.sh"):$PATH
work=$(mktemp -d)
out=$work/out
sandbox=("$root/artifacts/bin/Kv.Sandbox/release/kv-sandbox" --directory "$work/sandbox")
export KUBECONFIG=$work/sandbox/kubeconfig KUBECACHEDIR=$work/cache KV_NODE=$release/node/kv-node
trap '"${sandbox[@]}" down; rm -rf "$work"' EXIT

has_field() { grep -q "^ *$1:" "$release/crds/kvclusters.yaml"; }

kubectl() { command kubectl --namespace released "$@"; }

volume_of() { kubectl get pv "$(kubectl get pvc "$1" -o jsonpath='{.spec.volumeName}')" -o jsonpath='{..hostPath.path}'; }

start_cluster() {
    local destination="persistentVolumeClaim: { claimName: backups }" features=
    encoded=
    if has_field archive; then
        encoded="$destination, compression: Zstd, encryption: { recipients: [$(age-keygen -y "$out/identity")] }"
        # Nothing may expire or fall due, whenever the fixture is opened.
        features="auth: { enabled: true }, archive: { destination: { $encoded }, intervalSeconds: 1,
            keepFor: 9000d, baseEvery: 9000d, verifyEvery: never }"
    fi
    cat > "$work/cluster.yaml" << END
{ apiVersion: v1, kind: Namespace, metadata: { name: released } }
---
{ apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: backups, namespace: released },
  spec: { accessModes: [ReadWriteMany], resources: { requests: { storage: 1Gi } } } }
---
{ apiVersion: kvoperator.io/v1, kind: KvCluster, metadata: { name: demo, namespace: released },
  spec: { replicas: 3, storage: { size: 1Gi }, $features } }
END
    "${sandbox[@]}" up "$work/cluster.yaml" --detach --operator "$release/operator/kv-operator"
    export ETCDCTL_ENDPOINTS=http://$(kubectl get pod demo-0 -o jsonpath='{.status.podIP}'):2379
    [ -n "$features" ] || return 0
    export ETCDCTL_USER=root:$(kubectl get secret demo-root-login -o jsonpath='{.data.password}' | base64 -d)
    kubectl create secret generic demo-backup-identity --from-file="identity=$out/identity"
    kubectl apply -f - <<< '{ "apiVersion": "kvoperator.io/v1", "kind": "KvUser", "metadata": { "name": "shop" },
        "spec": { "cluster": "demo", "permissions": [{ "prefix": "/shop/", "access": "ReadWrite" }] } }'
    kubectl wait --for=condition=Ready kvu/shop --timeout=2m
    kubectl wait --for=condition=ArchiveReady kvc/demo --timeout=2m
}

write_keys() { # PREFIX
    local number
    for number in {10..29}; do etcdctl put "$1$number" "value $number"; done
    etcdctl put "${1}10" overwritten
    etcdctl del "${1}15" "${1}18"
    seq 20000 | etcdctl put "${1}large"
    etcdctl put "$1"$'\xff\x01' $'\x80\xfe'
    etcdctl put "${1}leased" yes --lease="$(etcdctl lease grant 8000000 | cut -d' ' -f2)"
    printf '\nput %s1 in\nput %s2 one\ndel %s20\n\n\n' "$1" "$1" "$1" | etcdctl txn
} > /dev/null

save_answers() { # NAME
    {
        etcdctl get '' --prefix -w json | jq '{ revision: .header.revision, kvs: [.kvs[] | "\(.key) \(.value)"] }'
        etcdctl endpoint hashkv -w json | jq '{ hash: .[0].HashKV.hash }'
        etcdctl lease list | tail -n +2 | jq -Rn '{ leases: [inputs] | sort }'
    } | jq -s add > "$out/$1.json"
}

take_snapshot() { # NAME DESTINATION
    kubectl apply -f - << END
apiVersion: kvoperator.io/v1
kind: KvSnapshot
metadata: { name: $1 }
spec: { cluster: demo, destination: { $2 } }
END
    kubectl wait --for=jsonpath='{.status.phase}'=Done "kvsnapshot/$1" --timeout=2m
}

# The members still run, so their volumes are as after a crash.
save_state() {
    local claim kinds=kvclusters,kvsnapshots,kvusers,secrets,services,pvc,poddisruptionbudgets
    { kubectl get "$kinds" -o json; kubectl get pods demo-{0,1,2} -o json; } |
        jq -s '[.[].items[] | del(.metadata.managedFields)]' > "$out/objects.json"
    for claim in backups data-demo-{0,1,2}; do cp -r --sparse=always "$(volume_of "$claim")" "$out/$claim"; done
}

mkdir "$out"
age-keygen -o "$out/identity"
start_cluster
write_keys /old/
etcdctl compact --physical 12
write_keys /shop/
save_answers snapshot
take_snapshot plain "persistentVolumeClaim: { claimName: backups }"
[ -z "$encoded" ] || take_snapshot encoded "$encoded"
write_keys /late/
save_answers end
[ -z "$encoded" ] ||
    kubectl wait --for=jsonpath='{.status.archive.untilRevision}'="$(jq .revision "$out/end.json")" kvc/demo --timeout=2m
save_state
mkdir -p "${fixture%/*}"
tar -C "$out" --sparse --owner=0 --group=0 --numeric-owner -cJf "$fixture" .
echo "wrote $fixture"

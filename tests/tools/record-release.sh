#!/usr/bin/env bash
# Runs an earlier release in the sandbox, and saves all that it stored as a fixture for StoredByReleaseTests.
#
#   tests/tools/record-release.sh COMMIT         writes tests/fixtures/files/releases/COMMIT.tar.xz
#   tests/tools/record-release.sh COMMIT sites   writes COMMIT-sites.tar.xz there, for StoredSitesTests
#
# Run both once for each commit that you add to tests/releases.txt. They need a Release build of Kv.Sandbox, etcdctl,
# jq and age. tests/fixtures/files/README.md describes the result.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
[[ ($# = 1 || ${*:2} = sites) && $1 != -* ]] || { sed -n '2,/^set /s/^# \?//p' "$0" >&2; exit 2; }
release=$(bash "$root/tests/tools/get-release.sh" "$1")
fixture=$root/tests/fixtures/files/releases/${release##*-}${2:+-$2}.tar.xz
[ ! -e "$fixture" ] || { echo "record-release.sh: $fixture exists. A release is recorded only once." >&2; exit 1; }
PATH=$(bash "$root/tests/tools/get-kubectl.sh"):$PATH
work=$(mktemp -d)
out=$work/out
space=released
sandbox=("$root/artifacts/bin/Kv.Sandbox/release/kv-sandbox" --directory "$work/sandbox")
export KUBECONFIG=$work/sandbox/kubeconfig KUBECACHEDIR=$work/cache KV_NODE=$release/node/kv-node
trap 'jobs -pr | xargs -r kill -KILL; "${sandbox[@]}" down; rm -rf "$work"' EXIT

has_field() { grep -q "^ *$1:" "$release/crds/kvclusters.yaml"; }

has_restores() { [ -e "$release/crds/kvrestores.yaml" ]; }

kubectl() { command kubectl --namespace "$space" "$@"; }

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
    ! has_field prefixQuotas || features+=", prefixQuotas: [{ prefix: /limited/, size: 1k }]"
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
save_state() { # FOLDER
    local claim kinds=kvclusters,kvsnapshots,kvusers,secrets,services,pvc,poddisruptionbudgets
    ! has_restores || kinds+=,kvrestores
    { kubectl get "$kinds" -o json; kubectl get pods -l kvoperator.io/serving=true -o json; } |
        jq -s '[.[].items[] | del(.metadata.managedFields)]' > "$1/objects.json"
    for claim in $(kubectl get pvc -o 'jsonpath={.items[*].metadata.name}'); do
        cp -r --sparse=always "$(volume_of "$claim")" "$1/$claim"
    done
}

# A cluster of one that a KvRestore has taken back to a snapshot, in a namespace of its own.
record_restore() {
    local space=restored plan
    sed 's/released/restored/; /replicas: 3/,$d' "$work/cluster.yaml" > "$work/restored.yaml"
    echo '  spec: { replicas: 1, storage: { size: 1Gi } } }' >> "$work/restored.yaml"
    { echo ---; cat "$work/restored.yaml"; } | kubectl apply -f -
    put_when_ready kept
    take_snapshot plain "persistentVolumeClaim: { claimName: backups }"
    put_when_ready discarded
    kubectl apply -f - <<< '{ "apiVersion": "kvoperator.io/v1", "kind": "KvRestore", "metadata": { "name": "back" },
        "spec": { "cluster": "demo", "from": { "snapshot": { "name": "plain" } } } }'
    kubectl wait --for=jsonpath='{.status.plan.id}' kvr/back --timeout=3m
    plan=$(kubectl get kvr back -o jsonpath='{.status.plan.id}')
    kubectl patch kvr back --type merge --patch "{\"spec\":{\"confirm\":\"$plan\"}}"
    kubectl wait --for=jsonpath='{.status.phase}'=Done kvr/back --timeout=3m
    put_when_ready later
    mkdir "$out/restored"
    save_answers restored/end
    save_state "$out/restored"
}

put_when_ready() { # KEY
    kubectl wait --for=condition=Ready kvc/demo --timeout=3m
    ETCDCTL_ENDPOINTS=http://$(kubectl get pods -l kvoperator.io/serving=true -o jsonpath='{..podIP}'):2379
    etcdctl put "$1" yes
}

start_member() { # NUMBER
    local host=http://127.77.0
    "$KV_NODE" --name "m$1" --data-dir "$work/m$1" --data-check-time 200ms \
        --{listen,advertise}-client-urls="$host.$1:2379" --{listen,initial-advertise}-peer-urls="$host.$1:2380" \
        --initial-cluster "m1=$host.1:2380,m2=$host.2:2380,m3=$host.3:2380" &>> "$work/m$1.log" &
    members[$1]=$!
}

kill_member() { kill -KILL "${members[$1]}"; wait "${members[$1]}" 2> /dev/null || true; }

wait_for() { timeout 120 bash -c "until $1; do sleep 0.005; done"; }

# Member 2 copies a peer's database, and member 1 then finds damage. The copy needs a quorum of the others. Member 3
# stops right after it, so that both markers stay.
record_markers() {
    local members=() db=$work/m1/member/snap/db offset
    start_member 1
    start_member 2
    start_member 3
    wait_for "ETCDCTL_ENDPOINTS=http://127.77.0.2:2379 etcdctl put key sound-value"
    wait_for "grep -q sound-value $db && grep -q sound-value $work/m2/member/snap/db"
    kill_member 2
    dd if=/dev/zero of="$work/m2/member/snap/db" bs=8192 count=1 conv=notrunc status=none
    start_member 2
    wait_for "compgen -G '$work/m2/member/unconfirmed-*' && [ -e $work/m2/member/snap/db.damaged ]"
    kill_member 3
    wait_for "[ -e $work/m2/member/snap/db ]"
    kill_member 2
    compgen -G "$work/m2/member/unconfirmed-*" ||
        { echo "record-release.sh: the copy was confirmed too soon. Run this again." >&2; exit 1; }
    for offset in $(grep -abo sound-value "$db" | cut -d: -f1); do
        printf wrong | dd of="$db" bs=1 seek="$offset" conv=notrunc,fsync status=none
    done
    wait_for "[ -e $work/m1/member/damaged ]"
    kill_member 1
    cp -r --sparse=always "$work/m1" "$out/damaged"
    cp -r --sparse=always "$work/m2" "$out/copied"
}

record_cluster() {
    start_cluster
    write_keys /old/
    etcdctl compact --physical 12
    write_keys /shop/
    save_answers snapshot
    take_snapshot plain "persistentVolumeClaim: { claimName: backups }"
    [ -z "$encoded" ] || take_snapshot encoded "$encoded"
    write_keys /late/
    ! has_field prefixQuotas || seq 1000 | etcdctl put /limited/full
    save_answers end
    [ -z "$encoded" ] ||
        kubectl wait kvc/demo --timeout=2m \
            --for=jsonpath='{.status.archive.untilRevision}'="$(jq .revision "$out/end.json")"
    save_state "$out"
    if has_restores; then # the first release with KvRestore is also the first with markers
        unset ETCDCTL_USER
        record_restore
        record_markers
    fi
}

await() { kubectl wait --timeout=4m "$1" --for="$2"; } # OBJECT CONDITION

# The release's production values, with a volume for the bucket. Nothing may expire or fall due, whenever the fixture
# is opened. The memory request is lower, because the pods that share the volume must fit on one node.
create_site() { # NAME FILTER
    local key
    key=$(age-keygen -y "$out/identity")
    kubectl create secret generic "$1-backup-identity" --from-file="identity=$out/identity"
    {
        printf 'apiVersion: kvoperator.io/v1\nkind: KvCluster\nmetadata: { name: %s }\n' "$1"
        git -C "$root" show "${release##*-}:charts/kv-cluster/values-production.yaml" | sed -n '/^spec:/,$p'
    } | kubectl create --dry-run=client --validate=false -o json -f - | jq --arg key "$key" '
        { persistentVolumeClaim: { claimName: "backups" } } as $volume
        | .spec.snapshots |= (.retention.keepFor = "9000d" | .destination |= del(.s3) + $volume)
        | .spec.snapshots.destination.encryption.recipients = [$key]
        | .spec.archive = { intervalSeconds: 1, keepFor: "9000d", baseEvery: "9000d", verifyEvery: "never" }
        | .spec.resources.requests.memory = "2Gi"
        | .spec.tls.client.users = ["root"]
        | '"$2" | kubectl create -f -
    kubectl create -f - << END
{ apiVersion: kvoperator.io/v1, kind: KvUser, metadata: { name: $1-shop },
  spec: { cluster: $1, username: shop, permissions: [{ prefix: /shop/, access: ReadWrite }] } }
END
}

create_standby() { # NAME SOURCE
    create_site "$1" ".spec.standby = { cluster: \"$2\", destination: \$volume }"
    await "kvc/$1" condition=Following
    await "kvc/$1" condition=Promotable
}

connect_to() { # CLUSTER
    local condition file
    for condition in Ready ArchiveReady BackupReady; do await "kvc/$1" "condition=$condition"; done
    await "kvu/$1-shop" condition=Ready
    kubectl patch "kvc/$1" --type merge --patch '{"spec":{"snapshots":{"suspend":true}}}'
    for file in ca.crt tls.crt tls.key; do
        kubectl get secret "$1-user-root-tls" -o json | jq -r ".data[\"$file\"]" | base64 -d > "$work/$file"
    done
    export ETCDCTL_CACERT=$work/ca.crt ETCDCTL_CERT=$work/tls.crt ETCDCTL_KEY=$work/tls.key
    export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true # the certificates do not name the pods' addresses
    export ETCDCTL_ENDPOINTS=https://$(
        kubectl get pods -l "kvoperator.io/cluster=$1,kvoperator.io/serving=true" -o jsonpath='{.items[0].status.podIP}'
    ):2379
}

# The steps of a switchover without the plugin. They leave it to the release whether the source stops.
switch_over() { # FROM TO
    local plan
    kubectl create -f - << END
{ apiVersion: kvoperator.io/v1, kind: KvRestore, metadata: { name: switchover },
  spec: { cluster: $2, from: { standby: { mode: Switchover } } } }
END
    await kvr/switchover jsonpath='{.status.plan.id}'
    plan=$(kubectl get kvr switchover -o jsonpath='{.status.plan}')
    kubectl patch kvr switchover --type merge --patch "$(jq '{ spec: { confirm: .id } }' <<< "$plan")"
    kubectl annotate "kvc/$1" "kvoperator.io/seal=$(jq -r .sealRequest <<< "$plan")"
    await kvr/switchover jsonpath='{.status.phase}'=Done
    await "kvc/$2" condition=SourceNotified
    await "kvc/$1" jsonpath='{.status.archive.replaced}'=true
}

# A switchover has replaced east with west, and south follows west.
record_sites() {
    local revision
    cat > "$work/space.yaml" << END
{ apiVersion: v1, kind: Namespace, metadata: { name: released } }
---
{ apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: backups, namespace: released },
  spec: { accessModes: [ReadWriteMany], resources: { requests: { storage: 1Gi } } } }
END
    "${sandbox[@]}" up "$work/space.yaml" --detach --operator "$release/operator/kv-operator"
    create_site east '.spec.replicas = 1'
    connect_to east
    write_keys /old/
    create_standby west east
    etcdctl compact --physical 12
    write_keys /shop/
    save_answers snapshot
    switch_over east west
    connect_to west
    create_standby south west
    write_keys /late/
    save_answers end
    revision=$(jq .revision "$out/end.json")
    await kvc/south jsonpath='{.status.standby.revision}'="$revision"
    save_state "$out"
}

mkdir "$out"
age-keygen -o "$out/identity"
"record_${2:-cluster}"
mkdir -p "${fixture%/*}"
tar -C "$out" --sparse --owner=0 --group=0 --numeric-owner -cJf "$fixture" .
echo "wrote $fixture"

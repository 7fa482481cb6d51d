# The steps of HostedPlaneTests. A hosted control plane has no nodes, so these functions play their part.

here() { kubectl --namespace prod "$@"; }
in_plane() { ( export KUBECONFIG=$HOME/$1/admin.conf; "${@:2}" ); }
now() { sleep 2; date -u +%FT%TZ; sleep 2; }

# The three members share one machine.
helm() {
    [ "$1 $2" = "install demo" ] || { command helm "$@"; return; }
    command helm "$@" --set spec.resources.requests.memory=256Mi --set spec.deletionProtection=false
}

# The nodes cannot pull Kubernetes' images, so the pod gets the programs from this machine.
use_local_programs() { # PLANE
    here get deployment "$1" -o json | jq --arg programs "$PROGRAMS" '.spec.template.spec |= (
        .volumes += [{name: "usr", hostPath: {path: "/usr"}}, {name: "programs", hostPath: {path: $programs}}]
        | .containers[] |= (.image = "localhost/pause:1" | .command[0] |= "/programs/" + .
            | .volumeMounts += [{name: "usr", mountPath: "/usr", readOnly: true},
                {name: "programs", mountPath: "/programs", readOnly: true}]))
        | del(.metadata.resourceVersion)' | here replace -f -
}

encrypt_secrets() { # PLANE
    here patch secret "$1-keys" --patch "$(jq -Rs '{stringData: {"encryption.yaml": .}}' \
        "$ROOT/tests/tools/cluster/config/encryption.yaml")"
    here patch deployment "$1" --type json --patch '[{"op": "add", "path": "/spec/template/spec/containers/0/args/-",
        "value": "--encryption-provider-config=/keys/encryption.yaml"}]'
}

create_volume() { # CLAIM POLICY
    kubectl create -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: { name: $1 }
spec:
  capacity: { storage: 1Gi }
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: $2
  claimRef: { namespace: shop, name: $1 }
  csi: { driver: none.example, volumeHandle: $1 }
END
    kubectl wait -n shop --for=create "pvc/$1"
    kubectl wait -n shop --for=jsonpath='{.status.phase}'=Bound "pvc/$1" --timeout=1m
}

fill_shop() {
    . "$ROOT/tests/Kv.Operator.Tests/RealNodes/fill-shop.sh"
    create_volume data-db-0 Retain
    create_volume data-db-1 Retain
    k patch "$(k get pods -l job-name=done -o name)" --subresource status --patch '{"status":{"phase":"Succeeded"}}'
    k wait --for=condition=Complete job/done
}

delete_shop() {
    kubectl delete -n default configmap shop
    kubectl delete namespace shop --timeout=3m
}

last_run() { kubectl get -n shop cronjob yearly -o 'jsonpath={.status.lastScheduleTime}'; }

check_shop() {
    kubectl wait -n shop --for=jsonpath='{.status.phase}'=Bound pvc/data-db-{0,1} pv/data-db-{0,1}
    helm status -n shop menu
    last_run | grep .
    [ -z "$(kubectl get -n shop pods -l job-name -o name)" ]
}

read_others() {
    kubectl get -A configmaps,secrets,serviceaccounts,services,roles,rolebindings -o json |
        jq -c '.items[].metadata | select(.namespace != "shop") | [.name, .uid, .resourceVersion]'
}

make_mistakes() {
    kubectl set image -n shop deployment/web '*=localhost/wrong'
    kubectl delete crd tills.shop.example
    kubectl label -n shop cronjob yearly wrong=yes
    kubectl patch -n shop cronjob yearly --subresource status \
        --patch '{"status":{"lastScheduleTime":"2999-01-01T00:00:00Z"}}'
    kubectl create -n shop deployment stray --image=localhost/wrong
    kubectl scale -n shop statefulset db --replicas=3
    create_volume data-db-2 Delete
}

generation() { kubectl get -n shop deployment/web -o 'jsonpath={.metadata.generation}'; }

check_rollback() {
    kubectl get -n shop deployment web -o 'jsonpath={..image}' | grep kv-node
    kubectl get -n shop cronjobs -l '!wrong' -o name | grep yearly
    kubectl wait -n shop deployment/web --for=jsonpath='{.status.observedGeneration}'="$(generation)"
    [ "$(generation)" -gt 2 ]
    last_run | grep 2999
    kubectl get -n shop till/main secret/till configmap/prices
    kubectl wait -n shop --for=delete deployment/stray
    kubectl wait -n shop --for=delete pods -l app=stray
    kubectl wait -n shop --for=jsonpath='{.status.phase}'=Bound pvc/data-db-2 pv/data-db-2 --timeout=0
}

restarts() { here get pods -l plane -o 'jsonpath={.items[*].status.containerStatuses[*].restartCount}'; }
api_restarts() { here get pods -l plane -o 'jsonpath={..containerStatuses[?(@.name=="api")].restartCount}'; }
